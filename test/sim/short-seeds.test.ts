/** The seeds of `npm test`: small fleets under the ordinary mix of faults. `seeds.test.ts` has larger ones, and meets every fault. */
import { expect, test } from "vitest";
import { replayCommand, resolveRunOptions } from "../../src/sim/run-options.ts";
import { runSeed } from "../../src/sim/run-seed.ts";

test.each([1, 2, 3])("a fleet of three keeps every promise (seed %i)", async (seed) => {
  const options = resolveRunOptions({ seed: BigInt(seed), chaosMs: 6_000, nodes: 3, shards: 1 });
  expect((await runSeed(options)).failure, replayCommand(options)).toBeNull();
});
