/** Leases of keys, locks and elections, by members and clients of a cluster in virtual time. */
import { describe, expect, test } from "vitest";
import { fleet, KEYS } from "../../control/reshard/split-fleet.ts";
import { connected } from "../../support/virtual-client.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";
import { SharedCache } from "./shared-cache.ts";

const ENDED = { code: "CREMA_LEASE_ENDED" };
const named = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

async function open(seed, settings = {}) {
  const { cluster, node, split, start } = await fleet(seed, settings);
  const settle = (work) => cluster.settle(work, 60_000);
  const member = new SharedCache(node);
  const client = new SharedCache(await connected(cluster, 9, [1, 2, 3]));
  const putAll = (keys, lease) => settle(Promise.all(keys.map((key) => client.put(key, "v", { lease }))));
  const leasedCount = async () =>
    (await settle(new SharedCache(cluster.living[0].node).entryCount())) - KEYS.length;
  const killClient = () => cluster.network.crash(cluster.address(9), "power-lost");
  const tables = () =>
    [0, 1, 2, 3].flatMap((shard) => cluster.living[0].node.shards.machine(shard)?.cache.locks.leases ?? []);
  return { cluster, node, split, start, settle, member, client, putAll, leasedCount, killClient, tables };
}

describe("a lease", () => {
  test("keeps its keys without writing them, and a watch sees them go when its process dies", async () => {
    const { cluster, node, settle, member, client, putAll, leasedCount, killClient, tables } = await open(1);
    const lease = await settle(client.lease({ ttlMs: 900 }));
    await putAll(named("online:", 2_500), lease);
    const online = await settle(member.liveMap("online:"));
    const commands = () => node.shards.machine(0).commandsApplied;
    const before = commands();
    await cluster.run(3_000);
    expect([lease.isHeld, online.size]).toEqual([true, 2_500]);
    expect(commands() - before).toBeLessThan(20);

    killClient();
    expect(await cluster.until(() => online.size < 2_500, 1_500)).toBe(true);
    expect([lease.isHeld, lease.signal.reason]).toMatchObject([false, ENDED]);
    expect(await cluster.until(() => online.size === 0, 500)).toBe(true);
    expect(await leasedCount()).toBe(0);
    expect(tables().map(({ bytes }) => bytes)).toEqual([0, 0]);
  });

  test("deletes at its release the keys that were not written again, and takes no more", async () => {
    const { settle, client, putAll, leasedCount } = await open(2);
    const [lease, other] = [await settle(client.lease()), await settle(client.lease())];
    await putAll(["plain", "counted", "moved", "expiring", ...named("k", 2_500)], lease);
    await settle(client.put("counted", "1", { lease }));
    await settle(client.put("plain", "v"));
    await settle(
      client.cas("counted", (await settle(client.getVersioned("counted"))).version, "2", { ttlMs: 0 }),
    );
    await settle(client.put("moved", "v", { lease: other }));
    await settle(client.expire("expiring", 600_000));
    expect(await settle(client.put("plain", "w", { lease, ifAbsent: true }))).toBeNull();
    const users = client.namespace("user", { ttlMs: 50 });
    await settle(users.put(1, {}, { lease }));
    expect((await settle(users.getVersioned(1))).ttlMs).toBeNull();

    expect(await settle(lease.release())).toBe(true);
    expect(await leasedCount()).toBe(3);
    expect([lease.isHeld, lease.signal.aborted]).toEqual([false, false]);
    await expect(client.put("late", "v", { lease })).rejects.toMatchObject(ENDED);
    await expect(client.lock("late", { lease })).rejects.toMatchObject(ENDED);
    expect(await client.transaction([{ type: "put", key: "late", value: "v", lease }])).toBeNull();
    await settle(other[Symbol.asyncDispose]());
    expect(await leasedCount()).toBe(2);
  });

  test("takes memory by its present keys, however often they are replaced", async () => {
    const { settle, client, putAll, tables } = await open(3, { options: { shards: 1 } });
    const lease = await settle(client.lease());
    await putAll(named("socket:0:", 200), lease);
    const [{ bytes }] = tables();
    for (let round = 1; round < 20; round++) {
      await settle(Promise.all(named(`socket:${round - 1}:`, 200).map((key) => client.delete(key))));
      await putAll(named(`socket:${round}:`, 200), lease);
    }
    expect(tables()[0].bytes).toBeLessThan(1.1 * bytes);
    await putAll(named("socket:19:", 100), undefined);
    expect(tables()[0].pinned().entries).toBe(100);
    await settle(client.clear());
    expect(tables()[0].bytes).toBeLessThan(bytes / 100);
  });

  test("stays with a key through every write that keeps a TTL, and through no other", async () => {
    const { cluster, settle, member, client, node } = await open(10, { options: { shards: 4 } });
    const lease = await settle(client.lease());
    const send = (await redisOf(node))();
    const keeping = [
      "INCR K",
      "DECRBY K 2",
      "INCRBYFLOAT K 0.5",
      "APPEND K 1",
      "SETRANGE K 0 7",
      "SETBIT K 7 0",
    ];
    keeping.push(
      "SET K 2 KEEPTTL",
      "BITFIELD K INCRBY u8 0 1",
      "RENAME K {K}to",
      "COPY K {K}to",
      "MSETEX 1 K 2 KEEPTTL",
    );
    const ending = ["SET K 2", "SET K 2 EX 600", "MSET K 2 elsewhere 3", "GETSET K 2", "BITOP NOT K K"];
    for (const [at, command] of [...keeping, ...ending].entries()) {
      await settle(client.put(`w${at}`, "1", { lease }));
      expect(
        JSON.stringify(await serve(cluster, send(command.replaceAll(/\bK\b/g, `w${at}`)))),
      ).not.toContain("ERR");
    }
    const numbers = member.namespace("w", { ttlMs: 600_000 });
    for (const write of [
      (key) => numbers.update(key, (count) => count + 1),
      (key) => numbers.increment(key),
      (key) => numbers.put(key, 2, { keepTtl: true }),
      async (key) => numbers.cas(key, (await numbers.getVersioned(key)).version, 2),
      (key) =>
        member.transaction([
          { type: "increment", key: `w:${key}` },
          { type: "delete", key: "elsewhere" },
        ]),
    ]) {
      await settle(client.namespace("w").put(`${write}`, 1, { lease }));
      await settle(write(`${write}`));
    }
    await settle(client.put("w-far", "1", { lease }));
    const far = named("w-to", 20).find((key) => node.router.shardOf(key) !== node.router.shardOf("w-far"));
    for (const command of ["RENAME", "COPY"])
      expect(JSON.stringify(await serve(cluster, send(`${command} w-far ${far}`)))).toContain("has a lease");
    await serve(cluster, send("SWAPDB 0 1", "SWAPDB 0 1"));

    await settle(lease.release());
    const { entries } = await settle(member.range());
    const left = entries.map(({ key }) => key).filter((key) => !KEYS.includes(key));
    expect(left).toEqual(ending.map((_, at) => `w${keeping.length + at}`));
  });

  test.each([9, 10])("is an option of every write that takes a TTL, in cluster version %i", async (max) => {
    const { cluster, settle, client, leasedCount } = await open(11, { speaks: { min: 9, max } });
    const lease = await settle(client.lease({ ttlMs: 900 }));
    const numbers = client.namespace("n", { ttlMs: 50 });
    await settle(client.put("text", "5"));
    const results = await settle(
      Promise.all([
        client.increment("text", 1, { lease }),
        client.increment("new", 1, { lease }),
        client.update("updated", () => "v", { lease }),
        numbers.increment(1, 3, { lease }),
        numbers.update(2, () => 4, { lease }),
        numbers.getOrSet(3, () => 5, { lease }),
        numbers.cas(4, 0, 1, { lease }),
        numbers.setMany([[5, 1]], { lease }),
      ]),
    );
    expect(results.slice(0, 6)).toEqual([6, 1, "v", 3, 4, 5]);
    await cluster.run(3_000);
    expect(await leasedCount()).toBe(8);
    await settle(lease.release());
    expect(await leasedCount()).toBe(0);
  });

  test("is renewed only where it has keys, with one request of its process for each shard", async () => {
    const { cluster, node, split, settle, client, leasedCount, tables } = await open(12, {
      options: { shards: 1 },
    });
    const leases = await settle(Promise.all(named("", 40).map(() => client.lease({ ttlMs: 3_000 }))));
    await settle(Promise.all(leases.map((lease, at) => client.put(`online:${at}`, "v", { lease }))));
    await split(4);
    await cluster.run(6_000);
    expect(tables().reduce((sum, { size }) => sum + size, 0)).toBe(40);
    const entries = () => [0, 1, 2, 3].reduce((sum, shard) => sum + node.shards.appliedIndex(shard), 0);
    const before = entries();
    await cluster.run(9_600);
    expect(entries() - before).toBeLessThanOrEqual(4 * 11);

    await settle(Promise.all(named("more:", 12).map((key) => client.put(key, "v", { lease: leases[0] }))));
    await cluster.run(6_000);
    expect([leases.every(({ isHeld }) => isHeld), await leasedCount()]).toEqual([true, 52]);
  });

  test("is held, as a lock is, while the other writes of its process are delayed", async () => {
    const { cluster, node, settle, client } = await open(13, { machines: 1, options: { shards: 1 } });
    const lease = await settle(client.lease({ ttlMs: 900 }));
    const locks = await settle(Promise.all([client.lock("a", { lease }), client.lock("b", { ttlMs: 900 })]));
    const exhausted = { cause: "copy", covers: () => false };
    node.shards.group(0).creditSources.add(exhausted);
    const delayed = client.put("delayed", "v");
    await cluster.run(3_000);
    expect([lease, ...locks].map(({ isHeld }) => isHeld)).toEqual([true, true, true]);
    expect(node.shards.readNow(0, { type: "get", key: "delayed" }, "stale")).toBeNull();
    node.shards.group(0).creditSources.delete(exhausted);
    await settle(delayed);
  });

  test("leaves a cache at its limit if its keys fill one shard", async () => {
    const { cluster, settle, client, putAll } = await open(14, {
      options: { shards: 4, maxEntries: 800, preset: "cache" },
    });
    await putAll(named("{online}", 500), await settle(client.lease()));
    for (let round = 0; round < 10; round++) await putAll(named(`cached:${round}:`, 50), undefined);
    await cluster.run(2_000);
    expect(await settle(client.entryCount())).toBeLessThanOrEqual(800);
    expect(await settle(client.count("{online}"))).toBe(500);
  });

  test("outlasts splits, merges, a failover and a snapshot, and then ends everywhere", async () => {
    const settings = { machines: 3, options: { shards: 1, deadGraceMs: 1_000 } };
    const { cluster, start, settle, client, putAll, leasedCount, killClient } = await open(4, settings);
    const lease = await settle(client.lease({ ttlMs: 8_000 }));
    const keys = named("k", 60);
    await putAll(keys, lease);
    // A merge replays the changes of a large value instead of copying it.
    await settle(client.put("large", "v".repeat(5_000), { lease }));
    const connect = await redisOf(cluster.members[1].node);
    for (const shards of [4, 2, 4, 1, 2]) {
      let isDone = false;
      const resharding = cluster.living[0].node.resharding.run({ shards }, {}).finally(() => {
        isDone = true;
      });
      const send = connect();
      while (!isDone) {
        await serve(cluster, send("EXPIRE large 600", "PERSIST large"));
        await cluster.run(20);
      }
      await resharding;
      await cluster.run(shards === 2 ? 9_000 : 0);
    }
    await start(4);
    await cluster.kill(cluster.members[0]);
    await cluster.run(20_000);
    expect([lease.isHeld, await leasedCount()]).toEqual([true, keys.length + 1]);
    killClient();
    await cluster.run(9_000);
    expect(await leasedCount()).toBe(0);
  });

  test("protects its keys from eviction", async () => {
    const { cluster, settle, client, putAll } = await open(5, {
      options: { maxEntries: 400, preset: "cache" },
    });
    const keys = named("online:", 100);
    await putAll(keys, await settle(client.lease()));
    for (let round = 0; round < 20; round++) await putAll(named(`cached:${round}:`, 50), undefined);
    await cluster.run(2_000);
    expect(await settle(client.entryCount())).toBeLessThanOrEqual(400);
    expect(await settle(Promise.all(keys.map((key) => client.contains(key))))).not.toContain(false);
  });

  test("is refused where it would mean something else", async () => {
    const { settle, member, client } = await open(6);
    const lease = await settle(client.lease());
    for (const call of [
      () => client.put("k", "v", { lease, ttlMs: 5 }),
      () => client.put("k", "v", { lease, keepTtl: true }),
      () => client.put("k", "v", { lease: { ...lease } }),
      () => client.cas("k", 0, "v", { lease, ttlMs: 5 }),
      () => client.increment("k", 1, { lease, ttlMs: 5 }),
      () => client.lock("k", { lease, ttlMs: 500 }),
      () => member.put("k", "v", { lease }),
      () => member.lock("k", { lease }),
      async () => member.elect("k", { lease }),
      async () => client.elect("k", { value: 5 }),
      () => client.transaction([{ type: "ifHeld", key: "lock:k" }]),
    ])
      await expect(call(), `${call}`).rejects.toThrow(TypeError);
    await expect(client.lease({ ttlMs: 99 })).rejects.toThrow(RangeError);
  });
});

describe("locks and elections", () => {
  test("end with their lease, and so do the calls that wait", async () => {
    const { cluster, settle, member, client } = await open(7);
    const lease = await settle(client.lease({ ttlMs: 500 }));
    const lock = await settle(client.lock("own", { lease }));
    await settle(member.lock("taken"));
    const waiting = client.lock("taken", { lease }).catch((error) => error);
    const election = client.elect("scheduler", { lease, value: "Zürich:80" });
    member.elect("idle");
    await cluster.run(2_000);
    expect([lock.isHeld, await settle(member.tryLock("own"))]).toEqual([true, null]);
    const { token } = election.leadership;
    expect(await settle(member.leader("scheduler"))).toEqual({ value: "Zürich:80", token });
    expect(await settle(client.leader("idle"))).toMatchObject({ value: null });

    await settle(lease.release());
    expect([lock.isHeld, lock.signal.aborted, election.leadership]).toEqual([false, true, null]);
    expect(await waiting).toMatchObject(ENDED);
    expect(await settle(member.tryLock("own"))).not.toBeNull();
    await cluster.run(1_000);
    expect(await settle(member.leader("scheduler"))).toBeNull();
  });

  test.each([9, 10])(
    "a program follows the leader through a split and a failover, in cluster version %i",
    async (max) => {
      const settings = { options: { shards: 1 }, speaks: { min: 9, max } };
      const { cluster, split, settle, client } = await open(15, settings);
      const [seen, stop] = [[], new AbortController()];
      const following = (async () => {
        for await (const leader of client.watchLeader("s", { signal: stop.signal, onError() {} }))
          seen.push(leader?.value ?? null);
      })();
      for (const [value, disturb] of [
        ["first", () => cluster.run(2_500)],
        ["second", () => split(4)],
        ["third", () => cluster.kill(cluster.members[0])],
      ]) {
        await disturb();
        await cluster.run(5_000);
        const election = client.elect("s", { value });
        await cluster.until(() => election.leadership !== null, 10_000);
        expect(await cluster.until(() => seen.at(-1) === value, max === 10 ? 20 : 200)).toBe(true);
        await settle(election.resign());
      }
      await cluster.run(200);
      stop.abort();
      await settle(following);
      expect(seen).toEqual([null, "first", null, "second", null, "third", null]);
    },
  );

  test("the value of a leader moves with its election", async () => {
    const { cluster, split, settle, member, client } = await open(8, { options: { shards: 1 } });
    const names = named("election", 8);
    for (const name of names) client.elect(name, { value: name });
    await cluster.run(500);
    for (const shards of [4, 1]) await split(shards);
    const leaders = await settle(Promise.all(names.map((name) => member.leader(name))));
    expect(leaders.map(({ value }) => value)).toEqual(names);
  });

  test("ifHeld admits the holder, and no write that was delayed beyond its lock", async () => {
    const { cluster, settle, member, client } = await open(9, { options: { shards: 4 } });
    const lock = await settle(client.lock("report", { ttlMs: 500 }));
    const writes = (value) => named("result:", 6).map((key) => ({ type: "put", key, value }));
    const results = await settle(
      client.transaction([writes("first")[0], lock.ifHeld, { type: "get", key: "result:0" }]),
    );
    expect(results).toEqual([{ version: expect.any(Number) }, true, "first"]);
    expect(await settle(client.transaction([lock.ifHeld]))).toEqual([true]);

    const links = cluster.members.map((_, at) => [cluster.address(9), cluster.address(at + 1)]);
    for (const link of links) cluster.network.partition(...link);
    const late = client.transaction([lock.ifHeld, ...writes("late")]);
    await settle(member.lock("report"));
    for (const link of links) cluster.network.heal(...link);
    expect(await settle(late)).toBeNull();
    expect(await client.transaction([lock.ifHeld, ...writes("later")])).toBeNull();
    expect(await settle(member.consistentGet("result:0"))).toBe("first");
  });
});
