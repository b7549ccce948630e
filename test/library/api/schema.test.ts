/** Namespaces with a schema, and their version guards, on a client of a cluster in virtual time. */
import { beforeAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { loadLruCache } from "../../../src/library/api/near/near-cache.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const cluster = new VirtualCluster(22);
const settle = (work) => cluster.settle(work, 60_000);
const WRONG = { code: "CREMA_WRONG_TYPE", message: expect.stringContaining("does not match the schema") };
let crema: SharedCache;

beforeAll(async () => {
  // Loading takes real time, which virtual time would not wait for.
  await loadLruCache();
  cluster.start(1, [], { shards: 4 });
  await cluster.until(() => cluster.ready, 10_000);
  crema = new SharedCache(await connected(cluster, 8));
});

describe("a stored value that fails the schema", () => {
  const schema = z.boolean();
  beforeAll(() => settle(crema.put("flags:beta", "false")));

  test.each([
    ["get", (flags) => flags.get("beta")],
    ["getMany", (flags) => flags.getMany(["beta"])],
    ["consistentGet", (flags) => flags.consistentGet("beta")],
    ["getVersioned", (flags) => flags.getVersioned("beta")],
    ["update", (flags) => flags.update("beta", () => true)],
    ["a transaction", (flags) => crema.transaction([flags.operations.get("beta")])],
  ])("is an error of %s, also if another namespace has it in a near cache", async (_, read) => {
    const unchecked = crema.namespace("flags", { near: {} });
    for (const _ of [1, 2]) expect(await settle(unchecked.get("beta"))).toBe("false");
    await expect(settle(read(crema.namespace("flags", { schema })))).rejects.toMatchObject(WRONG);
    await expect(settle(read(crema.namespace("flags", { schema, near: {} })))).rejects.toMatchObject(WRONG);
  });

  test("is left out of a live map, and is no value of a watch", async () => {
    const flags = crema.namespace("flags", { schema });
    await settle(flags.put("new", true));
    const map = await settle(flags.liveMap());
    const errors = [];
    map.on("error", (error) => errors.push(error));
    expect([...map]).toEqual([["new", true]]);
    await using changes = flags.watch();
    await settle(changes.started);
    await settle(crema.put("flags:new", "false"));
    expect((await settle(changes.next())).value).toMatchObject({ type: "update", value: null, error: WRONG });
    await cluster.until(() => errors.some(({ message }) => message.includes("flags:new")), 10_000);
    expect([...map]).toEqual([]);
    map.close();
  });
});

describe("a written value", () => {
  const schema = z.object({ seats: z.number() });
  const bad = { seats: "ten" };
  const withoutStoring = ({ setTtl }) => {
    setTtl(0);
    return bad;
  };

  test.each([
    ["put", (plans) => plans.put(1, bad)],
    ["cas", (plans) => plans.cas(1, 0, bad)],
    [
      "setMany",
      (plans) =>
        plans.setMany([
          [1, { seats: 1 }],
          [2, bad],
        ]),
    ],
    ["getOrSet", (plans) => plans.getOrSet(1, () => bad)],
    ["a load that is not stored", (plans) => plans.getOrSet(1, withoutStoring)],
    ["a transaction", async (plans) => crema.transaction([plans.operations.put(1, bad)])],
  ])("that fails the schema is refused by %s, and nothing is stored", async (_, write) => {
    await expect(settle(write(crema.namespace("plans", { schema })))).rejects.toThrow(/schema: seats: /);
    expect(await settle(crema.contains("plans:1"))).toBe(false);
  });

  test("is refused if its codec would make it unreadable", async () => {
    const dates = crema.namespace("dates", { codec: "json", schema: z.date() });
    await expect(settle(dates.put(1, new Date(0)))).rejects.toThrow(TypeError);
  });

  test("is transformed once, when it is read", async () => {
    const doubled = crema.namespace("doubled", {
      schema: z.number().transform((number) => 2 * number),
      storeParsed: false,
    });
    await settle(doubled.put(1, 1));
    expect(await settle(doubled.get(1))).toBe(2);
    for (const _ of [1, 2]) expect(await settle(doubled.getOrSet(2, () => 2))).toBe(4);
  });
});

test("an asynchronous schema, and an object that is no schema, are refused", async () => {
  const slow = crema.namespace("slow", { schema: z.string().refine(async () => true) });
  await expect(settle(slow.put(1, "text"))).rejects.toThrow("asynchronous");
  expect(() => crema.namespace("slow", { schema: {} })).toThrow("Standard Schema");
});

test("ifVersion guards a transaction by the keys of the namespace", async () => {
  const orders = crema.namespace("orders");
  const { ifVersion, put, get } = orders.operations;
  const create = (value) =>
    settle(crema.transaction([ifVersion(1, 0), put(1, value), put(2, value), get(1)]));
  const [held, { version }, , read] = await create("first");
  expect([held, read]).toEqual([true, "first"]);
  expect(await create("second")).toBeNull();
  expect(
    await settle(crema.transaction([ifVersion(1, version), ifVersion(3, 1), put(2, "third")])),
  ).toBeNull();
  expect(await settle(orders.getMany([1, 2]))).toEqual(["first", "first"]);
  expect(await settle(crema.transaction([ifVersion(1, version)]))).toEqual([true]);
  await expect(settle(crema.transaction([ifVersion(1, undefined)]))).rejects.toThrow(RangeError);
});

describe.each([
  ["plain", {}],
  ["near", { near: {} }],
])("two releases of a program with a %s namespace", (name, options) => {
  const [before, after] = [{ cents: 100 }, { cents: 100, currency: "EUR" }];
  const older = () => crema.namespace(name, { ...options, schema: z.object({ cents: z.number() }) });
  const newer = () =>
    crema.namespace(name, { ...options, schema: z.object({ cents: z.number(), currency: z.string() }) });

  test("load a value in the old form once more, and then share it", async () => {
    await settle(older().getOrSetMany([1, 2], () => [before, before]));
    const load = vi.fn(() => after);
    for (const _ of [1, 2]) {
      expect(await settle(newer().getOrSet(1, load))).toEqual(after);
      expect(await settle(newer().getOrSetMany([1, 2], (ids) => ids.map(load)))).toEqual([after, after]);
      expect(await settle(older().getOrSet(1, load))).toEqual(before);
    }
    expect(load).toHaveBeenCalledTimes(2);
  });

  test("never serve the old form as stale", async () => {
    const terms = { ttlMs: 100, staleMs: 60_000 };
    await settle(older().getOrSet(3, () => before, terms));
    await cluster.run(200);
    expect(await settle(newer().getOrSet(3, ({ stale }) => stale ?? after, terms))).toEqual(after);
  });

  test("each get their own form if they load at the same time", async () => {
    const both = [older().getOrSet(4, () => before), newer().getOrSet(4, () => after)];
    expect(await settle(Promise.all(both))).toEqual([before, after]);
  });

  test("overwrite no key of another type", async () => {
    await settle(crema.list(`${name}:5`).push("job"));
    await expect(settle(newer().getOrSet(5, () => after))).rejects.toMatchObject({ code: WRONG.code });
    expect(await settle(crema.list(`${name}:5`).shift())).toBe("job");
  });
});

describe("storeParsed, the default,", () => {
  test("stores defaults, and no field that the schema strips", async () => {
    let tokens = 0;
    const schema = z.object({ token: z.number().default(() => ++tokens), note: z.string().optional() });
    const sessions = crema.namespace("sessions", { codec: "json", schema });
    const row = { passwordHash: "secret", note: undefined };
    await settle(sessions.put(1, row));
    expect(await settle(sessions.getOrSet(2, () => row))).toEqual({ token: 2 });
    expect(await settle(sessions.update(3, () => row))).toEqual({ token: 3 });
    for (const key of [1, 2, 3]) expect(await settle(crema.get(`sessions:${key}`))).toBe(`{"token":${key}}`);
  });

  test.each([
    ["a second transform would change", z.number().transform((number) => 2 * number), 1],
    ["is no valid input", z.string().transform(Number), "1"],
    ["the codec changes", z.any(), new Date(0)],
  ])("refuses an output that %s", async (_, schema, value) => {
    const parsed = crema.namespace("parsed", { codec: "json", schema });
    await expect(settle(parsed.put(1, value))).rejects.toThrow(
      /must read back as itself.*pass storeParsed: false/,
    );
    expect(await settle(crema.contains("parsed:1"))).toBe(false);
  });

  test("needs a schema", () => {
    expect(() => crema.namespace("parsed", { storeParsed: true })).toThrow("requires a schema");
  });
});

test("a transform that throws is reported with its own error", async () => {
  const links = crema.namespace("links", { schema: z.string().transform((text) => new URL(text).host) });
  await expect(settle(links.put(1, "nowhere"))).rejects.toThrow("the schema threw an error: Invalid URL");
});

test("a number is the same key as its text in loaders and live maps", async () => {
  const rows = crema.namespace("rows");
  const load = (ids, { setTtl }) => {
    setTtl(1, 5_000);
    return new Map([
      [Number(ids[0]), "one"],
      [2n, "two"],
      [null, "orphan"],
    ]);
  };
  expect(await settle(rows.getOrSetMany([1, "2", 3, "1"], load))).toEqual(["one", "two", null, "one"]);
  expect((await settle(rows.getVersioned("1"))).ttlMs).toBeCloseTo(5_000, -3);
  const map = await settle(rows.liveMap());
  expect([map.get(1), map.has(2n), map.has(undefined)]).toEqual(["one", true, false]);
  map.close();
});

test("set with a value points to put", () => {
  expect(() => crema.set("k", "v")).toThrow("use put(key, value)");
});
