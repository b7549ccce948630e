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
  {
    name: "smaller-machine-gets-no-copy",
    what: "A node is filled beyond 90 % only if it is at least as large as another node of the shard.",
    edits: [
      {
        file: "src/fleet/placement/limited-replicas.ts",
        find: "[holder]) >= SIMILAR_RATIO",
        replace: "[holder]) >= 1",
      },
    ],
    world: "similar-store",
    caughtBy: ["scenario"],
  },
  {
    name: "cache-forgets-that-it-was-full",
    what: "A full cache that has spread over a new machine keeps two copies when the old one leaves.",
    edits: [
      {
        file: "src/fleet/cluster/capacity/fill-history.ts",
        find: "wasFull: this.#full !== null",
        replace: "wasFull: false",
      },
    ],
    world: "similar-cache",
    caughtBy: ["scenario"],
  },
  {
    name: "cache-is-safe-down-to-one-copy",
    what: "A node of a full cache is safe to stop although no machine can take its copies.",
    edits: [
      { file: "src/control/status/health/safe-to-stop.ts", find: "exposed.size > 0 &&", replace: "false &&" },
      {
        file: "src/control/status/health/safe-to-stop.ts",
        find: " && !fit.missing.some(isHeld)",
        replace: "",
      },
    ],
    world: "similar-cache",
    caughtBy: ["scenario"],
  },
]);
