/** Bugs by which the cluster's own decisions cost a majority or keys. */
import type { Mutant } from "./mutant.ts";

const HISTORY = "src/fleet/cluster/capacity/fleet-history.ts";
const PLANNER = "src/fleet/placement/planner.ts";

export const PLANNER_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "newcomer-votes-without-probation",
    what: "A member that has just joined takes the votes of healthy members.",
    edits: [{ file: HISTORY, find: "aliveMs >= probationMs ||", replace: "true ||" }],
    world: "restarting-joiner",
    caughtBy: ["fault-tolerance"],
  },
  {
    name: "balance-precedes-repair",
    what: "A shard with a dead voter gives the vote of a healthy one to the next newcomer.",
    edits: [
      { file: HISTORY, find: "aliveMs >= probationMs ||", replace: "aliveMs >= this.#probationMs ||" },
      {
        file: "src/fleet/cluster/rebalancing/placement-moves.ts",
        find: "!planned.every((node) => facts.isHealthy(node))",
        replace: "false",
      },
      {
        file: "src/fleet/cluster/rebalancing/shard-steps.ts",
        find: "if (kept.length > 0) {",
        replace: "if (false) {",
      },
    ],
    world: "restarting-joiner",
    caughtBy: ["fault-tolerance"],
  },
  {
    name: "splits-ignore-a-loss",
    what: "Shards are too few to fit on the remaining machines after a stop, and the repair does not wait for a split.",
    edits: [
      {
        file: PLANNER,
        find: "const forLoss = layouts.countForLoss(count);",
        replace: "const forLoss = null;",
      },
      {
        file: "src/fleet/cluster/rebalancing/placement-moves.ts",
        find: "const SPLIT_WAIT_MS_MAX = 120_000;",
        replace: "const SPLIT_WAIT_MS_MAX = 0;",
      },
      {
        file: "src/fleet/placement/limited-replicas.ts",
        find: "if (fill <= FULL) return true;",
        replace: "if (fill >= 0) return true;",
      },
    ],
    world: "equal-fleet",
    caughtBy: ["room", "evictions"],
  },
]);
