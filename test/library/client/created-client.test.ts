/** A client that is created while its cluster is down, and the events that report outages. In virtual time. */
import { expect, test } from "vitest";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { RejoiningClient } from "../../../src/library/client/rejoining-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const keyHash = await loadKeyHash();

class Cache extends CremaCache {
  constructor(client) {
    super(() => client.current);
  }
}

function created(named = [1], signal = undefined) {
  const cluster = new VirtualCluster(5);
  const streams = cluster.network.streams(cluster.address(9));
  const client = new RejoiningClient(
    { clock: cluster.clock.process(), random: cluster.random.fork(), streams, keyHash },
    { nodes: named.map((each) => cluster.address(each)), requestTimeoutMs: 20_000, defaultTtlMs: 0 },
  );
  client.connectInBackground(signal);
  const events = [];
  client.on("connected", () => events.push("connected"));
  client.on("disconnected", ({ error }) => events.push(error.code));
  return { cluster, client, cache: new Cache(client), events };
}

const failureOf = (call) =>
  call.then(
    () => null,
    (error) => error,
  );

test("every kind of call waits for the first connection, and writes keep their order", async () => {
  const { cluster, client, cache, events } = created();
  await import("lru-cache");
  const near = cache.namespace("users", { near: {} });
  const iterators = [cache.watch("late"), client.subscribe("news", {}), cache.changes()];
  const election = cache.elect("scheduler");
  const calls = Promise.all([
    cache.put("k", "1"),
    cache.increment("k"),
    cache.consistentGet("k"),
    cache.transaction([{ type: "increment", key: "t" }]),
    cache.list("jobs").push("a"),
    near.get("a"),
    near.keys().next(),
    cache.getOrSet("computed", () => 7),
    cache.tryLock("lock").then((lock) => lock.isHeld),
    cache.rateLimit("mails", { limit: 1, perMs: 1_000 }).take(),
    client.eventual("flags").put("a", "b"),
    client.publish("other", "text"),
    cache.entryCount(),
    cache.position(),
  ]);
  await new Promise(setImmediate);
  await cluster.run(3_000);
  expect([cache.peek("k"), near.peek("a"), client.isConnected]).toEqual([undefined, undefined, false]);
  expect(events).toEqual(["CREMA_UNREACHABLE"]);

  cluster.start(1, [], { shards: 2 });
  const results = await cluster.settle(calls);
  expect(results.slice(1, 9)).toEqual([2, "2", [1], 1, null, { done: true, value: undefined }, 7, true]);
  expect([events, client.isConnected]).toEqual([["CREMA_UNREACHABLE", "connected"], true]);
  await cluster.settle(Promise.all(iterators.map(({ started }) => started)));
  await cluster.settle(Promise.all([cache.put("late", "value"), client.publish("news", "hello")]));
  const [change, message, batch] = await cluster.settle(Promise.all(iterators.map((each) => each.next())));
  expect([change.value.key, message.value.channel, batch.done]).toEqual(["late", "news", false]);
  expect(election.leadership).not.toBeNull();
});

test("a call that is not sent fails without ambiguity at its timeout or abort, and is never applied", async () => {
  const { cluster, cache } = created();
  const abort = new AbortController();
  const calls = [
    cache.put("k", "1", { timeoutMs: 1_000 }),
    cache.lock("lock", { timeoutMs: 1_000 }),
    cache.put("k", "2", { signal: abort.signal }),
  ].map(failureOf);
  abort.abort();
  const [late, lock, aborted] = await cluster.settle(Promise.all(calls), 1_100);
  expect(late).toMatchObject({ code: "CREMA_UNREACHABLE", ambiguous: false, retryable: true });
  expect(late.message).toMatch(/has not connected yet.*10\.0\.0\.1:7946/);
  expect([lock.code, aborted.code, aborted.ambiguous]).toEqual(["CREMA_UNREACHABLE", "CREMA_ABORTED", false]);
  const loaded = cache.getOrSet("c", () => 7, { loadIfUnreachable: true });
  await cluster.run(1_100);
  // Its chain of promises is deeper than the virtual clock follows after one event.
  expect(await Promise.race([loaded, new Promise(setImmediate)])).toBe(7);
  cluster.start(1, [], { shards: 1 });
  expect(await cluster.settle(cache.entryCount())).toBe(0);
});

test.each(["close", "abort"])("%s ends all that waits", async (how) => {
  const abort = new AbortController();
  const { cluster, client, cache, events } = created([1], abort.signal);
  const [put, watch, feed] = [failureOf(cache.put("k", "1")), cache.watch("k"), cache.changes()];
  const election = cache.elect("scheduler");
  await cluster.run(1_000);
  if (how === "close") await cluster.settle(client.close());
  else abort.abort();
  expect(await cluster.settle(put, 10)).toMatchObject({ code: "CREMA_CLOSED", ambiguous: false });
  expect(await watch.next()).toMatchObject({ done: true });
  await expect(feed.next()).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  await expect(cache.get("k")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  await cluster.settle(election.resign(), 10);
  cluster.start(1, [], { shards: 1 });
  await cluster.run(5_000);
  expect(events).toEqual(["CREMA_UNREACHABLE"]);
});

test("a later outage is reported when no member with data responds, and not for the loss of one", async () => {
  const { cluster, client, cache, events } = created([1, 4]);
  const members = [];
  for (const machine of [1, 2, 3])
    members.push(await cluster.startDurable(machine, machine === 1 ? [] : [1], { shards: 1 }));
  cluster.start(4, [1], { weight: 0 });
  await cluster.until(() => cluster.ready, 30_000);
  await cluster.run(6_000);
  await cluster.settle(cache.put("k", "kept"));
  events.length = 0;
  cluster.kill(members[0]);
  await cluster.run(6_000);
  expect(events).toEqual([]);

  for (const member of members.slice(1)) cluster.kill(member);
  expect(await cluster.until(() => !client.isConnected, 6_000)).toBe(true);
  await cluster.run(10_000);
  for (const machine of [1, 2, 3]) await cluster.startDurable(machine, [1]);
  expect(await cluster.settle(cache.consistentGet("k"))).toBe("kept");
  await cluster.run(5_000);
  expect(events).toEqual(["CREMA_UNREACHABLE", "connected"]);
});

test("a rate limit waits for a silent cluster as long as requestTimeoutMs says", async () => {
  const { cluster, cache } = created();
  const member = cluster.start(1, [], { shards: 1 });
  const limit = cache.rateLimit("mails", { limit: 10, perMs: 1_000 });
  await cluster.settle(limit.take());
  cluster.kill(member);
  const beganMs = cluster.clock.nowMs();
  expect(await cluster.settle(failureOf(limit.take()), 30_000)).not.toBeNull();
  expect(cluster.clock.nowMs() - beganMs).toBeGreaterThanOrEqual(20_000);
});
