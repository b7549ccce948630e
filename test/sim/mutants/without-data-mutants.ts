/** Bugs in members of weight 0. */
import type { Mutant } from "./mutant.ts";

export const WITHOUT_DATA_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "member-without-data-votes",
    what: "The planner sees members of weight 0 as alive. They get no shards, but become voters of the system group.",
    edits: [
      {
        file: "src/fleet/cluster/rebalancing/placement-plan.ts",
        find: "holders.map((member) => {",
        replace: "map.members.map((member) => {",
      },
      {
        file: "src/fleet/cluster/rebalancing/member-facts.ts",
        find: "state: placementState(member)",
        replace: "state: member.state",
      },
    ],
    world: "members-without-data",
    caughtBy: ["no-data"],
  },
  {
    name: "silence-ends-a-cluster",
    what: "A member of weight 0 that is cut off gives up its cluster at once, so a node beside it founds a second one.",
    edits: [
      {
        file: "src/control/node/joining/orphan-watch.ts",
        find: "this.#connectedAtMs >= ORPHAN_SILENCE_MS",
        replace: "this.#connectedAtMs >= 0",
      },
    ],
    world: "data-members-replaced",
    caughtBy: ["scenario"],
  },
]);
