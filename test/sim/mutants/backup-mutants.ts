/** Bugs in automatic backups, and in the restore of a new cluster. */
import type { Mutant } from "./mutant.ts";

export const BACKUP_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "restore-is-not-fenced",
    what: "A paused restorer continues after another node has finished, and overwrites what clients wrote since.",
    edits: [
      {
        file: "src/shard/ops/fenced.ts",
        find: "shard.revision >= belowRevision",
        replace: "belowRevision < 0",
      },
    ],
    world: "fleet-from-bucket",
    caughtBy: ["scenario"],
  },
  {
    name: "backup-takeover-skips-changes",
    what: "The next writer of the backup continues at the present, so the changes during the takeover are missing.",
    edits: [
      {
        file: "src/backup/archive/chain-writer.ts",
        find: "this.#open(position);",
        replace: 'this.#open("now" as "snapshot");',
      },
    ],
    world: "fleet-from-bucket",
    caughtBy: ["scenario"],
  },
  {
    name: "backup-ignores-holes",
    what: "The writer never checks its chain, and reports changes behind a lost object as stored.",
    edits: [
      {
        file: "src/backup/archive/archive-session.ts",
        find: "return await this.#deps.check.run(writer.chain, writer.length, budgetMs);",
        replace: "return budgetMs > 0;",
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
  {
    name: "newcomer-ignores-lease",
    what: "A restored copy takes the location at once, although its owner still writes.",
    edits: [
      {
        file: "src/backup/archive/ownership.ts",
        find: "silentMs >= LEASE_MS",
        replace: "silentMs >= 0",
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age", "scenario"],
  },
  {
    name: "retention-trusts-wall-clock",
    what: "A step of the wall clock deletes backups that are seconds old.",
    edits: [
      {
        file: "src/backup/archive/retention.ts",
        find: "oldestMs >= this.#periodMs && name <= oldest",
        replace: 'oldestMs >= 0 && name !== ""',
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
  {
    name: "backup-age-counts-unstored-changes",
    what: "The age of the backup advances while changes still wait for their upload.",
    edits: [
      {
        file: "src/backup/archive/chain-writer.ts",
        find: "isRestorable && !this.#hasNews",
        replace: "isRestorable",
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
  {
    name: "replaced-chain-loses-its-end",
    what: "A full backup discards the unstored changes of the previous chain, so those moments cannot be restored.",
    edits: [
      {
        file: "src/backup/archive/archive-session.ts",
        find: "previous.flush()",
        replace: "null",
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
  {
    name: "final-backup-gives-up",
    what: "A stopping node takes a failed final backup for a complete one.",
    edits: [
      {
        file: "src/backup/automatic-backups.ts",
        find: 'outcome === "done" || !control.isListed',
        replace: 'outcome === "done" || control.isListed',
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
]);
