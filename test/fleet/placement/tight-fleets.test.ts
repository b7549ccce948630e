/** Plans for fleets that are nearly full after a loss, with few and unequal shards. A move that makes room must not be undone. */
// @tier main-compute
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { amount } from "../../support/amount.ts";
import { ModelFleet } from "./model-fleet.ts";

/** Removes one of `machines` equal machines. `settle` throws if shards keep moving. */
function loseOne({ machines, limit, shardBytes, evicts = true, crashes = true, movesMax = 16, seed = 1 }) {
  const options = { limits: null, seed, preset: evicts ? "cache" : null, movesMax };
  const fleet = new ModelFleet(Array(machines).fill(limit), shardBytes.length, options);
  fleet.evicts = evicts;
  fleet.data.groups = shardBytes.flatMap((bytes, position) => (bytes > 0 ? { position, bytes } : []));
  fleet.settle(300);
  if (crashes) fleet.crash(fleet.running[0]);
  else fleet.stop(fleet.running[0]);
  return fleet.settle(300);
}

test("a copy takes the room that was made for it, although it then fills its machine", () => {
  const fleet = loseOne({ machines: 7, limit: 6, shardBytes: [3, 2, 0, 6] });
  expect(fleet.voters.map((voters) => voters.filter((node) => fleet.isUp(node)).length)).toEqual([
    3, 3, 3, 3,
  ]);
});

test("shards stop moving", async () => {
  const fleets = fc.record({
    machines: fc.integer({ min: 5, max: 8 }),
    percent: fc.integer({ min: 82, max: 102 }),
    shardBytes: fc
      .constantFrom(4, 8, 16)
      .chain((count) => fc.array(fc.integer({ min: 1, max: 9 }), { minLength: count, maxLength: count })),
    evicts: fc.boolean(),
    crashes: fc.boolean(),
    movesMax: fc.constantFrom(1, 2, 16),
    seed: fc.nat(),
  });
  const settles = ({ percent, ...fleet }) => {
    const total = 3 * fleet.shardBytes.reduce((sum, bytes) => sum + bytes);
    const limit = Math.ceil((100 * total) / (fleet.machines - 1) / percent);
    expect(() => loseOne({ ...fleet, limit })).not.toThrow();
  };
  await fc.assert(fc.property(fleets, settles), { numRuns: amount(150, 3_000), endOnFailure: true });
}, 120_000);
