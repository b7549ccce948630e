/** Bugs in merges of shards, and in how consumers follow them. */
import type { Mutant } from "./mutant.ts";

export const MERGE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "copy-misses-later-changes",
    what: "A key that changes after the walk has passed it is not sent again: the parent takes over its old value.",
    edits: [
      {
        file: "src/control/reshard/copy-batches.ts",
        find: "entry.createdRevision > from.walkedTo && entry.createdRevision <= from.walkEnd",
        replace: "entry.createdRevision <= from.walkEnd",
      },
    ],
    world: "merge",
    caughtBy: ["one-owner"],
  },
  {
    name: "parent-absorbs-a-serving-child",
    what: "The parent takes over as soon as its copy is complete, while the child still accepts writes.",
    edits: [
      {
        file: "src/control/reshard/child-sender.ts",
        find: "if (this.isCopied && isRetired) return true;",
        replace: "if (this.isCopied) return true;",
      },
    ],
    world: "merge",
    caughtBy: ["one-owner"],
  },
  {
    name: "copy-keeps-the-time-of-the-child",
    what: "Deadlines are copied as they are, although the parent has another machine time: keys expire early or late.",
    edits: [
      {
        file: "src/storage/shard/merge/child-copy.ts",
        find: "(batch.deadlines[expiring++] as number) + offsetMs",
        replace: "(batch.deadlines[expiring++] as number)",
      },
    ],
    world: "merge",
    caughtBy: ["expiry-never-early"],
  },
  {
    name: "merge-forgets-locks",
    what: "The parent does not take over the locks of its child, and grants them a second time.",
    edits: [
      {
        file: "src/storage/shard/merge/shard-merger.ts",
        find: "for (const record of locks.records()) shard.locks.absorb(record);",
        replace: "",
      },
    ],
    world: "merge",
    options: { clients: 0, faults: ["merge", "locks"] },
    caughtBy: ["lock-exclusion", "lock-tokens"],
  },
  {
    name: "merge-overtakes-the-child",
    what: "A consumer is given a merge before the last changes of the child, which it then never gets.",
    edits: [
      {
        file: "src/streams/changes/stream/merger.ts",
        find: "?.hasDelivered(merge.childSequence) === true",
        replace: "?.hasDelivered(0) === true",
      },
    ],
    world: "merge",
    options: { clients: 1, faults: ["merge", "changes", "heavy-tail"] },
    caughtBy: ["changes"],
  },
]);
