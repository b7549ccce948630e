/** Bugs in automatic backups, and in the restore of a new cluster. */
import type { Mutant } from "./mutant.ts";

export const BACKUP_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "restore-is-not-fenced",
    what: "A paused restorer continues after another node has finished, and overwrites what clients wrote since.",
    edits: [
      {
        file: "src/storage/shard/ops/fenced.ts",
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
        file: "src/streams/backup/archive/chain-writer.ts",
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
        file: "src/streams/backup/archive/archive-session.ts",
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
        file: "src/streams/backup/archive/ownership.ts",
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
        file: "src/streams/backup/archive/retention.ts",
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
        file: "src/streams/backup/archive/chain-writer.ts",
        find: "isRestorable && !this.#isDirty",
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
        file: "src/streams/backup/archive/archive-session.ts",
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
        file: "src/streams/backup/automatic-backups.ts",
        find: 'outcome === "done" || control.isListed !== wasListed',
        replace: 'outcome === "done" || control.isListed === wasListed',
      },
    ],
    world: "faulty-bucket",
    caughtBy: ["backup-age"],
  },
  {
    name: "removed-node-skips-final-backup",
    what: "A removed node ends without a final backup, although the stopping members have refused its eventual records.",
    edits: [
      {
        file: "src/control/node/lifecycle/last-writes.ts",
        find: "!(await handOver())",
        replace: "(await handOver()) && !isRemoved",
      },
    ],
    world: "staggered-stop",
    caughtBy: ["scenario"],
  },
  {
    name: "fleet-forgets-removed-members",
    what: "The last members end while a removed one still needs them for its final backup.",
    edits: [
      {
        file: "src/control/node/lifecycle/departing-members.ts",
        find: "return responses.flat();",
        replace: "return responses.flat().slice(0, 0);",
      },
    ],
    world: "staggered-stop",
    caughtBy: ["scenario"],
  },
  {
    name: "backup-writer-needs-link",
    what: "The writer of the backup cannot read the records of a removed member, because it has no link to it.",
    edits: [
      {
        file: "src/streams/backup/writer-calls.ts",
        find: "=== null ? address : node",
        replace: "=== address ? address : node",
      },
    ],
    world: "staggered-stop",
    caughtBy: ["scenario"],
  },
  {
    name: "chain-outgrows-data",
    what: "Full backups start by time only, so a restore replays every overwrite.",
    edits: [
      {
        file: "src/streams/backup/archive/restore-cost.ts",
        find: "chainMs > START_MS + GROWTH_MAX * this.ms",
        replace: "chainMs < 0",
      },
    ],
    world: "busy-backup",
    caughtBy: ["scenario"],
  },
  {
    name: "full-backup-waits-for-backlog",
    what: "A full backup waits until the chain that has fallen behind is up to date, which never happens with a slow bucket.",
    edits: [
      {
        file: "src/streams/backup/archive/archive-session.ts",
        find: "isBusy && lagMs >",
        replace: "isBusy && 0 * lagMs >",
      },
    ],
    world: "busy-backup",
    caughtBy: ["scenario"],
  },
  {
    name: "full-backup-is-not-spooled",
    what: "A full backup is read only as fast as the bucket takes it, so it never catches up with the changes.",
    edits: [
      {
        file: "src/streams/backup/archive/chain-writer.ts",
        find: "if (this.#spooled === null) return this.#put(frames, draft);",
        replace: "if (this.#spooled === null || frames.length > 0) return this.#put(frames, draft);",
      },
    ],
    world: "busy-backup",
    caughtBy: ["scenario"],
  },
  {
    name: "timeline-hides-holes",
    what: "The time in which a shard's changes were lost is listed as restorable.",
    edits: [
      {
        file: "src/streams/backup/history/timeline.ts",
        find: "spans = isDivisible(before.isConsistent, batch)",
        replace: "spans = spans.length > 0",
      },
    ],
    world: "busy-backup",
    caughtBy: ["restorable-times"],
  },
  {
    name: "restore-ignores-timeline",
    what: "A restore to a time in a hole, or after the end, delivers an older state.",
    edits: [
      {
        file: "src/streams/backup/archive/archive-reader.ts",
        find: "if (isFinal || spans.some(",
        replace: "if (isFinal || atMs > 0 || spans.some(",
      },
    ],
    world: "busy-backup",
    caughtBy: ["restorable-times"],
  },
  {
    name: "successor-does-not-look-again",
    what: "A replacement serves the state that it read before its predecessor stopped.",
    edits: [
      {
        file: "src/streams/backup/founding-restore.ts",
        find: "if (await this.#isOutdated(state)) return false;",
        replace: "await this.#isOutdated(state);",
      },
    ],
    world: "busy-backup",
    caughtBy: ["scenario"],
  },
]);
