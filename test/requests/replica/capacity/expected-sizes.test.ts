// @tier main-compute
import { expect, test } from "vitest";
import { groupOfShard } from "../../../../src/foundation/base/ids.ts";
import { expectedSizes } from "../../../../src/requests/replica/capacity/expected-sizes.ts";
import { SimulatedFleet } from "../../../support/simulated-fleet.ts";

test.each([
  ["counts", ["self"], 2, [5, 7]],
  ["does not count while a replica is moving away", ["other"], 2, []],
  ["does not count beside a parent that has not split yet", ["self"], 0, []],
])("an arriving snapshot %s", (_, wanted, splitCount, sizes) => {
  const map = { shardCount: 2, foundingShards: 1, shards: [{ wanted }, { wanted: ["self"] }] };
  const groups = [5, 0].map((sizeBytes, shard) => ({
    id: groupOfShard(shard),
    raft: { self: "self" },
    machine: { sizeBytes, splitCount },
  }));
  expect([...expectedSizes(map, groups, new Map([[groupOfShard(1), 7]])).values()]).toEqual(sizes);
});

test("a full cache that loses a machine evicts before the further replicas are installed", async () => {
  const maxMemoryBytes = 2 ** 20;
  const fleet = new SimulatedFleet({
    shards: 4,
    maxMemoryBytes,
    evictionPolicy: "lru",
    snapshotBytesPerSecondMax: 100_000,
  });
  const machines = await fleet.add(4);
  await fleet.clock.runFor(15_000);
  const nodes = machines.slice(1).map(({ life }) => life.node);
  for (let key = 0; key < 400; key++) await fleet.result(nodes[0].cache.put(`key:${key}`, "v".repeat(4_000)));
  await fleet.clock.runFor(3_000);
  // The ceiling of a large limit is this close to it.
  for (const { capacity } of nodes) capacity.limits.ceiling.bytes = 1.25 * maxMemoryBytes;
  fleet.powerOff(machines[0]);
  let peakBytes = 0;
  await fleet.until(() => {
    peakBytes = Math.max(peakBytes, ...nodes.map(({ capacity }) => capacity.held.bytes));
    return nodes.every(({ shards }) => [0, 1, 2, 3].every((shard) => shards.canReadLocally(shard)));
  });
  expect(peakBytes).toBeLessThan(1.15 * maxMemoryBytes);
  await fleet.clock.runFor(3_000);
  expect(nodes[0].capacity.held.bytes).toBeGreaterThan(0.9 * maxMemoryBytes);
});
