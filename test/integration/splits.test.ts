/** What programs and Redis clients have begun before a split of the shards goes on after it. On real processes. */
// @tier main-timing
import { expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { crema, redisAt } from "./durability/backup-process.ts";
import { TestCluster } from "./harness.ts";

const names = (prefix, count = 16) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const each = (list, work) => Promise.all(list.map(work));

async function take(watch, count) {
  const changes = [];
  while (changes.length < count) changes.push((await watch.next()).value);
  return changes;
}

/** Each begins something, and returns what checks it after the split. */
const CARRIED_OVER = {
  async "versions and TTLs"({ client }) {
    const keys = names("versioned:");
    const before = await each(keys, (key) => client.put(key, "old", { ttlMs: 600_000 }));
    await each(names("brief:"), (key) => client.put(key, "old", { ttlMs: 3_000 }));
    return async () => {
      for (const [at, key] of keys.entries()) {
        const { version, ttlMs } = await client.getVersioned(key);
        expect([version, ttlMs > 500_000 && ttlMs < 600_000]).toEqual([before[at].version, true]);
        await client.delete(key);
        expect((await client.put(key, "new")).version).toBeGreaterThan(version);
      }
      const brief = () => each(names("brief:"), (key) => client.contains(key));
      await expect.poll(brief, { timeout: 10_000 }).not.toContain(true);
    };
  },

  async "locks, their queues and fencing tokens"({ client, other }) {
    const held = await each(names("lock:"), (name) => client.lock(name));
    const waiting = held.map(({ name }) => other.lock(name));
    return async () => {
      for (const [at, lock] of held.entries()) {
        expect(await client.tryLock(lock.name)).toBeNull();
        expect(await lock.release()).toBe(true);
        const next = await waiting[at];
        expect(next.token).toBeGreaterThan(lock.token);
        await next.release();
      }
    };
  },

  async "blocked clients, in their order"({ nodes, redis }) {
    const blocked = async () => Number(/blocked_clients:(\d+)/.exec(await redis.info("clients"))[1]);
    const keys = names("list:", 8);
    const pops = [];
    for (const round of [1, 2]) {
      pops.push(each(keys, (key) => redisAt(nodes[0]).blpop(key, 0)));
      await expect.poll(blocked).toBe(round * keys.length);
      await each(keys, (key) => redis.set(`{${key}}.later`, "than the pops"));
    }
    const any = redisAt(nodes[1]).blpop(...names("any:"), 0);
    return async () => {
      await each(keys, (key) => redis.rpush(key, "first", "second"));
      expect(await pops[0]).toEqual(keys.map((key) => [key, "first"]));
      expect(await pops[1]).toEqual(keys.map((key) => [key, "second"]));
      await redis.rpush("any:11", "one");
      expect(await any).toEqual(["any:11", "one"]);
    };
  },

  async "scripts and functions"({ redis }) {
    const sha = await redis.script("LOAD", "return redis.call('incr', KEYS[1])");
    await redis.function(
      "LOAD",
      "#!lua name=lib\nredis.register_function('read', function(keys) return redis.call('get', keys[1]) end)",
    );
    return async () => {
      for (const key of names("scripted:"))
        expect([await redis.evalsha(sha, 1, key), await redis.fcall("read", 1, key)]).toEqual([1, "1"]);
      expect(await redis.function("LIST")).toHaveLength(1);
    };
  },

  async "watches, open and resumed"({ client, other }) {
    const keys = names("watched:", 40);
    const [open, ended] = [other.watch("watched:"), client.watch("watched:")];
    await Promise.all([open.started, ended.started]);
    await each(keys, (key) => client.put(key, "1"));
    const from = Object.fromEntries(
      (await take(ended, keys.length)).map(({ shard, revision }) => [shard, revision]),
    );
    await ended.return();
    await each(keys, (key) => client.put(key, "2"));
    return async () => {
      await each(keys, (key) => client.put(key, "3"));
      const resumed = client.watch("watched:", { from });
      for (const [watch, values] of [
        [open, ["1", "2", "3"]],
        [resumed, ["2", "3"]],
      ]) {
        const changes = await take(watch, values.length * keys.length);
        for (const key of keys)
          expect(changes.flatMap((change) => (change.key === key ? change.value : []))).toEqual(values);
        await watch.return();
      }
    };
  },

  async "near caches"({ client, other }) {
    const near = other.namespace("near", { near: { maxEntries: 100 } });
    const keys = names("");
    await each(keys, (key) => client.namespace("near").put(key, "old"));
    await each(keys, (key) => near.get(key));
    return async () => {
      await expect
        .poll(() => each(keys, (key) => near.get(key).then(() => near.peek(key))))
        .toEqual(keys.map(() => "old"));
      await each(keys, (key) => client.namespace("near").put(key, "new"));
      await expect.poll(() => each(keys, (key) => near.get(key))).toEqual(keys.map(() => "new"));
    };
  },

  async "SCAN cursors"({ redis }) {
    const keys = names("scanned:", 600);
    await each(keys, (key) => redis.set(key, ""));
    const seen = new Set();
    const step = async (cursor) => {
      const [next, found] = await redis.scan(cursor, "MATCH", "scanned:*", "COUNT", 50);
      for (const key of found) seen.add(key);
      return next;
    };
    let cursor = await step(await step("0"));
    return async () => {
      while (cursor !== "0") cursor = await step(cursor);
      expect([...seen].sort()).toEqual(keys.sort());
    };
  },

  async "WATCH of a transaction"({ nodes, redis }) {
    const watchers = await each(names("guarded:", 8), async (key) => {
      const watcher = redisAt(nodes[2]);
      await redis.set(key, "old");
      await watcher.watch(key);
      return { key, watcher };
    });
    return async () => {
      for (const [at, { key, watcher }] of watchers.entries()) {
        if (at % 2 === 0) await redis.set(key, "changed");
        expect(await watcher.multi().set(key, "new").exec()).toEqual(at % 2 === 0 ? null : [[null, "OK"]]);
      }
    };
  },

  async "collections, consumer groups and other databases"({ nodes, redis }) {
    const keys = names("", 8);
    const third = redisAt(nodes[1]);
    await third.select(3);
    for (const key of keys) {
      await redis.hset(`hash:${key}`, "field", key);
      await redis.call("HEXPIRE", `hash:${key}`, 600, "FIELDS", 1, "field");
      await redis.xadd(`stream:${key}`, "1-1", "field", key);
      await redis.xgroup("CREATE", `stream:${key}`, "group", "0");
      await redis.xreadgroup("GROUP", "group", "consumer", "STREAMS", `stream:${key}`, ">");
      await third.set(key, key);
    }
    return async () => {
      for (const key of keys) {
        expect((await redis.call("HTTL", `hash:${key}`, "FIELDS", 1, "field"))[0]).toBeGreaterThan(500);
        expect(await redis.xack(`stream:${key}`, "group", "1-1")).toBe(1);
      }
      expect([await third.dbsize(), await third.mget(keys)]).toEqual([keys.length, keys]);
    };
  },

  async "a load in flight, and tags"({ client, other }) {
    const keys = names("computed:");
    await each(names("tagged:"), (key) => client.getOrSet(key, () => "old", { tags: ["tag"] }));
    const releases = [];
    const loads = each(keys, (key) =>
      client.getOrSet(key, () => new Promise((resolve) => releases.push(resolve))),
    );
    await expect.poll(() => releases.length).toBe(keys.length);
    return async () => {
      const second = each(keys, (key) => other.getOrSet(key, () => "loaded twice"));
      for (const release of releases) release("loaded");
      expect([await loads, await second]).toEqual([keys, keys].map(() => keys.map(() => "loaded")));
      await other.invalidateTag("tag");
      expect(await each(names("tagged:"), (key) => other.getOrSet(key, () => "new"))).not.toContain("old");
    };
  },

  async "transfers and counts that run meanwhile"({ nodes, client }) {
    const [accounts, counter] = [names("account:", 6), redisAt(nodes[1])];
    await counter.select(5);
    await each(names("", 100), (key) => counter.set(key, ""));
    await each(accounts, (key) => client.put(key, "100"));
    let isSplit = false;
    const repeat = async (work) => {
      for (let round = 0; !isSplit; round++) await work(round);
    };
    const mover = redisAt(nodes[2]);
    const running = Promise.all([
      repeat((round) =>
        mover
          .multi()
          .decr(accounts[round % 6])
          .incr(accounts[(round + 1) % 5])
          .exec(),
      ),
      repeat(async () =>
        expect((await mover.mget(accounts)).reduce((sum, text) => sum + Number(text), 0)).toBe(600),
      ),
      repeat(async () =>
        expect([await counter.dbsize(), (await counter.keys("*")).length]).toEqual([100, 100]),
      ),
    ]);
    return () => {
      isSplit = true;
      return running;
    };
  },
};

test.each(["xxhash64", "crc16"])("with %s, everything carries over from 2 shards to 8", async (hash) => {
  const nodes = await new TestCluster().start(3, { shards: "2", "key-hash": hash });
  const connect = async (node) => {
    const client = await CremaClient.connect({ nodes: [node.ready.cluster] });
    onTestFinished(() => client.close());
    return client;
  };
  const world = {
    nodes,
    redis: redisAt(nodes[0]),
    client: await connect(nodes[0]),
    other: await connect(nodes[1]),
  };
  const checks = [];
  for (const [name, begin] of Object.entries(CARRIED_OVER)) checks.unshift([name, await begin(world)]);
  expect(await crema(nodes[1], "reshard", "--shards", "8")).toMatchObject({ code: 0 });
  for (const [name, check] of checks) await expect.soft(check(), name).resolves.not.toBeInstanceOf(Error);
  expect((await world.client.stats()).shards).toHaveLength(8);
  await world.redis.flushall();
  expect(await world.client.entryCount()).toBe(0);
});
