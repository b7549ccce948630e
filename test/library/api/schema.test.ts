/** Namespaces with a schema, and their version guards, on a client of a cluster in virtual time. */
import { beforeAll, describe, expect, test } from "vitest";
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
    ["getOrSet", (flags) => flags.getOrSet("beta", () => true)],
    ["getOrSetMany", (flags) => flags.getOrSetMany(["beta"], () => [true])],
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
    const doubled = crema.namespace("doubled", { schema: z.number().transform((number) => 2 * number) });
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
