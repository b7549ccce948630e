/** The policies that evict only keys with a time to live, in virtual time. */
// @tier main-compute
import { expect, it } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { VOLATILE_POLICIES } from "../../../../src/foundation/base/eviction-policy.ts";
import { outside, ShardDriver } from "../../../storage/shard/shard-driver.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const HOUR_MS = 3_600_000;
const names = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}:${at}`);

async function start(optionsByNode) {
  const cluster = new VirtualCluster(1);
  for (const [at, options] of optionsByNode.entries())
    cluster.start(at + 1, at === 0 ? [] : [1], { shards: 4, ...options }, { store: new VolatileLogStore() });
  await cluster.until(() => cluster.ready && cluster.settledWith(optionsByNode.length), 60_000);
  const { cache } = cluster.members[0].node;
  return {
    cluster,
    /** Returns the keys that were stored. */
    async put(keys, ttlMs = undefined) {
      const stored = [];
      for (const key of keys) {
        const error = await cluster.settle(
          cache.put(key, "1", { ttlMs }).then(
            () => null,
            (error) => error,
          ),
        );
        if (error === null) stored.push(key);
        else expect(error.code).toBe("CREMA_CAPACITY");
      }
      await cluster.run(1_500);
      return stored;
    },
    async present(keys) {
      const found = await cluster.settle(Promise.all(keys.map((key) => cache.lookUp(key, "linearizable"))));
      return keys.filter((_, at) => found[at] !== null);
    },
  };
}

it.each(VOLATILE_POLICIES)(
  "%s evicts cached keys for lasting ones, and then refuses writes",
  async (evictionPolicy) => {
    const { put, present } = await start([{ maxEntries: 100, evictionPolicy }]);
    const [jobs, cached, more] = [names("job", 60), names("cached", 200), names("more", 80)];
    await put(jobs);
    expect(await put(cached, HOUR_MS)).toEqual(cached);
    expect((await present(cached)).length).toBeGreaterThan(30);
    expect((await present(cached)).length).toBeLessThanOrEqual(40);
    const stored = await put(more);
    // The last admitted write may find that the eviction before it has taken the last cached key.
    expect([40, 41]).toContain(stored.length);
    expect(await present([...jobs, ...cached, ...more])).toEqual([...jobs, ...stored]);
  },
);

it("leaders with another policy spare lasting keys for a volatile node", async () => {
  const lru = { evictionPolicy: "lru" };
  const { put, present } = await start([lru, lru, { maxEntries: 100, evictionPolicy: "volatile-lru" }]);
  const [jobs, cached] = [names("job", 80), names("cached", 200)];
  await put(jobs);
  await put(cached, HOUR_MS);
  expect(await present(jobs)).toEqual(jobs);
  expect((await present(cached)).length).toBeLessThanOrEqual(20);
});

it("refuses writes when the only expiring keys cannot be evicted", async () => {
  const { cluster, put } = await start([{ maxEntries: 10, evictionPolicy: "volatile-lru" }]);
  await cluster.settle(cluster.members[0].node.cache.put("lock:x", "1a-2b-3c-4d", { ttlMs: HOUR_MS }));
  await put(names("job", 10));
  expect(await put(["late"])).toEqual([]);
});

it("volatile-ttl takes the soonest keys, and spares one that has become persistent since", () => {
  const shard = new ShardDriver();
  for (const seconds of [50, 10, 40, 20, 30]) shard.set(`k${seconds}`, "1", { ttlMs: seconds * 1_000 });
  const items = shard.machine.victims.coldest({ bytes: 0, entries: 2 }, 10, "volatile-ttl");
  expect(items.map(({ key }) => key)).toEqual(["k10", "k20"]);
  shard.run({ type: "persist", key: "k10" });
  shard.entry([outside({ type: "evict", reason: "memory", onlyExpiring: true, items })]);
  expect([shard.get("k10"), shard.get("k20")]).toEqual(["1", null]);
});

it("volatile-lru keeps the keys that are read", async () => {
  const { put, present } = await start([{ maxEntries: 200, evictionPolicy: "volatile-lru" }]);
  const hot = names("hot", 20);
  await put(hot, HOUR_MS);
  for (let round = 0; round < 30; round++) {
    await present(hot);
    await put(names(`cold${round}`, 20), HOUR_MS);
  }
  expect((await present(hot)).length).toBeGreaterThanOrEqual(18);
});
