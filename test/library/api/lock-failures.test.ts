/**
 * Locks while clusters and programs fail, fill up or close, in virtual time.
 */
import { expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

async function start(size, options = {}) {
  const cluster = new VirtualCluster(43);
  for (let machine = 1; machine <= size; machine++) {
    const memory = { store: new VolatileLogStore() };
    cluster.start(machine, machine === 1 ? [] : [1], { shards: 1, ...options }, memory);
  }
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(size), 30_000)).toBe(true);
  const clients = [await connected(cluster, 8), await connected(cluster, 9)];
  const [one, other] = clients.map((client) => new SharedCache(client));
  const settle = (work) => cluster.settle(work);
  const cutOff = (machine) => {
    for (const { address } of cluster.members) cluster.network.partition(cluster.address(machine), address);
  };
  const leader = () => cluster.living.find(({ node }) => node.groups.get(groupOfShard(shardId(0)))?.isLeader);
  return { cluster, clients, one, other, settle, cutOff, leader };
}

test("a holder that is cut off is signalled before its successor begins", async () => {
  const { cluster, one, other, settle, cutOff } = await start(1);
  const lock = await settle(one.lock("x", { ttlMs: 1_000 }));
  await cluster.run(500);
  cutOff(8);
  expect(await settle(other.lock("x").then(() => lock.signal.aborted))).toBe(true);
  expect(await settle(lock.release())).toBe(false);
});

test("close releases locks, and ends waiters and terms", async () => {
  const { cluster, clients, one, other, settle } = await start(1);
  await settle(other.lock("busy"));
  const lock = await settle(one.lock("x"));
  const election = one.elect("boss");
  const waiting = one.lock("busy").catch((error) => error);
  await cluster.run(500);
  const { signal } = election.leadership;
  await settle(clients[0].close());
  expect([lock.isHeld, lock.signal.aborted, signal.aborted, election.leadership]).toEqual([
    false,
    true,
    true,
    null,
  ]);
  expect(await waiting).toMatchObject({ code: "CREMA_CLOSED", ambiguous: false });
  await expect(one.lock("x")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  expect(await settle(other.tryLock("x"))).not.toBeNull();
  expect(await settle(other.tryLock("election:boss"))).not.toBeNull();
});

test("a waiter keeps its place through a long loss of its connection", async () => {
  const { cluster, one, other, settle, cutOff } = await start(1);
  const held = await settle(other.lock("x"));
  const order = [];
  const use = (cache, who) => cache.lock("x").then((lock) => order.push(who) && lock.release());
  const first = use(one, "first");
  await cluster.run(100);
  const second = use(other, "second");
  await cluster.run(100);
  cutOff(8);
  await cluster.run(12_000);
  cluster.network.heal();
  await cluster.run(8_000);
  await settle(Promise.all([held.release(), first, second]));
  expect(order).toEqual(["first", "second"]);
});

test("eviction and idle removal leave a held lock alone", async () => {
  const { cluster, one, other, settle } = await start(1, { maxEntries: 4, idleTtlMs: 1_000 });
  const lock = await settle(one.lock("x"));
  for (let key = 0; key < 40; key++) await settle(other.put(`key:${key}`, "v").catch(() => null));
  await cluster.run(5_000);
  expect(await settle(other.tryLock("x"))).toBeNull();
  expect(await settle(lock.release())).toBe(true);
});

test("locks work while writes are refused for lack of memory", async () => {
  const { one, other, settle } = await start(1, { maxEntries: 1, evictionPolicy: "none" });
  await settle(one.put("a", "v"));
  await expect(settle(one.put("b", "v"))).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
  const readers = await settle(Promise.all([one.readLock("x"), other.tryReadLock("x")]));
  const writer = one.lock("x");
  await settle(Promise.all(readers.map((reader) => reader.release())));
  expect((await settle(writer)).isHeld).toBe(true);
  expect(await settle(other.trySemaphore("x", 1))).not.toBeNull();
});

test("holder and queue survive the death of the leader", async () => {
  const { cluster, one, other, settle, leader } = await start(3);
  const held = await settle(one.lock("x", { ttlMs: 10_000 }));
  const order = [];
  const waiting = [];
  for (const [at, cache] of [other, one, other].entries()) {
    waiting.push(cache.lock("x").then((lock) => order.push(at) && lock.release()));
    await cluster.run(50);
  }
  cluster.kill(leader(), "power-lost");
  await cluster.run(15_000);
  expect(await settle(held.release())).toBe(true);
  await settle(Promise.all(waiting));
  expect(order).toEqual([0, 1, 2]);
});

test("a dead waiter delays the next by seconds, not by its time to live", async () => {
  const { cluster, one, other, settle } = await start(1);
  const held = await settle(other.lock("x"));
  for (let count = 0; count < 5; count++) void one.lock("x", { ttlMs: 60_000 });
  await cluster.run(300);
  cluster.network.crash(cluster.address(8), "power-lost");
  void held.release();
  expect((await settle(other.lock("x", { timeoutMs: 3_000 }))).isHeld).toBe(true);
});

test("a timeout is prompt, and ambiguous only if the request could not be withdrawn", async () => {
  const { cluster, one, other, settle, cutOff } = await start(1);
  const held = await settle(other.lock("x"));
  const timedOut = { code: "CREMA_TIMEOUT", ambiguous: false };
  await expect(settle(one.lock("x", { timeoutMs: 100 }))).rejects.toMatchObject(timedOut);
  const waiting = one.lock("x", { timeoutMs: 500 }).catch((error) => error);
  await cluster.run(100);
  cutOff(8);
  expect(await cluster.settle(waiting, 1_000)).toMatchObject({ ...timedOut, ambiguous: true });
  cluster.network.heal();
  await cluster.run(1_000);
  await settle(held.release());
  expect(await settle(other.tryLock("x"))).not.toBeNull();
});

test("a node that stops releases the locks of its program", async () => {
  const { cluster, other, settle } = await start(3);
  const { node } = cluster.members[2];
  const lock = await settle(new SharedCache(node).lock("x"));
  await settle(node.leave(async () => {}));
  expect(lock.signal.aborted).toBe(true);
  expect(await settle(other.tryLock("x"))).not.toBeNull();
});

test("giving up all locks aborts signals at once, and a candidate stands again", async () => {
  const { cluster, clients, one, settle } = await start(1);
  const lock = await settle(one.lock("x"));
  const election = one.elect("boss", { ttlMs: 500 });
  const waiting = one.lock("x").catch((error) => error);
  await cluster.run(100);
  const { token } = election.leadership;
  clients[0].router.locks.giveUpAll(new CremaError("CREMA_CLUSTER_MISMATCH", "another cluster"));
  expect([lock.signal.aborted, election.leadership]).toEqual([true, null]);
  expect(await settle(waiting)).toMatchObject({ code: "CREMA_CLUSTER_MISMATCH" });
  expect(await cluster.until(() => election.leadership?.token > token, 2_000)).toBe(true);
});

test("tokens rise across a forced recovery that loses grants", async () => {
  const { cluster, one, settle, leader } = await start(3);
  const tokenOf = (cache) => settle(cache.lock("x").then((lock) => lock.release().then(() => lock.token)));
  await tokenOf(one);
  await cluster.run(500);
  const survivor = cluster.members.find((member) => member !== leader());
  const victims = cluster.members.filter((member) => member !== survivor);
  for (const { address } of victims) cluster.network.stallStreams(address, survivor.address);
  let highest = 0;
  for (let turn = 0; turn < 10; turn++) highest = await tokenOf(one);
  for (const victim of victims) cluster.kill(victim, "power-lost");
  const isDead = ({ node }) => survivor.node.gossip.member(node.nodeId)?.state === "dead";
  expect(await cluster.until(() => victims.every(isDead), 30_000)).toBe(true);
  const { recovery } = survivor.node.control;
  await settle(recovery.run((await settle(recovery.plan())).lost));
  expect(await tokenOf(new SharedCache(survivor.node))).toBeGreaterThan(highest);
});

test("a contended lock changes hands within one round of replication", async () => {
  const { cluster, one, other, settle } = await start(3);
  cluster.network.setConditions({ delayMs: 0.1, jitterMs: 0 });
  const untilMs = cluster.clock.nowMs() + 200;
  let grants = 0;
  const loop = async (cache) => {
    for (; cluster.clock.nowMs() < untilMs; grants++) await (await cache.lock("x")).release();
  };
  await settle(Promise.all(Array.from({ length: 50 }, (_, at) => loop(at % 2 === 0 ? one : other))));
  // Four hops of 0.1 virtual ms allow 500 handovers in this time, and two rounds half as many.
  expect(grants).toBeGreaterThan(450);
});
