/** Ranges and the listings that are built on them, on a client of a cluster in virtual time. */
import { Readable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { IndexedRange } from "../../../src/requests/contracts/indexed-range.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

async function open(options = {}) {
  const cluster = new VirtualCluster(29);
  await cluster.startDurable(1, [], { shards: 4, ...options });
  await cluster.until(() => cluster.ready, 10_000);
  const { node } = cluster.members[0];
  const crema = new SharedCache(await connected(cluster, 8));
  const indexBytes = () =>
    node.router.shardMap.ids.reduce((sum, id) => sum + node.shards.machine(id).cache.order.bytes, 0);
  /** The virtual clock waits for short chains of promises only, and a loop over thousands of keys is a long one. */
  const settle = async (work) => {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    for (; !isDone; await setImmediate()) await cluster.until(() => isDone, 20);
    return await work;
  };
  return { cluster, crema, node, indexBytes, settle };
}

const numbered = (count, value = "v") =>
  Array.from({ length: count }, (_, at) => [String(at).padStart(5, "0"), value]);
const keysOf = ({ entries }) => entries.map(({ key }) => key);

describe.each([
  ["with indexes", false],
  ["without memory for indexes", true],
])("%s", async (_, walks) => {
  const { cluster, crema, node, settle } = await open();
  beforeEach(() => {
    for (const method of walks ? ["next", "count"] : []) {
      const spy = vi.spyOn(IndexedRange.prototype, method).mockResolvedValue(null);
      onTestFinished(() => spy.mockRestore());
    }
  });

  test("pages come in byte order in both directions, with values and versions", async () => {
    // In UTF-16 the last two would be the other way round.
    const keys = ["p:", "p:*", "p:1", "p:10", "p:2", "p:é", "p:\uff5e", "p:😀"];
    const written = await settle(
      Promise.all([...keys, "p", "p;", "o"].map((key) => crema.put(key, `=${key}`))),
    );
    expect((await settle(crema.range({ prefix: "p:" }))).entries).toEqual(
      keys.map((key, at) => ({ key, value: `=${key}`, version: written[at].version })),
    );
    const page = async (options) => keysOf(await settle(crema.range({ prefix: "p:", ...options })));
    expect(await page({ after: "p:1", limit: 2 })).toEqual(["p:10", "p:2"]);
    expect(await page({ after: "p:11", limit: 2, reverse: true })).toEqual(["p:10", "p:1"]);
    expect(await page({ after: "a", limit: 1 })).toEqual(["p:"]);
    expect(await page({ after: "z", limit: 1, reverse: true })).toEqual(["p:😀"]);
    for (const empty of [{ after: "z" }, { after: "a", reverse: true }, { limit: 0 }])
      expect(await page(empty)).toEqual([]);
    expect(await settle(Promise.all(["p:", "p:*", "q"].map((prefix) => crema.count(prefix))))).toEqual([
      8, 1, 0,
    ]);
  });

  test("long values and collections are listed, and expired keys and other databases are not", async () => {
    const long = "x".repeat(100_000);
    await settle(
      Promise.all([
        crema.put("k:long", long),
        crema.hash("k:hash").set("f", 1),
        crema.put("k:gone", "", { ttlMs: 5 }),
      ]),
    );
    const other = nameIn(3, "k:other");
    await settle(
      promisedReply((sink) =>
        node.router.write(node.router.shardOf(other), { type: "increment", key: other, by: 1 }, 1_000, sink),
      ),
    );
    await cluster.run(5);
    const { entries } = await settle(crema.range({ prefix: "k:" }));
    expect(entries.map(({ key, value }) => [key, value])).toEqual([
      ["k:hash", null],
      ["k:long", long],
    ]);
    expect(await settle(crema.count("k:"))).toBe(2);
    expect(await settle(crema.count())).toBe(await settle(crema.entryCount()));
  });

  test("a namespace lists, maps and clears more keys than one page holds, also if one shard has them all", async () => {
    for (const name of walks ? ["spread"] : ["spread", "{together}"]) {
      const space = crema.namespace(name);
      const entries = numbered(5_000, { n: 1 });
      await settle(space.setMany(entries));
      expect((await settle(Readable.from(space.keys()).toArray())).join()).toBe(
        entries.map(([key]) => key).join(),
      );
      expect((await settle(space.range({ prefix: "001", after: "00150", limit: 1 }))).entries).toMatchObject([
        { key: "00151", value: { n: 1 } },
      ]);
      const map = await settle(space.liveMap("04"));
      expect(map.size).toBe(1_000);
      map.close();
      expect([await settle(space.clear("01")), await settle(space.count())]).toEqual([1_000, 4_000]);
    }
  });
});

test("a listing ends although its reader appends keys faster than it reads", async () => {
  const { crema, settle } = await open();
  const space = crema.namespace("log");
  await settle(space.setMany(numbered(5_000)));
  const copy = async () => {
    let count = 0;
    for await (const _ of space.keys())
      if (++count % 1_000 === 0)
        await space.setMany(numbered(1_100).map(([key]) => [`z${count + 1e6}${key}`, 1]));
      else if (count > 20_000) break;
    return count;
  };
  expect(await settle(copy())).toBeLessThan(20_000);
});

describe("the memory of the index", () => {
  test("is taken by the first listing, and counts towards the limit", async () => {
    const { cluster, crema, node, indexBytes, settle } = await open({ maxMemoryBytes: 64 * 1024 * 1024 });
    await settle(crema.namespace("n").setMany(numbered(2_000)));
    const before = node.capacity.held.bytes;
    expect(indexBytes()).toBe(0);
    await settle(crema.count("n:"));
    await cluster.run(1_000);
    expect(node.capacity.held.bytes - before).toBe(indexBytes());
    expect(indexBytes()).toBeGreaterThan(10_000);
  });

  test.each(["none", "lru"])(
    "does not take a full node with the policy %s beyond its limit",
    async (evictionPolicy) => {
      const maxMemoryBytes = 1024 * 1024;
      const { cluster, crema, node, indexBytes, settle } = await open({ maxMemoryBytes, evictionPolicy });
      await settle(
        crema
          .namespace("n")
          .setMany(numbered(12_000, "v".repeat(50)))
          .catch(() => {}),
      );
      await settle(crema.count("n:"));
      await cluster.run(2_000);
      expect(await settle(crema.count("n:"))).toBe(await settle(crema.entryCount()));
      expect(indexBytes() > 0).toBe(evictionPolicy === "lru");
      expect(node.capacity.held.bytes).toBeLessThanOrEqual(maxMemoryBytes);
    },
  );

  test("is freed an hour after the last listing", () => {
    const machine = new CacheMachine();
    const list = () =>
      machine.query(
        {
          type: "key-range",
          content: "count",
          database: 0,
          prefix: "",
          after: null,
          reverse: false,
          limit: 0,
          effort: 9,
        },
        null,
      );
    const hasIndexAt = (minutes) => machine.apply(minutes, minutes * 60_000, []) && machine.order.bytes > 0;
    list();
    expect([100, 150].map(hasIndexAt)).toEqual([true, true]);
    list();
    expect([151, 200, 212].map(hasIndexAt)).toEqual([true, true, false]);
  });
});

test("a range ends in front of `before`, in its direction", async () => {
  const { crema, settle } = await open();
  const jobs = crema.namespace("job");
  await settle(jobs.setMany(numbered(30)));
  expect(keysOf(await settle(jobs.range({ after: "00002", before: "00005" })))).toEqual(["00003", "00004"]);
  expect(keysOf(await settle(jobs.range({ before: "00027x", reverse: true })))).toEqual(["00029", "00028"]);
  expect(keysOf(await settle(jobs.range({ after: "00005", before: "00002" })))).toEqual([]);
  await expect(jobs.range({ before: 5 })).rejects.toThrow(TypeError);
});

test("a value that cannot be decoded is reported with its key, and its page is still full", async () => {
  const { crema, settle } = await open();
  const jobs = crema.namespace("job", { codec: "json" });
  await settle(jobs.setMany(numbered(5)));
  const { version } = await settle(crema.put("job:00001", "{oops"));
  const onError = vi.fn();
  expect(keysOf(await settle(jobs.range({ limit: 3, onError })))).toEqual(["00000", "00002", "00003"]);
  expect(onError.mock.calls).toMatchObject([[{ code: "CREMA_WRONG_TYPE" }, { key: "00001", version }]]);
});
