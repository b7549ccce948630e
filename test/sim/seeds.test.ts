/**
 * Whole fleets under every fault there is, a fixed set of seeds: what `npm run test:all` runs of the simulator. `npm run sim` runs
 * random ones, and `npx crema sim run --seed N --trace` tells what happened in one.
 */
// @tier main-compute
import { describe, expect, test } from "vitest";
import type { FaultKind } from "../../src/sim/fault-kind.ts";
import { replayCommand, resolveRunOptions } from "../../src/sim/run-options.ts";
import type { RunReport } from "../../src/sim/run-report.ts";
import { runSeed } from "../../src/sim/run-seed.ts";
import { amount } from "../support/amount.ts";

const CHAOS_MS = 12_000;
/** Splits multiply them, and the cost of a run. */
const SHARDS = amount(4, 16);
const RARE_MAX = 31;
const SEEDS = Array.from({ length: amount(9, 24) }, (_, at) => 1 + at);

/** What a failing test prints: enough to run it again and to begin to understand it. */
function told({ failure, options }: RunReport): string {
  if (failure === null) return "";
  const { checker, message, details, atMs, lastEvents } = failure;
  return [
    `${checker} at ${atMs.toFixed(1)} ms: ${message}`,
    details,
    replayCommand(options),
    ...lastEvents,
  ].join("\n");
}

describe("a fleet of five under faults drawn from the seed", () => {
  const injected = new Map<string, number>();
  let acknowledged = 0;

  test.each(SEEDS)("keeps every promise (seed %i)", async (seed) => {
    const report = await runSeed(
      resolveRunOptions({ seed: BigInt(seed), chaosMs: CHAOS_MS, shards: SHARDS }),
    );
    expect(report.failure, told(report)).toBeNull();
    // Where the network comes up late, nobody may have founded anything before the storm is over.
    if (!report.enabled.includes("late-network")) expect(report.operations.acknowledged).toBeGreaterThan(0);
    acknowledged += report.operations.acknowledged;
    for (const [kind, count] of Object.entries(report.injected))
      injected.set(kind, (injected.get(kind) ?? 0) + count);
  });

  /** Rare kinds may have missed these seeds: then they have to happen where little else does, a few at a time, or else alone. */
  test("meets every kind of fault", async () => {
    const { faults } = resolveRunOptions({ seed: 0n });
    const missing = (): FaultKind[] => faults.filter((kind) => !injected.has(kind));
    expect(missing().length).toBeLessThan(RARE_MAX);
    for (const atOnce of [3, 1]) {
      const rare = missing();
      const runs = Math.ceil(rare.length / atOnce);
      for (let run = 0; run < runs; run++) {
        // Neighbours in the list are much alike, and would hide each other.
        const few = rare.filter((_, at) => at % runs === run);
        // Somebody has to have written what is read in bulk.
        if (few.includes("bulk-reads")) few.push("large-values");
        const apart = {
          seed: 1n,
          chaosMs: CHAOS_MS,
          shards: SHARDS,
          faults: few,
          swarm: false,
          storage: "disk",
        } as const;
        const report = await runSeed(resolveRunOptions(apart));
        expect(report.failure, told(report)).toBeNull();
        for (const [kind, count] of Object.entries(report.injected)) injected.set(kind, count);
      }
    }
    expect(missing()).toEqual([]);
  });

  test("serves its clients: a storm can keep a fleet from founding nearly to the end, but few do", () => {
    expect(acknowledged / SEEDS.length).toBeGreaterThan(100);
  });
});

describe("a fleet at its limits", () => {
  const removed = { memory: 0, idle: 0 };

  test.each(SEEDS.slice(0, 3))("loses keys by committed removals only (seed %i)", async (seed) => {
    const options = { seed: BigInt(seed), chaosMs: CHAOS_MS, shards: SHARDS, limits: "small" as const };
    const report = await runSeed(resolveRunOptions(options));
    expect(report.failure, told(report)).toBeNull();
    removed.memory += report.evictions.memory;
    removed.idle += report.evictions.idle;
  });

  test("has lost some, for want of room and of use", () => {
    expect(removed.memory).toBeGreaterThan(20);
    expect(removed.idle).toBeGreaterThan(3);
  });
});

describe("a fleet of another shape", () => {
  test.each([
    { nodes: 1, shards: 4, replicationFactor: 1, storages: ["disk", "memory"] },
    { nodes: 3, shards: 8, replicationFactor: 3, storages: ["memory", "disk"] },
    { nodes: 7, shards: 4, replicationFactor: 5, storages: ["disk", "memory"] },
    { nodes: 9, shards: 16, replicationFactor: 3, storages: ["memory", "disk"] },
  ] as const)(
    "keeps every promise: $nodes nodes, $shards shards, factor $replicationFactor",
    async ({ storages, ...shape }) => {
      for (const storage of storages.slice(0, amount(1, 2))) {
        const report = await runSeed(resolveRunOptions({ seed: 4n, chaosMs: CHAOS_MS, storage, ...shape }));
        expect(report.failure, told(report)).toBeNull();
      }
    },
  );
});

test.each([
  ["a connection whose AUTH a node without a majority has refused", 920_100_036n],
  ["a copy of a key that ends with a lease", 920_100_054n],
])("the checkers accept %s", async (_, seed) => {
  const report = await runSeed(resolveRunOptions({ seed, chaosMs: 6_000, shards: 4 }));
  expect(report.failure, told(report)).toBeNull();
});

test("the final checks wait for a drain request that arrives after the faults have ended", async () => {
  const report = await runSeed(resolveRunOptions({ seed: 996_291_628n, chaosMs: 6_000, shards: 4 }));
  expect(report.failure, told(report)).toBeNull();
});

test("the client of a watched deployment connects after all machines have changed their addresses", async () => {
  const report = await runSeed(
    resolveRunOptions({ seed: 159_594_301n, chaosMs: 12_000, nodes: 3, shards: 1 }),
  );
  expect(report.failure, told(report)).toBeNull();
});
