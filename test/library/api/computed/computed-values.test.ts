/** `getOrSet` against invalidations, eviction and outages, in virtual time. */
import { beforeAll, describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { guardedKeyOf, guardKeyOf } from "../../../../src/foundation/base/computed-keys.ts";
import { loadLruCache } from "../../../../src/library/api/near/near-cache.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { connected } from "../../../support/virtual-client.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { SharedCache } from "../shared-cache.ts";

const HOUR = 3_600_000;

async function open(options = {}) {
  const cluster = new VirtualCluster(38);
  const ports = { store: new VolatileLogStore() };
  const member = cluster.start(1, [], { shards: 4, ...options }, ports);
  await cluster.until(() => cluster.ready, 10_000);
  const node = new SharedCache(member.node);
  const client = new SharedCache(await connected(cluster, 8));
  const settle = <T>(work: Promise<T>) => cluster.settle(work, 120_000);
  /** Begins a call whose loader returns `value` once `finish` is called. */
  const slowly = async (ask, value: unknown, during = (_context) => {}) => {
    let finish: (() => void) | undefined;
    const result = ask(async (context) => {
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
      during(context);
      return value;
    });
    expect(await cluster.until(() => finish !== undefined, 10_000)).toBe(true);
    return { result, finish: () => (finish?.() ?? settle(result)) as Promise<unknown> };
  };
  const fill = async (count: number, round = "") => {
    for (let at = 0; at < count; at++) await settle(node.put(`page:${round}:${at}`, "x"));
  };
  return { cluster, member, node, client, settle, slowly, fill };
}
type World = Awaited<ReturnType<typeof open>>;

test.each(["a", "{a}", "a{b}c", "a{", "}", "q:{}", ":a"])("the guard of %s names its key", (key) => {
  expect(guardedKeyOf(guardKeyOf(key))).toBe(key);
  expect(guardedKeyOf(key)).toBeNull();
});

describe("a computed value", () => {
  let world: World;
  beforeAll(async () => {
    world = await open();
  });
  const invalidations = {
    delete: (key) => world.node.delete(`rows:${key}`),
    "a transaction": (key) => world.node.transaction([{ type: "delete", key: `rows:${key}` }]),
    "a put that expires": async (key) => {
      await world.node.put(`rows:${key}`, "brief", { ttlMs: 1 });
      await new Promise<void>((resolve) => world.cluster.clock.setTimer(300, resolve));
    },
    clear: () => world.node.clear(),
    "clear of the namespace": () => world.node.namespace("rows").clear(),
    invalidateTag: () => world.node.invalidateTag("rows"),
  };
  const options = { ttlMs: HOUR, nullTtlMs: HOUR, tags: ["rows"] };
  const ask = (key: string) => (load) => world.client.namespace("rows").getOrSet(key, load, options);

  describe.each(Object.entries(invalidations))("%s", (name, invalidate) => {
    test.each([
      ["", "old"],
      ["{}", "old"],
      ["{tag}", null],
    ])("wins over a load in flight (key with '%s', result %s)", async (suffix, old) => {
      const key = `${name}${suffix}`;
      const slow = await world.slowly(ask(key), old);
      await world.settle(invalidate(key));
      expect(
        await world.cluster.settle(
          ask(key)(() => "new"),
          500,
        ),
      ).toBe("new");
      expect(await slow.finish()).toBe(old);
      expect(await world.settle(ask(key)(() => "again"))).toBe("new");
    });

    test.each(["", "{}"])("forgets a remembered miss (key with '%s')", async (suffix) => {
      const key = `missing ${name}${suffix}`;
      await world.settle(ask(key)(() => null));
      expect(await world.settle(ask(key)(() => "unasked"))).toBeNull();
      expect(await world.settle(world.node.contains(`rows:${key}`))).toBe(false);
      await world.settle(invalidate(key));
      expect(await world.settle(ask(key)(() => "created"))).toBe("created");
    });
  });

  test("a refresh that finds nothing ends the stale value", async () => {
    const stale = (load) => world.settle(world.client.getOrSet("gone", load, { ttlMs: 100, staleMs: HOUR }));
    await stale(() => "old");
    await world.cluster.run(200);
    expect(await stale(() => null)).toBe("old");
    await world.cluster.run(100);
    expect(await stale(() => null)).toBeNull();
  });

  test("the loader chooses the time-to-live and tags", async () => {
    const { client, node, settle } = world;
    const load = (ttlMs) => (context) => {
      context.setTtl(ttlMs);
      context.addTags(["chosen"]);
      return "token";
    };
    await settle(client.getOrSet("token", load(5_000), { ttlMs: HOUR }));
    expect((await settle(node.getVersioned("token")))?.ttlMs).toBeLessThanOrEqual(5_000);
    expect(await settle(node.invalidateTag("chosen"))).toBe(1);
    await world.cluster.run(50);
    expect(await settle(client.getOrSet("token", load(0)))).toBe("token");
    expect(await settle(node.contains("token"))).toBe(false);
    await expect(settle(client.getOrSet("token", load(-1)))).rejects.toThrow(RangeError);
    await settle(client.getOrSet("token", load(5_000)));
    expect(await settle(node.contains("token"))).toBe(true);
  });

  test("a tag that the loader adds counts from the start of the load, also for a caller that joins it", async () => {
    const late = (load) => world.client.getOrSet("late", load);
    const slow = await world.slowly(late, "old", ({ addTags }) => addTags(["late"]));
    await world.settle(world.node.invalidateTag("late"));
    const joined = late(() => "new");
    await world.cluster.run(100);
    expect([await slow.finish(), await world.settle(joined)]).toEqual(["old", "new"]);
  });

  test("a tag that the loader adds counts in the first millisecond of the load, which a shard's clock does not resolve", async () => {
    const { cluster, node, settle } = await open();
    const pass = (delayMs: number) =>
      new Promise<void>((resolve) => cluster.clock.setTimer(delayMs, resolve));
    for (let tenths = 0; tenths < 10; tenths++) {
      const key = `quick:${tenths}`;
      const load = async ({ addTags }) => {
        await node.invalidateTag(key);
        await pass(0.5);
        addTags([key]);
        return "old";
      };
      await settle(pass(tenths / 10).then(() => node.getOrSet(key, load)));
      expect(await settle(node.contains(key)), key).toBe(false);
    }
  });

  test("tag records end with their values, however these end", async () => {
    const { cluster, client, node, settle } = await open();
    await settle(client.getOrSet("expires", () => 1, { ttlMs: 300, tags: ["a"] }));
    await settle(client.getOrSet("deleted", () => 1, { tags: ["b"] }));
    await settle(client.getOrSet("invalidated", () => 1, { tags: ["c", "d"] }));
    await settle(client.getOrSet("prolonged", () => 1, { ttlMs: 300, tags: ["e"] }));
    await settle(
      client.getOrSet("failed", () => Promise.reject(new Error()), { tags: ["f"] }).catch(() => {}),
    );
    await settle(node.sortedSet("tag:mine").add("no such key", 1));
    await settle(
      Promise.all([node.delete("deleted"), node.invalidateTag("c"), node.expire("prolonged", HOUR)]),
    );
    await cluster.run(2_000);
    const left = await settle(keysOf(node, "tag"));
    expect(left.sort()).toEqual(["crema:index:{4}", "e", "mine"]);
    expect(await settle(node.invalidateTag("e"))).toBe(1);
  });
});

async function keysOf(cache: SharedCache, namespace: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const key of cache.namespace(namespace).keys()) keys.push(key);
  return keys;
}

test("a command that works on a guard and on its key leaves the shard consistent", async () => {
  const { member, node, settle } = await open();
  await settle(node.getOrSet("k", () => null, { nullTtlMs: HOUR }));
  const { router } = member.node;
  const rename = { type: "rename", from: "crema:load:{k}", to: "k", onlyIfAbsent: false } as const;
  await settle(promisedReply((sink) => router.write(router.shardOf("k"), rename, 1_000, sink)));
  expect(await settle(node.stats())).toMatchObject({ keys: 1, bytes: "kmissing".length });
});

describe("eviction", () => {
  test("never costs the invalidation of a popular value", async () => {
    const { client, node, settle, fill } = await open({ maxEntries: 60 });
    const ask = (row: string) => settle(client.getOrSet("popular", () => row, { tags: ["popular"] }));
    for (let round = 0; round < 40; round++) {
      await ask("old");
      await fill(5, String(round));
    }
    await settle(node.invalidateTag("popular"));
    expect(await ask("new")).toBe("new");
  });

  test("of a mark does not hide the invalidation from a loader that adds the tag", async () => {
    const { client, node, settle, slowly, fill } = await open({ maxEntries: 40 });
    const slow = await slowly(
      (load) => client.getOrSet("k", load),
      "old",
      ({ addTags }) => addTags(["t"]),
    );
    await settle(node.invalidateTag("t"));
    await fill(200);
    expect(await settle(node.contains("tag-mark:t"))).toBe(false);
    await slow.finish();
    expect(await settle(node.contains("k"))).toBe(false);
  });

  test.each([{ maxEntries: 40 }, { idleTtlMs: 1_000 }])(
    "with %o spares rate limits and loads in flight",
    async (limits) => {
      const { cluster, client, node, settle, slowly, fill } = await open(limits);
      const limit = client.rateLimit("login", { limit: 1, perMs: HOUR });
      await settle(limit.take());
      const slow = await slowly((load) => client.getOrSet("slow", load, { tags: ["t"] }), "first");
      await fill(200);
      await cluster.run(6_000);
      const waiting = node.getOrSet("slow", () => "second");
      await cluster.run(100);
      await slow.finish();
      expect(await settle(waiting)).toBe("first");
      expect((await settle(limit.take())).allowed).toBe(false);
    },
  );

  test("takes rate limits when little else is left", async () => {
    const { cluster, node, settle } = await open({ maxEntries: 40 });
    for (let at = 0; at < 200; at++)
      await settle(node.rateLimit(`ip-${at}`, { limit: 1, perMs: HOUR }).take());
    await cluster.run(1_000);
    expect(await settle(node.entryCount())).toBeLessThanOrEqual(40);
  });

  test("keeps the limit, and values, while one tag record is larger than a shard's share", async () => {
    const { cluster, node, settle } = await open({ maxMemoryBytes: 1024 * 1024, shards: 16 });
    for (let round = 0; round < 20; round++) {
      const keys = Array.from({ length: 20 }, (_, at) => `${"k".repeat(3_000)}:${round}:${at}`);
      await settle(node.getOrSetMany(keys, (some) => some.map(() => 1), { tags: ["all"] }));
      await cluster.run(300);
    }
    await cluster.run(3_000);
    const { accountedBytes, keys } = await settle(node.stats());
    expect(accountedBytes).toBeLessThanOrEqual(1024 * 1024);
    expect(keys).toBeGreaterThan(80);
    const records = await settle(keysOf(node, "tag"));
    expect(records.filter((key) => !key.startsWith("crema:index:"))).toEqual(["all"]);
    expect(await settle(node.invalidateTag("all"))).toBe(keys - records.length);
  });

  test("for idleness takes a tagged value and then its record, and spares the record of one in use", async () => {
    const { cluster, client, node, settle } = await open({ idleTtlMs: 1_000 });
    for (const key of ["used", "unused"]) await settle(client.getOrSet(key, () => 1, { tags: [key] }));
    for (let round = 0; round < 10; round++) await Promise.all([cluster.run(500), node.get("used")]);
    expect(await settle(keysOf(node, "tag"))).toEqual(["crema:index:{2}", "used"]);
    expect(await settle(node.invalidateTag("used"))).toBe(1);
  });

  test("by the default time-to-live concerns only the value", async () => {
    const { cluster, node, settle } = await open({ defaultTtlMs: 500 });
    await settle(node.getOrSet("short", () => 1));
    await settle(node.getOrSet("long", () => 1, { ttlMs: HOUR, tags: ["t"] }));
    await settle(node.getOrSet("none", () => null, { nullTtlMs: HOUR }));
    await cluster.run(2_000);
    expect(await settle(node.contains("short"))).toBe(false);
    expect(await settle(node.getOrSet("none", () => 1, { nullTtlMs: HOUR }))).toBeNull();
    expect(await settle(node.invalidateTag("t"))).toBe(1);
  });
});

describe("callers", () => {
  let world: World;
  beforeAll(async () => {
    world = await open();
  });

  test("that time out leave the load to the others", async () => {
    const { client, settle, slowly } = world;
    const slow = await slowly((load) => client.getOrSet("shared", load, { timeoutMs: 300 }), "loaded");
    const patient = client.getOrSet("shared", () => "own");
    await expect(settle(slow.result)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
    await slow.finish().catch(() => {});
    expect(await settle(patient)).toBe("loaded");
  });

  test("are not failed by a loader that obeys the signal of another caller, nor by an abandoned load", async () => {
    const { cluster, client, settle } = world;
    const stop = new AbortController();
    const obeying = () => new Promise((_, reject) => stop.signal.addEventListener("abort", reject));
    const first = ["joined", "alone"].map((key) => client.getOrSet(key, obeying, { signal: stop.signal }));
    await cluster.run(100);
    const joined = client.getOrSet("joined", () => "own");
    await cluster.run(100);
    stop.abort();
    const next = client.getOrSet("alone", () => "own");
    await Promise.all(first.map((call) => expect(call).rejects.toMatchObject({ code: "CREMA_ABORTED" })));
    expect(await cluster.settle(Promise.all([joined, next]), 500)).toEqual(["own", "own"]);
    expect(await settle(client.get("alone"))).toBe("own");
  });

  test("that are inside the loader of their key fail at once", async () => {
    const { cluster, client } = world;
    const inner = () => client.getOrSetMany(["other", "outer"], (keys) => keys);
    const outer = client.getOrSet("outer", () => client.getOrSet("middle", inner));
    await expect(cluster.settle(outer, 500)).rejects.toThrow("'outer' was called inside the loader");
    expect(
      await cluster.settle(
        client.getOrSet("outer", () => client.getOrSet("middle", () => 1)),
        500,
      ),
    ).toBe(1);
  });

  test("of getOrSetMany, and of a fallback, get copies", async () => {
    const { cluster, member, client, settle } = await open();
    const row = { label: Buffer.from("tea") };
    const ask = async (keys) => {
      const calls = [1, 2].map(() =>
        client.getOrSetMany(keys, (some) => some.map(() => row), { loadIfUnreachable: true }),
      );
      const rows = (await settle(Promise.all(calls))).flat();
      expect([...new Set(rows)]).toStrictEqual(Array(4).fill({ label: new Uint8Array(row.label) }));
    };
    await ask(["a", "b"]);
    cluster.kill(member, "power-lost");
    await ask(["c", "d"]);
  });

  test("each load for themselves what is neither to be stored nor can be encoded", async () => {
    const load = ({ setTtl }) => setTtl(0) ?? /pattern/;
    const values = await world.settle(Promise.all([1, 2].map(() => world.client.getOrSet("opaque", load))));
    expect([...new Set(values)]).toEqual([/pattern/, /pattern/]);
  });

  test("may spread the context of a loader", async () => {
    const { client, settle } = world;
    const contexts = [];
    const load = (context) => contexts.push({ ...context });
    await settle(client.getOrSet("spread", load));
    await settle(client.getOrSetMany(["spread-many"], (_, context) => [load(context)]));
    const common = {
      signal: expect.any(AbortSignal),
      setTtl: expect.any(Function),
      addTags: expect.any(Function),
    };
    expect(contexts).toStrictEqual([
      { ...common, stale: undefined },
      { ...common, staleOf: expect.any(Function) },
    ]);
  });

  test("of a near cache cannot change an object inside a Map", async () => {
    await loadLruCache();
    const near = world.client.namespace("maps", { near: {} });
    await world.settle(near.put("1", new Map([["eur", { cents: 1 }]])));
    expect(Object.isFrozen((await world.settle(near.get("1"))).get("eur"))).toBe(true);
  });

  test("of getOrSetMany load once what is neither stored nor being loaded", async () => {
    const { client, node, settle, slowly } = world;
    const users = client.namespace("users");
    await settle(users.put("stored", "S"));
    const elsewhere = await slowly((load) => node.namespace("users").getOrSet("busy", load), "B");
    const batches: string[][] = [];
    const load = (keys, { addTags }) => {
      batches.push(keys.toSorted());
      addTags("a", ["first"]);
      return new Map([
        ["a", "A"],
        ["b", "b"],
      ]);
    };
    const many = users.getOrSetMany(["b", "stored", "busy", "a", "none", "b"], load, { nullTtlMs: HOUR });
    await world.cluster.run(200);
    await elsewhere.finish();
    expect(await settle(many)).toEqual(["b", "S", "B", "A", null, "b"]);
    await settle(node.invalidateTag("first"));
    await settle(users.getOrSetMany(["a", "b", "none"], load, { nullTtlMs: HOUR }));
    expect(batches).toEqual([["a", "b", "none"], ["a"]]);
    expect(await users.getOrSetMany([], load)).toEqual([]);
    await expect(settle(users.getOrSetMany(["x", "y"], () => [1]))).rejects.toThrow("array of 2 values");
  });

  test("of getOrSetMany get one load for more keys than are requested at a time", async () => {
    const keys = Array.from({ length: 1_100 }, (_, at) => `many:${at}`);
    let loads = 0;
    const values = await world.settle(world.client.getOrSetMany(keys, (some) => (++loads ? some : [])));
    expect([values, loads]).toEqual([keys, 1]);
  });

  test.each([
    { timeoutMs: 0 },
    { consistency: "strong" },
    { unreachableAfterMs: 5 },
    { loadIfUnreachable: 1 },
  ])("are refused %o", (options) =>
    expect(world.client.getOrSet("x", () => 1, options)).rejects.toThrow(Object.keys(options)[0]),
  );
});

test("without a cluster a call ends in time, or runs its loader once for concurrent callers", async () => {
  const { cluster, member, client, slowly } = await open();
  const errors: unknown[] = [];
  const options = { loadIfUnreachable: true, timeoutMs: 2_000, onUnreachable: (error) => errors.push(error) };
  const slow = await slowly((load) => client.getOrSet("under way", load, options), "loaded");
  cluster.kill(member, "power-lost");
  expect(await slow.finish()).toBe("loaded");
  const timed = client.getOrSet("k", () => 1, { timeoutMs: 300 });
  await expect(cluster.settle(timed, 301)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
  let loads = 0;
  const load = () => new Promise((resolve) => cluster.clock.setTimer(200, () => resolve(++loads)));
  const together = Promise.all([1, 2, 3].map(() => client.getOrSet("k", load, options)));
  expect(await cluster.settle(together, 2_000)).toEqual([1, 1, 1]);
  const many = client.getOrSetMany(["a", "b"], (keys) => keys.map(() => keys.length), options);
  expect(await cluster.settle(many, 2_000)).toEqual([2, 2]);
  expect(errors).toHaveLength(6);
});
