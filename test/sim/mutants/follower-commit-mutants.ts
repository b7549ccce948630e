/** Bugs in commits at a follower. @see docs/decisions/0001-request-lanes.md */
import type { Mutant } from "./mutant.ts";

const file = "src/consensus/raft/follower-commit.ts";

export const FOLLOWER_COMMIT_MUTANTS: readonly Mutant[] = [
  {
    name: "read-ignores-offered-commit",
    what: "A read waits only for what the leader knows to be committed, although a follower has acknowledged a later write.",
    edits: [{ file, find: "Math.max(state.commit, leading.offeredIndex)", replace: "state.commit" }],
    world: "partitions",
    caughtBy: ["fresh-reads"],
  },
  {
    name: "follower-commit-ignores-leases",
    what: "A follower commits an entry that the holder of a read lease has not received.",
    edits: [{ file, find: "leading.leases?.isSoleHolder(peer.node) !== true", replace: "false" }],
    world: "read-leases",
    caughtBy: ["fresh-reads", "scenario"],
  },
];
