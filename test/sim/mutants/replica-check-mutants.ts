/** Bugs in the comparison of replicas, and in the repair of one that differs. */
import type { Mutant } from "./mutant.ts";

const DIGEST = "src/storage/shard-codec/snapshot-digest.ts";

export const REPLICA_CHECK_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "digest-skips-values",
    what: "The digest covers keys and versions but no values, so a flipped bit stays for good.",
    edits: [
      { file: DIGEST, find: "keyAt, keyBytes + valueBytes);", replace: "keyAt, keyBytes + 0 * valueBytes);" },
    ],
    world: "bad-memory",
    caughtBy: ["scenario"],
  },
  {
    name: "digest-begins-late",
    what: "A replica takes the snapshot for its digest after further entries, so equal replicas seem to differ.",
    edits: [
      {
        file: "src/control/replica-check/own-digests.ts",
        find: "this.#start({ shard, index, term });",
        replace: "this.#node.clock.defer(() => this.#start({ shard, index, term }));",
      },
    ],
    world: "bad-memory",
    caughtBy: ["no-false-alarm"],
  },
  {
    name: "minority-outvotes-the-replicas",
    what: "Two of five replicas with the same damage count as right, so the intact ones discard their state.",
    edits: [
      {
        file: "src/control/replica-check/majority.ts",
        find: "(votes >= 2 && 2 * votes > set.length)",
        replace: "votes >= 2",
      },
    ],
    world: "bad-memory",
    caughtBy: ["no-false-alarm"],
  },
  {
    name: "differing-leader-keeps-its-state",
    what: "A leader ignores the verdict of the majority, and keeps answering from its damaged state.",
    edits: [
      {
        file: "src/control/replica-check/own-digests.ts",
        find: "if (agreeing.includes(nodeId)) return;",
        replace: "if (agreeing.includes(nodeId) || group.isLeader) return;",
      },
    ],
    world: "bad-memory",
    caughtBy: ["scenario"],
  },
]);
