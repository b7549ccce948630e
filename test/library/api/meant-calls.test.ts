/** Calls that could change other data than their caller means, on a client of a cluster in virtual time. */
import { deserialize, serialize } from "node:v8";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { CremaRateLimitStore } from "../../../src/library/adapters/express-rate-limit.ts";
import { KeyvCrema } from "../../../src/library/adapters/keyv.ts";
import { NextTags } from "../../../src/library/adapters/next-tags.ts";
import { SessionRecords } from "../../../src/library/adapters/session-records.ts";
import { cremaDriver } from "../../../src/library/adapters/unstorage.ts";
import { LocalStore } from "../../../src/library/local/index.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const CUSTOM = { encode: serialize, decode: deserialize };

async function open() {
  const cluster = new VirtualCluster(23);
  await cluster.startDurable(1, [], { shards: 2 });
  await cluster.until(() => cluster.ready, 10_000);
  const [crema, other] = [await connected(cluster, 8), cluster.members[0].node].map(
    (each) => new SharedCache(each),
  );
  return { crema, other, node: cluster.members[0].node, settle: (work) => cluster.settle(work, 60_000) };
}

const { crema, other, node, settle } = await open();

describe("an application's key under a prefix of the library", () => {
  const text =
    (value, ttlMs = 0) =>
    (key) =>
      crema.put(key, value, { ttlMs });
  const scored = (key) => crema.sortedSet(key).add("article", 1_700_000_000);
  const tagged = (tag) => () => crema.getOrSet(`page:${tag}`, () => 1, { tags: [tag] });
  const limit = (name) => () => crema.rateLimit(name, { limit: 5, perMs: 1_000 }).take();
  const sessions = () => new SessionRecords(crema, {});

  test.each([
    ["tag:a", scored, tagged("a")],
    ["tag:b", scored, () => crema.invalidateTag("b")],
    ["tag:c", text("1"), tagged("c")],
    ["tag:d", text("1"), () => crema.invalidateTag("d")],
    ["tag:e", scored, () => crema.getOrSet("page:e", ({ addTags }) => addTags(["e"]) ?? 1)],
    ["tag-mark:f", text("1", 60_000), () => crema.invalidateTag("f")],
    ["tag-mark:g", scored, () => crema.invalidateTag("g")],
    [
      "crema:load:{h}",
      text("1"),
      () =>
        crema
          .put("h", "")
          .then(() => crema.delete("h"))
          .then(() => crema.getOrSet("h", () => 1)),
    ],
    ["rate:eur", text("1.08", 60_000), limit("eur")],
    ["rate:usd", text("1 2"), limit("usd")],
    ["session:a", text("1"), () => sessions().write("a", {})],
    ["session:b", text("1"), () => sessions().touch("b", {})],
    ["session:c", scored, () => sessions().remove("c")],
    ["session:0", text("1"), () => sessions().clear()],
    ["rate-limit:a", text("high"), () => new CremaRateLimitStore(crema).resetAll()],
    ["keyv:a", scored, () => new KeyvCrema(crema).clear()],
    ["storage:a", scored, () => cremaDriver(crema).clear()],
    ["next:tags", scored, () => new NextTags(crema, "next").revalidate(["a"], undefined)],
  ])("%s is left as it is, and named in the error", async (key, store, call) => {
    await settle(crema.clear());
    await settle(Promise.all([store(key), crema.put("article", "the only copy")]));
    const versionOf = () => settle(node.cache.collections.versionOf(key, {}));
    const before = await versionOf();
    await expect(settle(call())).rejects.toMatchObject({
      code: "CREMA_WRONG_TYPE",
      message: expect.stringContaining(`'${key}'`),
    });
    expect([await versionOf(), await settle(crema.contains("article"))]).toEqual([before, true]);
  });

  test("loses only the tagged members that release 0.8.0 has added to it", async () => {
    await settle(crema.getOrSet("page", () => 1, { tags: ["news"] }));
    await settle(Promise.all([scored("tag:news"), crema.put("article", "the only copy")]));
    await expect(settle(crema.invalidateTag("news"))).rejects.toThrow("'tag:news'");
    expect(await settle(Promise.all([crema.contains("page"), crema.contains("article")]))).toEqual([
      false,
      true,
    ]);
    expect(await settle(crema.sortedSet("tag:news").slice())).toMatchObject([{ value: "article" }]);
  });

  test("a tag cannot name the index of a shard", async () => {
    await expect(crema.invalidateTag("crema:index:{0}")).rejects.toThrow(TypeError);
  });
});

test("a prefix limits the keys that a namespace lists and clears", async () => {
  const tenant = crema.namespace("tenant");
  await settle(
    tenant.setMany([
      ["drafts:1", 1],
      ["invoices:1", 2],
    ]),
  );
  expect((await settle(tenant.keys("inv").next())).value).toBe("invoices:1");
  expect(await settle(tenant.clear("drafts:"))).toBe(1);
  expect(await settle(tenant.getMany(["drafts:1", "invoices:1"]))).toEqual([null, 2]);
});

describe.each([
  ["packed", {}],
  ["json", { codec: "json" }],
  ["custom", { codec: CUSTOM }],
])("a counter of the codec %s", (name, options) => {
  test("is a number, and loses no concurrent increment", async () => {
    const views = [crema, other].flatMap((each) => [each.namespace(name, options), each.hash(name, options)]);
    await settle(Promise.all(views.flatMap((view) => [100, 100, -50].map((by) => view.increment("n", by)))));
    expect(await settle(views[0].update("n", (count) => count + 1))).toBe(301);
    expect(await settle(views[1].get("n"))).toBe(300);
  });

  test("keeps its expiry, and is no other value", async () => {
    const [space, hash] = [crema.namespace(name, { ...options, ttlMs: 60_000 }), crema.hash(name, options)];
    await settle(Promise.all([space.increment("new"), hash.set("set", 3, { ttlMs: 60_000 })]));
    await settle(Promise.all([space.put("half", 0.5), hash.set("half", 0.5)]));
    expect(
      await settle(Promise.all([space.increment("new", 1, { ttlMs: 1 }), hash.increment("set")])),
    ).toEqual([2, 4]);
    expect(
      Math.min((await settle(space.getVersioned("new"))).ttlMs, await settle(hash.ttl("set"))),
    ).toBeGreaterThan(50_000);
    for (const view of [space, hash])
      await expect(settle(view.increment("half"))).rejects.toMatchObject({ code: "CREMA_WRONG_TYPE" });
  });

  test("is a number in the embedded store", () => {
    using store = new LocalStore();
    for (const view of [store.typed(options), store.hash("hash", options)]) {
      view.set("set", 3);
      expect([view.increment("new", 2), view.increment("set"), view.get("new"), view.get("set")]).toEqual([
        2, 4, 2, 4,
      ]);
    }
  });
});

test("a counter keeps the form that it has, for untyped increments too", async () => {
  const space = crema.namespace("form");
  await settle(
    Promise.all([crema.increment("form:text", 5), space.put("number", 5), space.put("bigint", 5n)]),
  );
  const keys = ["text", "number", "bigint"];
  await settle(Promise.all(keys.flatMap((key) => [space.increment(key), crema.increment(space.keyOf(key))])));
  expect(await settle(space.getMany(keys))).toEqual(["7", 7, 7n]);
});

test("a schema checks the sum", async () => {
  const stock = crema.namespace("stock", { schema: z.number().min(0) });
  expect(await settle(stock.increment("tea", 2))).toBe(2);
  await expect(settle(stock.increment("tea", -3))).rejects.toThrow(TypeError);
  expect(await settle(stock.get("tea"))).toBe(2);
});

test("update refuses a value that is no text, and keeps a byte order mark", async () => {
  await settle(Promise.all([crema.put("bytes", Uint8Array.of(0xff)), crema.put("marked", "\ufeffa")]));
  await expect(settle(crema.update("bytes", (text) => text))).rejects.toThrow("'bytes' is not UTF-8");
  expect(await settle(crema.getBytes("bytes"))).toEqual(Uint8Array.of(0xff));
  expect(await settle(crema.update("marked", (text) => text))).toBe("\ufeffa");
});

test.each([
  [new Map([[1, 2]])],
  [new Set([1])],
  [Uint8Array.of(1)],
  [/a/],
  [new Error("lost")],
  [Number.NaN],
  [new WeakMap()],
])("JSON refuses %s at any depth", async (value) => {
  await expect(crema.namespace("json", { codec: "json" }).put(1, { list: [value] })).rejects.toThrow(
    "cannot be encoded as JSON",
  );
});
