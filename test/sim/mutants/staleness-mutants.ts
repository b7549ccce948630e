/** Bugs in the bound of local reads. @see docs/decisions/0082-staleness-bound.md */
import type { Mutant } from "./mutant.ts";

export const STALENESS_MUTANTS: readonly Mutant[] = [
  {
    name: "local-read-has-no-bound",
    what: "A replica that was confirmed once answers local reads for ever.",
    edits: [
      {
        file: "src/requests/replica/shard-service.ts",
        find: "nowMs - machine.confirmedAtMs < STALE_MS_MAX",
        replace: "nowMs - machine.confirmedAtMs < Number.POSITIVE_INFINITY",
      },
    ],
    world: "minority-partition",
    caughtBy: ["staleness"],
  },
  {
    name: "known-leader-confirms-replica",
    what: "A replica counts as current while it knows a leader, although nobody has responded.",
    edits: [
      {
        file: "src/requests/cursor/replica-confirmations.ts",
        find: "if (leadsAlone(group)) {",
        replace: "if (leadsAlone(group) || raft.leader !== null) {",
      },
    ],
    world: "stale-replicas",
    caughtBy: ["scenario", "staleness"],
  },
];
