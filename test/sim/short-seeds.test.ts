/** The seeds of `npm test`: small fleets under the most common faults. `seeds.test.ts` has larger ones, and meets every fault. */
import { expect, test } from "vitest";
import { replayCommand, resolveRunOptions } from "../../src/sim/run-options.ts";
import { runSeed } from "../../src/sim/run-seed.ts";

const faults = ["loss", "partition", "crash", "power-loss", "join", "leave", "transactions"] as const;

test.each([1, 2, 3])("a fleet of three keeps every promise (seed %i)", async (seed) => {
  const options = resolveRunOptions({
    seed: BigInt(seed),
    chaosMs: 6_000,
    nodes: 3,
    shards: 2,
    faults,
    swarm: false,
  });
  expect((await runSeed(options)).failure, replayCommand(options)).toBeNull();
});
