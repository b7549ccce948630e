/** Linearizable reads that the local replica answers, on whole nodes. */
import { expect, test, vi } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

async function openCluster(seed: number, { size = 3, options = {} } = {}) {
  const cluster = new VirtualCluster(seed);
  for (let number = 1; number <= size; number++) {
    const given = { shards: 1, replicationFactor: size, ...options };
    cluster.start(number, number === 1 ? [] : [1], given, { store: new VolatileLogStore() });
  }
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(size), 60_000)).toBe(true);
  await cluster.run(5_000);
  const leaderId = cluster.leaderOf(groupOfShard(shardId(0)));
  const leader = cluster.members.find(({ node }) => node.nodeId === leaderId);
  const [follower, other] = cluster.members.filter((member) => member !== leader);
  for (const { node } of cluster.members) await cluster.settle(node.cache.put("warm", "1"));
  return { cluster, leader, follower, other };
}

const read = async ({ node }, key: string) =>
  (await node.cache.getVersioned(key, { timeoutMs: 30_000 }))?.value;
const replicaReads = ({ node }) => node.router.counters.replicaReads;

test("each voter answers from its own replica, with the write that another node has just acknowledged", async () => {
  const { cluster, leader, follower, other } = await openCluster(1);
  for (const reader of [leader, follower, other]) {
    const before = replicaReads(reader);
    for (let round = 0; round < 20; round++) {
      const written = leader.node.cache.put("key", `${round}`);
      expect(await cluster.settle(written.then(() => read(reader, "key")))).toBe(`${round}`);
    }
    expect(replicaReads(reader) - before).toBe(20);
  }
});

test("a read sees the unacknowledged writes that its node sent before it", async () => {
  const { cluster, follower } = await openCluster(2);
  const calls = [follower.node.cache.put("key", "new"), read(follower, "key")];
  expect((await cluster.settle(Promise.all(calls)))[1]).toBe("new");
  expect(replicaReads(follower)).toBe(1);
});

test("a deposed leader does not answer from its replica", async () => {
  const { cluster, leader, follower, other } = await openCluster(3);
  for (const { address } of [follower, other]) cluster.network.partition(leader.address, address);
  const early = read(leader, "warm").catch(() => "refused");
  await cluster.settle(follower.node.cache.put("warm", "2", { timeoutMs: 30_000 }));
  const late = read(leader, "warm").catch(() => "refused");
  await cluster.run(100);
  cluster.network.heal();
  for (const value of await cluster.settle(Promise.all([early, late]), 60_000))
    expect(["2", "refused"]).toContain(value);
});

test("waiting reads are answered by the next leader", async () => {
  const { cluster, leader, follower } = await openCluster(4);
  cluster.kill(leader);
  expect(await cluster.settle(Promise.all([read(follower, "warm"), read(follower, "none")]))).toEqual([
    "1",
    undefined,
  ]);
});

test("a read that waits for its confirmation ends when it is aborted, or its node stops", async () => {
  const { cluster, leader, follower } = await openCluster(8);
  cluster.network.partition(leader.address, follower.address);
  const abort = new AbortController();
  const codes = [abort.signal, undefined].map((signal) =>
    follower.node.cache.getVersioned("warm", { signal, timeoutMs: 30_000 }).catch(({ code }) => code),
  );
  await cluster.run(5);
  abort.abort();
  expect(await cluster.settle(codes[0], 5)).toBe("CREMA_ABORTED");
  follower.node.router.close();
  expect(await cluster.settle(codes[1], 5)).toBe("CREMA_CLOSED");
  expect(follower.node.router.outstanding).toBe(0);
});

test("an expired key sends the rest of its batch to the leader", async () => {
  const { cluster, follower } = await openCluster(5);
  await cluster.settle(follower.node.cache.put("last", "2"));
  const written = follower.node.cache.put("expired", "1", { ttlMs: 1 });
  const keys = ["warm", "expired", "last"];
  const values = await cluster.settle(
    written.then(() => Promise.all(keys.map((key) => read(follower, key)))),
  );
  expect(values).toEqual(["1", undefined, "2"]);
  expect(replicaReads(follower)).toBe(1);
});

test("a key that is read at a follower is not idle", async () => {
  const { cluster, leader, follower } = await openCluster(6, { options: { idleTtlMs: 20_000 } });
  for (const key of ["used", "idle"]) await cluster.settle(leader.node.cache.put(key, "1"));
  for (let second = 0; second < 40; second += 4) {
    expect(await cluster.settle(read(follower, "used"))).toBe("1");
    await cluster.run(4_000);
  }
  expect(replicaReads(follower)).toBe(10);
  expect(await cluster.settle(read(leader, "idle"))).toBeUndefined();
});

test("reads go to the leader with five voters", async () => {
  const { cluster, follower } = await openCluster(7, { size: 5 });
  expect(await cluster.settle(read(follower, "warm"))).toBe("1");
  expect(replicaReads(follower)).toBe(0);
});

test("a write of the same turn confirms a read, also with five voters", async () => {
  const { cluster, leader, follower, other } = await openCluster(9, { size: 5 });
  for (const reader of [leader, follower]) {
    for (let round = 0; round < 20; round++) {
      const written = other.node.cache.put("key", `${round}`);
      const calls = written.then(() => Promise.all([read(reader, "key"), reader.node.cache.put("own", "1")]));
      expect((await cluster.settle(calls))[0]).toBe(`${round}`);
    }
    expect(replicaReads(reader)).toBe(20);
  }
});

test("a write that has timed out confirms no read", async () => {
  const { cluster, leader, follower, other } = await openCluster(10);
  for (const { address } of [leader, other]) cluster.network.partition(follower.address, address);
  await cluster.settle(leader.node.cache.put("warm", "2"));
  const failed = follower.node.cache.put("own", "1", { timeoutMs: 1 }).catch(({ code }) => code);
  const value = read(follower, "warm");
  expect(await cluster.settle(failed)).toBe("CREMA_TIMEOUT");
  await cluster.run(100);
  cluster.network.heal();
  expect(await cluster.settle(value, 60_000)).toBe("2");
});

test("a read that a write confirms does not see a key that had expired when it arrived", async () => {
  const { cluster, follower } = await openCluster(11);
  for (const { node } of cluster.members) node.shards.expiresByItself = false;
  await cluster.settle(follower.node.cache.put("key", "1", { ttlMs: 50 }));
  await cluster.run(51);
  const [value] = await cluster.settle(
    Promise.all([read(follower, "key"), follower.node.cache.put("own", "1")]),
  );
  expect(value).toBeUndefined();
  expect(replicaReads(follower)).toBe(1);
});

test("a read that copies its value needs no turn of the group, unlike a query", async () => {
  const { cluster, follower } = await openCluster(9);
  await cluster.run(1_000);
  const { router, shards } = follower.node;
  const readAfter = vi.spyOn(shards.group(shardId(0)), "readAfter");
  const encode = (query, to) => {
    encodeQuery(to, query);
    return true;
  };
  const send = (isCopied) =>
    cluster.settle(
      new Promise((reply, fail) => {
        const sink = { reply, fail, copyFrom: () => isCopied };
        router.send(shardId(0), false, encode, { type: "get", key: "warm" }, 30_000, sink);
      }),
    );
  expect(await send(true)).toBeNull();
  expect(readAfter).not.toHaveBeenCalled();
  expect(await send(false)).not.toBeNull();
  expect(readAfter).toHaveBeenCalledOnce();
  expect(replicaReads(follower)).toBe(2);
});
