/** Bugs in drains and in placement that show only with large shards and slow transfers. */
import type { Mutant } from "./mutant.ts";

export const DRAIN_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "exiting-node-keeps-its-votes",
    what: "A leader waits for the replacement of a voter that is about to exit.",
    edits: [
      {
        file: "src/fleet/cluster/rebalancing/exit-notices.ts",
        find: "const VALID_MS = 5_000;",
        replace: "const VALID_MS = 0;",
      },
    ],
    world: "slow-drains",
    caughtBy: ["scenario"],
  },
  {
    name: "last-copy-exits-at-the-timeout",
    what: "A node exits at its drain timeout while the last copy of a shard is still being transferred.",
    edits: [
      {
        file: "src/foundation/base/limits.ts",
        find: "const DRAIN_OVERTIME_MS_MAX = 300_000;",
        replace: "const DRAIN_OVERTIME_MS_MAX = 0;",
      },
    ],
    world: "last-copies-drain",
    caughtBy: ["scenario"],
  },
  {
    name: "placement-ignores-sizes",
    what: "Placement takes every shard for empty, and fills a small machine beyond its limit.",
    edits: [
      {
        file: "src/fleet/cluster/capacity/fleet-usage.ts",
        find: "return { shards, machines, samples,",
        replace: "return { shards: [], machines, samples,",
      },
    ],
    world: "unequal-machines",
    caughtBy: ["evictions", "scenario"],
  },
  {
    name: "balance-counts-only-replicas",
    what: "A machine keeps several large shards as long as it has its number of replicas.",
    edits: [{ file: "src/fleet/placement/limited-replicas.ts", find: "this.#relieve();", replace: "" }],
    world: "unequal-shards",
    caughtBy: ["scenario"],
  },
]);
