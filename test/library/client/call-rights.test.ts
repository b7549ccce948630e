/** Every call of the typed client works with the commands that the manual lists for it, and is refused to a user without commands. */
// @tier full-timing
import { afterAll, beforeAll, expect, it } from "vitest";
import type { CremaClient } from "../../../src/crema-client.ts";
import { LoginCluster } from "./login-cluster.ts";

const cluster = new LoginCluster();
const clients = new Map<string, CremaClient>();
let root: CremaClient;

beforeAll(async () => {
  await cluster.add({ shards: 1 });
  root = await cluster.connect("default");
});
afterAll(() => cluster.close());

async function clientWith(commands: string, keys: string) {
  const rules = `${keys} ${commands.replace(/\S+/g, "+$&")}`.trim();
  if (!clients.has(rules)) {
    const user = `user${clients.size}`;
    await cluster.acl("SETUSER", user, "on", `>${user}'s`, ...rules.split(" "));
    clients.set(rules, await cluster.connect(user));
  }
  return clients.get(rules);
}

async function first(iterable) {
  for await (const item of iterable) return item;
}

/** The call returns an iterator, which ends or yields once `cause` has run. */
async function started(iterator, cause) {
  const next = iterator.next();
  await Promise.race([next, iterator.started]);
  await cause();
  await next;
  await iterator.return();
}

const released = async (lock) => (await lock).release();
const elected = (election) =>
  new Promise((resolve, reject) => {
    election.on("elected", resolve);
    election.on("error", reject);
  }).finally(() => election.resign());
const COMPUTE = "get set del pexpire";
/** The member sends no request of its own. */
const LOCAL = null;

/**
 * By class: how to get an instance for `key`, and a row for each member. A row has the commands, and then the arguments or a function that
 * makes the call. An iterator is read up to its first item.
 */
const CALLS = {
  CremaClient: [
    (client) => client,
    {
      ...local("on close asyncDispose traceWith peek peekBytes namespace hash list set sortedSet stream"),
      ...local("rateLimit eventual keyspaces isConnected zone"),
      ...each("get getBytes consistentGet consistentGetBytes getVersioned", ["get", "app:k"]),
      put: ["set", "app:k", "1"],
      putWithTtl: ["set", "app:k", "1", 60_000],
      cas: ["set", "app:k", 0, "1"],
      update: ["get set", "app:k", () => "1"],
      delete: ["del", "app:k"],
      increment: ["incrby", "app:n"],
      expire: ["pexpire", "app:k", 60_000],
      contains: ["exists", "app:k"],
      transaction: ["set", [{ type: "put", key: "app:k", value: "1" }]],
      clear: ["flushdb"],
      ...each("entryCount stats", ["dbsize"]),
      range: ["get", (client) => client.range({ prefix: "app:watched" })],
      count: ["scan", (client) => client.count("app:")],
      watch: ["get", (client) => started(client.watch("app:"), () => root.put("app:watched", "1"))],
      liveMap: ["get", async (client) => (await client.liveMap("app:watched")).close()],
      changes: ["sync", { prefix: "app:" }],
      position: ["position"],
      getOrSet: [COMPUTE, "app:computed", async () => 1],
      getOrSetMany: [COMPUTE, ["app:many"], async () => [1]],
      invalidateTag: [
        `${COMPUTE} zadd zscan zrem`,
        async (client) => {
          await root.getOrSet("app:tagged", async () => 1, { tags: ["app:t"] });
          expect(await client.invalidateTag("app:t")).toBe(1);
        },
      ],
      ...Object.fromEntries(
        ["lock", "tryLock", "readLock", "tryReadLock"].map((name) => [
          name,
          ["set", (client) => released(client[name]("app:l"))],
        ]),
      ),
      semaphore: ["set", (client) => released(client.semaphore("app:s", 2))],
      trySemaphore: ["set", (client) => released(client.trySemaphore("app:s", 2))],
      elect: ["set", (client) => elected(client.elect("app:e"))],
      leader: ["get", "app:e"],
      watchLeader: ["get", "app:e"],
      lease: [
        "set",
        async (client) => {
          const lease = await client.lease();
          const lock = await client.lock("app:l", { lease });
          const put = { type: "put", key: "app:leased", value: "1", lease };
          expect(await client.transaction([lock.ifHeld, put])).not.toBeNull();
          await expect(client.put("foreign", "1", { lease })).rejects.toMatchObject({
            code: "CREMA_NOT_ALLOWED",
          });
          await lease.release();
        },
      ],
      publish: ["publish", "news", "m"],
      subscribe: [
        "subscribe",
        (client) => started(client.subscribe("news"), () => root.publish("news", "m")),
      ],
    },
  ],
  Lock: [() => root.lock("own"), { ...local("isHeld signal"), ...covered("release asyncDispose", "lock") }],
  Election: [
    () => root.elect("own"),
    { ...local("leadership on"), ...covered("resign asyncDispose", "elect") },
  ],
  RateLimit: [(client) => client.rateLimit("app:r", { limit: 9, perMs: 1_000 }), { take: ["incrby"] }],
  Namespace: [
    (client) => client.namespace("app"),
    {
      ...local("nearStats keyOf peek operations"),
      watch: ["get", (space) => started(space.watch(), () => root.namespace("app").put("v", 2))],
      liveMap: ["get", async (space) => (await space.liveMap()).close()],
      ...each("get consistentGet getVersioned", ["get", "absent"]),
      getMany: ["get", ["absent", "missing"]],
      put: ["set", "v", 1],
      cas: ["set", "v", 0, 1],
      update: ["get set", "v", () => 1],
      setMany: ["set", [["v", 1]]],
      delete: ["del", "v"],
      increment: ["set incrby", "n"],
      expire: ["pexpire", "v", 60_000],
      range: ["get", { limit: 1 }],
      count: ["scan"],
      keys: ["scan"],
      clear: ["scan del"],
      getOrSet: [COMPUTE, "computed", async () => 1],
      getOrSetMany: [COMPUTE, ["many"], async () => [1]],
    },
  ],
  Hash: [
    (client) => client.hash("app:hash"),
    {
      ...local("key operations"),
      set: ["hset", "f", "1"],
      setMany: ["hset hpexpire", [["f", "1"]], { ttlMs: 60_000 }],
      setIfAbsent: ["hsetnx", "f", "1"],
      expire: ["hpexpire", "f", 60_000],
      persist: ["hpersist", "f"],
      ttl: ["hpttl", "f"],
      get: ["hget", "f"],
      getMany: ["hmget", ["f"]],
      getAll: ["hgetall"],
      has: ["hexists", "f"],
      increment: ["hsetnx hincrby", "n"],
      delete: ["hdel", "f"],
      size: ["hlen"],
      asyncIterator: ["hscan"],
    },
  ],
  List: [
    (client) => client.list("app:list"),
    {
      ...local("key operations"),
      push: ["rpush", "a"],
      unshift: ["lpush", "a"],
      pop: ["brpop"],
      shift: ["blpop", { waitMs: 1 }],
      at: ["lindex", 0],
      slice: ["lrange"],
      remove: ["lrem", "a"],
      length: ["llen"],
    },
  ],
  ValueSet: [
    (client) => client.set("app:set"),
    {
      ...local("key operations"),
      add: ["sadd", "a"],
      delete: ["srem", "a"],
      has: ["sismember", "a"],
      pop: ["spop"],
      values: ["smembers"],
      size: ["scard"],
      asyncIterator: ["sscan"],
    },
  ],
  SortedSet: [
    (client) => client.sortedSet("app:ranking"),
    {
      ...local("key operations"),
      ...each("add addIfAbsent", ["zadd", "a", 1]),
      raise: ["zadd", [["a", 2]]],
      increment: ["zincrby", "a"],
      score: ["zscore", "a"],
      scores: ["zmscore", ["a"]],
      rank: ["zrank", "a"],
      ...each("slice between", ["zrange"]),
      popMin: ["bzpopmin"],
      popMax: ["bzpopmax"],
      delete: ["zrem", "a"],
      size: ["zcard"],
    },
  ],
  Stream: [
    (client) => client.stream("app:stream"),
    {
      ...local("key group operations"),
      add: ["xadd", { f: "v" }],
      slice: ["xrange"],
      length: ["xlen"],
      read: [
        "xread",
        async (stream) => {
          await root.stream(stream.key).add({ f: "v" });
          await first(stream.read({ after: "0" }));
        },
      ],
    },
  ],
  StreamGroup: [
    (client) => client.stream("app:jobs").group("g", "c"),
    {
      asyncIterator: [
        "xgroup|create xreadgroup xack",
        async (group) => {
          await root.stream("app:jobs").add({ f: "v" });
          await (await first(group)).acknowledge();
        },
      ],
      run: [
        "xgroup|create xreadgroup xack",
        async (group) => {
          await root.stream("app:jobs").add({ f: "v" });
          const stop = new AbortController();
          await group.run(() => stop.abort(), { signal: stop.signal });
        },
      ],
      counts: ["xpending"],
    },
  ],
  EventualKeyspace: [
    (client) => client.eventual("app"),
    {
      ...local("counter set"),
      put: ["set", "k", "1"],
      putMany: ["set", [["k", "1"]]],
      delete: ["del", "k"],
      ...each("get getBytes", ["get", "k"]),
      entries: ["get"],
      watch: [
        "get",
        async (keyspace) => {
          // This watch does not say when it has begun.
          let isWaiting = true;
          const change = first(keyspace.watch()).finally(() => (isWaiting = false));
          const writes = async () => {
            while (isWaiting) await root.eventual("app").put("watched", "1");
          };
          await Promise.all([change, writes()]);
        },
      ],
    },
  ],
  EventualCounter: [
    (client) => client.eventual("app").counter("n"),
    { add: ["incrby"], value: ["get"], delete: ["del"] },
  ],
  EventualSet: [
    (client) => client.eventual("app").set("s"),
    { add: ["sadd", "a"], has: ["smembers", "a"], members: ["smembers"], delete: ["srem", "a"] },
  ],
  Keyspaces: [
    (client) => client.keyspaces,
    { list: ["crema|status"], repair: ["crema|manage"], ...each("create drop", ["crema|manage", "made"]) },
  ],
};

function each(names: string, row) {
  return Object.fromEntries(names.split(" ").map((name) => [name, row]));
}

function local(names: string) {
  return each(names, LOCAL);
}

/** The row `by` of the client ends with this call. */
function covered(names: string, by: string) {
  return each(names, by);
}

function membersOf(instance): string[] {
  const prototype = Object.getPrototypeOf(instance);
  if (prototype === Object.prototype) return [];
  const names = Reflect.ownKeys(prototype).map((key) => String(key).replace(/^Symbol\(.*\.(\w+)\)$/, "$1"));
  return [...names.filter((name) => name !== "constructor"), ...membersOf(prototype)];
}

it.each(Object.entries(CALLS))("every member of %s has a row", async (name, [open, rows]) => {
  const instance = await open(root);
  expect(instance.constructor.name).toBe(name);
  expect(Object.keys(rows).sort()).toEqual(membersOf(instance).sort());
  if (instance !== root) await instance[Symbol.asyncDispose]?.();
});

it.each(
  Object.entries(CALLS).flatMap(([type, [open, rows]]) =>
    Object.entries(rows)
      .filter(([, row]) => Array.isArray(row))
      .map(([member, [commands, ...args]]) => ({ type, member, commands, open, args })),
  ),
)("$type $member needs $commands", async ({ member, commands, open, args }) => {
  const call = async (client) => {
    const instance = open(client);
    if (typeof args[0] === "function") return args[0](instance);
    const result = await instance[member === "asyncIterator" ? Symbol.asyncIterator : member](...args);
    return result?.[Symbol.asyncIterator] === undefined ? result : first(result);
  };
  const keys =
    commands === "flushdb" ? "~*" : "~app* ~lock:app:* ~rate:app:* ~tag:app:* ~tag-mark:app:* &news";
  const refusal = await call(await clientWith("", "~* &*")).then(
    () => null,
    (error) => error,
  );
  expect(refusal).toMatchObject({ code: "CREMA_NOT_ALLOWED" });
  expect(commands.split(" ").some((command) => refusal.message.includes(`+${command} `))).toBe(true);
  await call(await clientWith(commands, keys));
});
