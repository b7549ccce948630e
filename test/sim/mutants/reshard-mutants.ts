/** Bugs in changes of the replication factor. */
import type { Mutant } from "./mutant.ts";

export const RESHARD_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "lower-factor-is-not-stored",
    what: "A lower replication factor is acknowledged, but the map keeps the higher one.",
    edits: [
      {
        file: "src/fleet/cluster/map-machine.ts",
        find: "{ ...map, version: map.version + 1, replicationFactor, raisedFrom }",
        replace:
          "{ ...map, version: map.version + 1, replicationFactor: Math.max(replicationFactor, map.replicationFactor), raisedFrom }",
      },
    ],
    world: "reshard",
    caughtBy: ["reshard"],
  },
  {
    name: "bulk-load-outruns-the-split",
    what: "Writes are not paced while an automatic split brings in memory.",
    edits: [
      {
        file: "src/requests/replica/capacity/capacity.ts",
        find: "else this.#paceGrowth(layout);",
        replace: "",
      },
    ],
    world: "growing-fleet",
    caughtBy: ["evictions", "scenario"],
  },
]);
