/** Accounted sizes on both sides of cluster version 4. */
import { expect, it } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { guardKeyOf } from "../../../../src/foundation/base/computed-keys.ts";
import { unlimitedRules } from "../../../../src/storage/shard/current-entry.ts";
import { ENGINE_COSTS, entryBytes } from "../../../../src/storage/store/memory-cost.ts";
import { outcome, setBit } from "../../../storage/shard/metering/metered-shard.ts";
import { ShardDriver } from "../../../storage/shard/shard-driver.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

it("a replica counts by the version of each entry", () => {
  const shard = new ShardDriver();
  const write = (version, key, bytesMax) => {
    shard.rules = { ...unlimitedRules(version), bytesMax };
    return outcome(shard.run(setBit(key, 1)));
  };
  for (const [at, version] of [3, 4, 3].entries()) {
    const bytes = (at + 1) * (version === 3 ? 152 : 58);
    expect(write(version, String(at), bytes - 1)).toMatch(/^OOM/);
    expect(write(version, String(at), bytes)).toBe(0);
  }
  // Outside of entries, the sizes are those of the present version.
  expect(shard.machine.accountedBytes).toBe(3 * 58);
});

it("a load guard counts with its index on the heap", () => {
  const shard = new ShardDriver();
  const key = guardKeyOf("k");
  shard.set(key, "v");
  expect(shard.machine.accountedBytes).toBe(key.length + 1 + 56 + 128);
  expect(shard.machine.accountedBytes).toBe(entryBytes(ENGINE_COSTS, key, 1, false));
});

it("a node counts 58 bytes for the smallest key", async () => {
  const cluster = new VirtualCluster(1);
  const ports = { store: new VolatileLogStore() };
  const { node } = cluster.start(1, [], { shards: 1, maxEntries: 10 }, ports);
  await cluster.until(() => cluster.ready, 5_000);
  await cluster.settle(node.cache.put("k", "v"));
  expect(node.capacity.held.bytes).toBe(58);
});
