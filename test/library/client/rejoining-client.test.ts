/** When a client moves to a new cluster at its addresses, when it must not, and what it leaves behind. In virtual time. */
import { expect, test } from "vitest";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { RejoiningClient } from "../../../src/library/client/rejoining-client.ts";
import { SILENCE_FOR_SMALLER_MS, SILENCE_MS } from "../../../src/library/client/successor.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const keyHash = await loadKeyHash();
const CLIENT = 9;

class Cache extends CremaCache {
  constructor(client) {
    super(() => client.current);
  }
}

async function found(cluster, [first, ...others], shards) {
  const started = [
    cluster.start(first, [], { shards }),
    ...others.map((each) => cluster.start(each, [first])),
  ];
  expect(await cluster.until(() => started.every(({ node }) => node.notReadyReason() === null), 60_000)).toBe(
    true,
  );
}

async function opened(named) {
  const cluster = new VirtualCluster(21);
  await found(cluster, [1, 2, 3], 8);
  await cluster.until(() => cluster.settledWith(3), 60_000);
  const streams = cluster.network.streams(cluster.address(CLIENT));
  const client = new RejoiningClient(
    { clock: cluster.clock.process(), random: cluster.random.fork(), streams, keyHash },
    { nodes: named.map((each) => cluster.address(each)), requestTimeoutMs: 60_000, defaultTtlMs: 0 },
  );
  await cluster.settle(client.current.connect(5_000));
  const events = [];
  client.on("rejoined", (event) => events.push(event));
  const cache = new Cache(client);
  await cluster.settle(cache.put("users:a", "old"));
  return { cluster, client, cache, events, hasRejoined: () => events.length > 0 };
}

test("handles made before a restart work in the new cluster, which has fewer shards", async () => {
  const { cluster, client, cache, events, hasRejoined } = await opened([1]);
  const near = cache.namespace("users", { near: {} });
  const [list, keyspace] = [cache.list("jobs"), client.eventual("flags")];
  await import("lru-cache");
  const first = near.get("a");
  await new Promise(setImmediate);
  await cluster.settle(first);
  await cluster.run(100);
  await cluster.settle(near.get("a"));
  expect(near.peek("a")).toBe("old");
  const election = cache.elect("scheduler");
  const terms = [];
  election.on("elected", (term) => terms.push(term));
  const shifted = list.shift({ waitMs: 600_000 }).catch((error) => error);
  await cluster.run(500);
  const previousClusterId = client.current.map.clusterId;

  for (const member of cluster.living) cluster.kill(member);
  await cluster.run(100);
  const unsent = cache.increment("unsent").catch((error) => error);
  await found(cluster, [1], 2);
  expect(await cluster.until(hasRejoined, 8_000)).toBe(true);

  expect(events).toEqual([
    { type: "rejoined", previousClusterId, clusterId: cluster.living[0].node.clusterId },
  ]);
  expect(await unsent).toMatchObject({ code: "CREMA_NOT_READY", ambiguous: false, retryable: true });
  expect(await shifted).toMatchObject({ code: "CREMA_NOT_READY", ambiguous: true });
  expect(near.peek("a")).toBeUndefined();
  expect(await cluster.settle(Promise.all([near.get("a"), cache.get("unsent")]))).toEqual([null, null]);
  await cluster.settle(cluster.living[0].node.cache.put("users:a", "new"));
  await cluster.run(100);
  expect(await cluster.settle(near.get("a"))).toBe("new");
  expect(await cluster.settle(list.push("job"))).toBe(1);
  await cluster.settle(keyspace.put("on", "yes"));
  expect(await cluster.settle(keyspace.get("on"))).toBe("yes");
  expect(await cluster.until(() => terms.length === 2, 5_000)).toBe(true);
  expect(terms.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  await cluster.settle(client.close());
});

test("a cluster at the addresses of most former members is joined, although the named node is gone", async () => {
  const { cluster, hasRejoined } = await opened([1]);
  for (const member of cluster.living) cluster.kill(member);
  await found(cluster, [2], 4);
  expect(await cluster.until(hasRejoined, 30_000)).toBe(false);
  cluster.start(3, [2]);
  expect(await cluster.until(hasRejoined, 15_000)).toBe(true);
});

test("another cluster at a named address is not joined while one old member answers", async () => {
  const { cluster, hasRejoined } = await opened([1, 4]);
  for (const member of cluster.living.slice(0, 2)) cluster.kill(member);
  await found(cluster, [4], 4);
  expect(await cluster.until(hasRejoined, SILENCE_FOR_SMALLER_MS + 20_000)).toBe(false);
});

test.each([
  [[4], SILENCE_FOR_SMALLER_MS],
  [[4, 5], SILENCE_MS],
])("a silent cluster is given up for one of the machines %j after %i ms", async (machines, waitMs) => {
  const { cluster, hasRejoined } = await opened([1, 4]);
  for (const { address } of cluster.living) cluster.network.partition(cluster.address(CLIENT), address);
  await found(cluster, machines, 4);
  expect(await cluster.until(hasRejoined, waitMs - 2_000)).toBe(false);
  expect(await cluster.until(hasRejoined, 25_000)).toBe(true);
});
