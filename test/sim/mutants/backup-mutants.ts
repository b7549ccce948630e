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
]);
