/** Local reads stay in the zone, on whole nodes: six in three zones, so each zone has one replica of the shard and one node without it. */
import { expect, test, vi } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { newClient } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const SHARD = shardId(0);

async function openCluster(seed: number) {
  const cluster = new VirtualCluster(seed);
  for (let number = 1; number <= 6; number++) {
    const options = { shards: 1, zone: "abc"[number % 3] };
    cluster.start(number, number === 1 ? [] : [1], options, { store: new VolatileLogStore() });
  }
  const holders = () => cluster.members.filter(({ node }) => node.shards.canReadLocally(SHARD));
  const isSpread = () => holders().length === 3 && new Set(holders().map(zoneOf)).size === 3;
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3) && isSpread(), 120_000)).toBe(
    true,
  );
  await cluster.run(5_000);
  const leader = holders().find(({ node }) => node.nodeId === cluster.leaderOf(groupOfShard(SHARD)));
  const replica = holders().find((member) => member !== leader);
  const reader = cluster.members.find((member) => member !== replica && zoneOf(member) === zoneOf(replica));
  await cluster.settle(reader.node.cache.put("key", "old"));
  await cluster.settle(reader.node.cache.get("key"));
  await cluster.run(100);
  return { cluster, leader, replica, reader };
}

const zoneOf = ({ node }) => node.options.zone;

/** How many requests each of `members` serves during `work`. */
async function servedBy(members, work: () => Promise<unknown>): Promise<number[]> {
  const counts = () => members.map(({ node }) => node.forwarding.counters.served);
  const before = counts();
  await work();
  return counts().map((count, at) => count - before[at]);
}

test("a node or client without a replica reads its own writes in its zone", async () => {
  const { cluster, leader, replica, reader } = await openCluster(1);
  const client = newClient(cluster, 9, [leader.address], zoneOf(replica));
  await cluster.settle(client.connect(5_000));
  await cluster.settle(client.cache.put("key", "old"));
  // The first read dials the replica.
  await cluster.settle(client.cache.get("key"));
  await cluster.run(100);
  for (const { cache } of [reader.node, client]) {
    const served = await servedBy([leader, replica], async () => {
      for (let round = 0; round < 20; round++)
        expect(await cluster.settle(cache.put("key", `${round}`).then(() => cache.get("key")))).toBe(
          `${round}`,
        );
    });
    expect(served).toEqual([20, 20]);
  }
});

test("a replica that lacks an acknowledged write does not answer", async () => {
  const { cluster, leader, replica, reader } = await openCluster(3);
  cluster.network.partition(leader.address, replica.address);
  const { cache } = reader.node;
  expect(await cluster.settle(cache.put("key", "new").then(() => cache.get("key")))).toBe("new");
});

test("reads go to the leader while the replica is silent, and return when it responds", async () => {
  const { cluster, leader, replica, reader } = await openCluster(4);
  const read = (timeoutMs: number) => cluster.settle(reader.node.cache.get("key", { timeoutMs }));
  cluster.network.stallStreams(reader.address, replica.address);
  expect(await read(400)).toBe("old");
  expect(await read(50)).toBe("old");
  cluster.network.heal();
  await cluster.run(3_000);
  expect(await servedBy([leader, replica], () => read(50))).toEqual([0, 1]);
});

test("a watch and an eventual keyspace need no other zone", async () => {
  const { cluster, leader, replica, reader } = await openCluster(6);
  const zone = zoneOf(replica);
  const client = newClient(cluster, 9, [leader.address], zone);
  await cluster.settle(client.connect(5_000));
  await cluster.settle(client.allKeyspaces.create("spread", { replicas: 3 }));
  const keys = Array.from({ length: 16 }, (_, at) => `${at}`);
  for (const key of keys)
    await cluster.settle(client.eventual("spread").put(key, key, { consistency: "all" }));
  const changes = client.watches.watch("key")[Symbol.asyncIterator]().next();
  await cluster.run(1_000);

  const far = cluster.members.filter((member) => zoneOf(member) !== zone);
  const frames = far.map(({ node }) => vi.spyOn(node.eventual, "onFrame"));
  for (const { address } of far) cluster.network.stallStreams(cluster.address(9), address);
  for (const key of keys) expect(await cluster.settle(client.eventual("spread").get(key))).toBe(key);
  expect(frames.flatMap(({ mock }) => mock.calls).length).toBeLessThan(4);
  await cluster.settle(reader.node.cache.put("key", "new"));
  expect((await cluster.settle(changes, 100)).value).toMatchObject({ key: "key" });
});
