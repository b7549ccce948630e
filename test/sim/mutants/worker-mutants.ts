/** Bugs in the machine level of placement. */
import type { Mutant } from "./mutant.ts";

function mutant(name: string, what: string, file: string, find: string, replace: string): Mutant {
  const edits = [{ file: `src/fleet/cluster/${file}`, find, replace }];
  return { name, what, edits, world: "workers", caughtBy: ["machine-placement"] };
}

export const WORKER_MUTANTS: readonly Mutant[] = Object.freeze([
  mutant(
    "workers-count-as-machines",
    "Placement takes each worker for a machine, so two replicas of a shard can die together.",
    "rebalancing/placement-plan.ts",
    "machine: machineOf(member) }",
    "machine: id }",
  ),
  mutant(
    "worker-stands-in-for-the-standby",
    "A replica moves within the deciding machine of a pair, whose own learner then confirms writes in place of the standby.",
    "rebalancing/shard-steps.ts",
    "    if (wouldReplaceStandby(node, situation, standing)) continue;\n",
    "    if (wanted.length === 0 && wouldReplaceStandby(node, situation, standing)) continue;\n",
  ),
]);
