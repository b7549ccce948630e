/** Merges of whole nodes in virtual time: what carries over, what holds them up, and crashes at every step. */
import { expect, onTestFinished, test, vi } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { NO_ROUND, RoundFences } from "../../../src/requests/routing/round-fences.ts";
import { connected } from "../../support/virtual-client.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";
import { expectKeys, fleet, halved, KEYS } from "./split-fleet.ts";

const MIB = 1024 * 1024;
class Cache extends CremaCache {}

const hasShards = (cluster, shards) =>
  cluster.ready &&
  cluster.living.every(
    ({ node }) => node.control.map?.shardCount === shards && node.control.map.split === undefined,
  );
const mergerOf = (node, shard) => node.shards.machine(shard)?.cache.merger;
const keyOn = (node, shard, prefix) =>
  KEYS.map((key) => prefix + key).find((key) => node.router.shardOf(key) === shard);

test.each(["xxhash64", "crc16"])(
  "with %s, values, expiries, locks, blocked calls and scripts carry over, there and back",
  async (keyHash) => {
    const { cluster, node, split } = await fleet(1, { machines: 5, options: { shards: 1, keyHash } });
    await split(4);
    const cache = new Cache(() => node);
    const connect = await redisOf(cluster.members[4].node);
    const send = async (...commands) => serve(cluster, connect()(...commands));
    const [large, hash, expiring, queue, name] = ["large", "hash", "ttl", "queue", "lock"].map((prefix) =>
      keyOn(node, 3, prefix),
    );
    const members = Array.from({ length: 600 }, (_, at) => `${at}`.padEnd(2_000, "."));
    await send(
      ["RPUSH", large, ...members],
      `HSET ${hash} a 1 b 2`,
      `HEXPIRE ${hash} 60 FIELDS 1 a`,
      `SET ${expiring} x EX 60`,
    );
    const before = [`PEXPIRETIME ${expiring}`, `HPEXPIRETIME ${hash} FIELDS 2 a b`, `LRANGE ${large} 0 -1`];
    const replies = await send(...before);
    const lock = await cluster.settle(cache.lock(name));
    const successor = cache.lock(name, { timeoutMs: 50_000 });
    const popped = [];
    for (const _ of [1, 2]) {
      popped.push(connect()(`BLPOP ${queue} 0`));
      await send("PING");
      await cluster.run(50);
    }

    for (const shards of [1, 4, 2]) await split(shards);
    expect(await send(...before)).toEqual(replies);
    expect(await cluster.settle(lock.release())).toBe(true);
    expect((await cluster.settle(successor)).token).toBeGreaterThan(lock.token);
    await cluster.settle((await successor).release());
    await send(`RPUSH ${queue} first second`);
    expect(await serve(cluster, Promise.all(popped))).toEqual([[[queue, "first"]], [[queue, "second"]]]);
    await cluster.run(replies[0] - node.clock.wallMs() - 100);
    expect(await send(`GET ${expiring}`, `HLEN ${hash}`)).toEqual(["x", 2]);
    await cluster.run(1_000);
    expect(await send(`GET ${expiring}`, `HLEN ${hash}`, `DEL ${hash} ${large}`)).toEqual([null, 1, 2]);
    await expectKeys(cluster);
  },
);

test("requests to a shard that a split brings back are in rounds that no peer can have fenced", async () => {
  const { cluster, node, split } = await fleet(3, { machines: 4 });
  const key = keyOn(node, 1, "");
  const arrivals = vi.spyOn(RoundFences.prototype, "refuses");
  onTestFinished(() => arrivals.mockRestore());
  const sender = cluster.living.map(({ node }) => node).find((node) => node.shards.group(1) === undefined);
  const roundsSince = (from) =>
    arrivals.mock.calls
      .slice(from)
      .filter(([channel, shard]) => channel.remote.node === sender.nodeId && shard === 1)
      .map(([, , round]) => round)
      .filter((round) => round !== NO_ROUND);
  for (let write = 0; write < 20; write++) await cluster.settle(sender.cache.put(key, key));
  await split(1);
  await cluster.settle(sender.cache.put(key, key));
  await cluster.run(100);
  const [before, seen] = [roundsSince(0), arrivals.mock.calls.length];

  await split(2);
  await cluster.settle(sender.cache.put(key, key));
  expect(roundsSince(seen)[0]).toBeGreaterThan(Math.max(19, ...before));
});

test("a scan misses no key and ends, whichever merges and splits come between its calls", async () => {
  const { cluster, node, split } = await fleet(2, { options: { shards: 4 } });
  const send = (await redisOf(node))();
  for (const changes of [[2], [1, 4], [8], [4, 8]]) {
    const seen = new Set();
    let [cursor, calls] = ["0", 0];
    do {
      const [[next, keys]] = await serve(cluster, send(`SCAN ${cursor} COUNT 20`));
      for (const key of keys) seen.add(key);
      cursor = next;
      if (++calls === 6) for (const shards of changes) await split(shards);
    } while (cursor !== "0" && calls < 100);
    expect([cursor, seen.size]).toEqual(["0", KEYS.length]);
  }
});

test("a watch keeps the order of each key, and a client that was idle writes once", async () => {
  const { cluster, node, split } = await fleet(3, { machines: 5, options: { shards: 4 } });
  const [watcher, idle] = [await connected(cluster, 8), await connected(cluster, 9)];
  const keys = [0, 1, 2, 3].map((shard) => keyOn(node, shard, "count"));
  const watch = watcher.watches.watch("count");
  await cluster.settle(watch.started);
  await cluster.settle(Promise.all(keys.map((key) => idle.cache.increment(key))));
  let [isDone, rounds] = [false, 1];
  const counting = (async () => {
    for (; !isDone; rounds++) await Promise.all(keys.map((key) => node.cache.increment(key)));
  })();
  await cluster.settle(halved(cluster, 2));
  isDone = true;
  await cluster.settle(counting);
  await split(1);
  await split(2);
  const counts = await cluster.settle(Promise.all(keys.map((key) => idle.cache.increment(key))));
  expect(counts.map(Number)).toEqual(keys.map(() => rounds + 1));
  const seen = Object.fromEntries(keys.map((key) => [key, 0]));
  for (let left = keys.length * (rounds + 1); left > 0; left--) {
    const { key, value } = (await cluster.settle(watch.next())).value;
    expect(Number(value)).toBe(++seen[key]);
  }
});

const STEPS = {
  "a copy has begun": (node) => mergerOf(node, 0)?.copyProgress != null,
  "the map has halved": (node) => node.control.map.split?.mergePhase === "halving",
  "a child has retired": (node) => mergerOf(node, 2)?.state.isRetired === true,
  "a parent has absorbed its child": (node) => mergerOf(node, 0)?.state.halvings === 1,
  "the first halving has ended": (node) => node.control.map.shardCount === 2,
};

test.each(Object.keys(STEPS))(
  "all nodes crash when %s, and then finish the merge with every acknowledged write",
  async (step) => {
    const { cluster, node, start } = await fleet(2, { durable: true, options: { shards: 4 } });
    const acknowledged = [0, 0, 0, 0, 0, 0];
    const count = async (at) => {
      for (;;) {
        acknowledged[at] = Number(await node.cache.increment(`count-${at}`));
        if (mergerOf(node, 0).state.halvings > 0)
          await new Promise((resolve) => node.clock.setTimer(100, resolve));
      }
    };
    for (const at of acknowledged.keys()) void count(at);
    void node.resharding.run({ shards: 1 }, { wait: false });
    expect(await cluster.until(() => cluster.living.some((member) => STEPS[step](member.node)), 30_000)).toBe(
      true,
    );
    for (const member of cluster.living) cluster.kill(member);
    for (const machine of [1, 2, 3]) await start(machine);
    expect(await cluster.until(() => hasShards(cluster, 1), 60_000)).toBe(true);
    for (const [at, least] of acknowledged.entries()) {
      const next = Number(await cluster.settle(cluster.living[0].node.cache.increment(`count-${at}`)));
      expect([least + 1, least + 2]).toContain(next);
    }
    await expectKeys(cluster, acknowledged.length);
  },
);

test.each([
  ["its log", {}],
  ["snapshots", { logEntriesMax: 20, logBytesMin: 1_000 }],
])("a node that was down during a merge and a split catches up by %s", async (_, host) => {
  const { cluster, node, start } = await fleet(3, { durable: true, options: { deadGraceMs: 600_000 }, host });
  cluster.kill(cluster.members[2]);
  for (const target of [1, 2]) {
    await cluster.run(5_000);
    const command = {
      type: "set-shard-target",
      target,
      isPaused: false,
      mapVersion: node.control.map.version,
    };
    await cluster.settle(node.control.system.propose(command, 5_000));
    expect(await cluster.until(() => hasShards(cluster, target), 60_000)).toBe(true);
    for (const key of KEYS.slice(0, 60)) await cluster.settle(node.cache.put(key, key));
  }
  const late = await start(3);
  const digests = (member) => `${[0, 1].map((shard) => member.shards.machine(shard)?.cache.digest())}`;
  await cluster.run(20_000);
  expect(digests(late.node)).toBe(digests(node));
  cluster.kill(cluster.members[0]);
  await cluster.run(5_000);
  await expectKeys(cluster);
});

test("a paused or cancelled merge frees its copies, and reports its steps", async () => {
  const { cluster, node, split } = await fleet(4, { options: { shards: 4 } });
  const events = [];
  node.events.add((event) => void (/merge|halved|split/.test(event.type) && events.push(event)));
  await cluster.settle(Promise.all(KEYS.map((key) => node.cache.put(`large-${key}`, "x".repeat(50_000)))));
  await split(1, { wait: false });
  await cluster.until(() => mergerOf(node, 0).copyProgress !== null, 5_000);
  await cluster.settle(node.resharding.setSplitPaused(true));
  await cluster.run(2_000);
  expect(await cluster.settle(node.resharding.status())).toMatchObject({
    shardCount: 4,
    split: null,
    merge: { target: 1, phase: "paused" },
  });
  expect(
    cluster.members.flatMap((member) =>
      [0, 1].flatMap((shard) => mergerOf(member.node, shard).copyProgress ?? []),
    ),
  ).toEqual([]);
  const waiting = node.resharding.run({ shards: 1 }, {}).catch((error) => error);
  await cluster.until(() => node.control.map.split?.mergePhase === "halving", 30_000);
  await split(2);
  expect(await cluster.settle(waiting)).toMatchObject({
    message: "another request has limited the merge to 2 shards",
  });
  expect(events).toMatchObject([
    { type: "merge-started", target: 1 },
    { type: "shards-halved", shardCount: 2, target: 2 },
    { type: "merge-completed", shardCount: 2 },
  ]);
  expect(cluster.members.flatMap((member) => member.node.groups.get(groupOfShard(2)) ?? [])).toEqual([]);
  await expectKeys(cluster, KEYS.length);
});

test("a merge waits while its copies would not fit, and evicts nothing", async () => {
  const { cluster, node, split } = await fleet(5, { options: { maxMemoryBytes: 2 * MIB } });
  const large = KEYS.slice(0, 140).map((key) => `large-${key}`);
  const fill = async () => {
    for (const key of large) await cluster.settle(node.cache.put(key, "x".repeat(10_000)));
  };
  await fill();
  await expect(split(1)).rejects.toThrow(
    /cannot merge into 1 shard: member \w+ would hold .* with the copies, and its limit is 2.0 MiB/,
  );
  const command = {
    type: "set-shard-target",
    target: 1,
    isPaused: false,
    mapVersion: node.control.map.version,
  };
  await cluster.settle(node.control.system.propose(command, 5_000));
  await cluster.run(10_000);
  expect((await cluster.settle(node.view.status())).merge.waitingFor).toHaveLength(3);
  await expectKeys(cluster, large.length);
  await cluster.settle(Promise.all(large.slice(50).map((key) => node.cache.delete(key))));
  expect(await cluster.until(() => hasShards(cluster, 1), 30_000)).toBe(true);
  await expectKeys(cluster, 50);
});

test.each([
  [{ shards: 6 }, 2, "6 shards can only be halved: for example to 3"],
  [{ shards: 3 }, 1, "3 shards can only be halved, which is not possible here"],
  [{ shards: 4, keyHash: "crc16" }, 2, "with crc16, shards cannot merge below the 4 of the founding"],
])("a cluster with %j refuses %i shards", async (options, shards, obstacle) => {
  const { cluster, node } = await fleet(6, { machines: 1, options });
  expect((await cluster.settle(node.resharding.plan({ shards }))).obstacles).toEqual([obstacle]);
});

test("auto merges what the fleet cannot use, and waits longer after it has had to split again", async () => {
  const options = { shards: 4, splitAfterMs: 2_000, mergeAfterMs: 60_000, splitSizeBytes: MIB };
  const { cluster, node, split } = await fleet(7, { options });
  await split("auto");
  expect(await cluster.until(() => hasShards(cluster, 1), 20_000)).toBe(true);
  const large = KEYS.slice(0, 150).map((key) => `large-${key}`);
  await cluster.settle(Promise.all(large.map((key) => node.cache.put(key, "x".repeat(10_000)))));
  expect(await cluster.until(() => hasShards(cluster, 2), 20_000)).toBe(true);
  await cluster.settle(Promise.all(large.map((key) => node.cache.delete(key))));
  expect(await cluster.until(() => node.control.map.split !== undefined, 55_000)).toBe(false);
  expect(await cluster.until(() => hasShards(cluster, 1), 20_000)).toBe(true);
  await expectKeys(cluster);
});

test("a merge ends although the child is written faster than it can be copied, and no write fails", async () => {
  const { cluster, node, split } = await fleet(1, { options: { changeBacklogBytes: 4 * MIB } });
  cluster.network.setConditions({ delayMs: 25 });
  const value = "v".repeat(50_000);
  const keys = Array.from({ length: 120 }, (_, at) => keyOn(node, 1, `large-${at}`));
  await cluster.settle(Promise.all(keys.map((key) => node.cache.put(key, value))));
  let written = 0;
  let isMerged = false;
  const writers = Array.from({ length: 30 }, async () => {
    while (!isMerged && written < 3_000) await node.cache.put(keys[written++ % keys.length], value);
  });
  await cluster.settle(halved(cluster, 1), 60_000);
  isMerged = true;
  await cluster.settle(Promise.all(writers));
  expect(written).toBeLessThan(3_000);
  await split(1);
  await expectKeys(cluster, keys.length);
});
