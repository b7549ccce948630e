/** `getOrSet`, the default time to live and the eviction callback. */
import { afterEach, expect, test, vi } from "vitest";
import { LocalStore, SharedStore } from "../../src/local/index.ts";
import { checkInvariants } from "./invariants.ts";

const MIB = 1 << 20;

afterEach(() => void vi.useRealTimers());

test("concurrent calls share one load, and each gets its own copy", async () => {
  const store = new LocalStore();
  const load = vi.fn(async () => ({ name: "Ada" }));
  const forms = ["é", Buffer.from("é"), store.prepare("é")];
  const values = await Promise.all(forms.map((key) => store.typed().getOrSet(key, load, { ttlMs: 60_000 })));
  values.push(await store.typed().getOrSet("é", load));
  expect([...new Set(values)]).toEqual(Array(4).fill({ name: "Ada" }));
  expect(load).toHaveBeenCalledOnce();
  expect(store.ttl("é")).toBeLessThanOrEqual(60_000);
});

test("a load that fails or returns no value is not remembered", async () => {
  const store = new LocalStore();
  await expect(store.getOrSet("key", () => Promise.reject(new Error("down")))).rejects.toThrow("down");
  await expect(store.getOrSet("key", () => undefined)).rejects.toThrow(TypeError);
  await expect(store.getOrSet("key", () => "x", { ttl: 1 })).rejects.toThrow(/ttl/);
  expect(await store.getOrSet("key", () => "é")).toBe("é");
});

test.each([
  ["set", "newer"],
  ["delete", null],
  ["clear", null],
])("a load does not undo a %s", async (method, expected) => {
  const store = new LocalStore();
  const loading = store.getOrSet("key", async () => "stale");
  store[method]("key", "newer");
  expect([await loading, store.get("key")]).toEqual(["stale", expected]);
});

test.each([
  ["private", (options) => new LocalStore(options)],
  ["shared", (options) => SharedStore.attach(SharedStore.create(options).handle)],
])("a %s store gives every new key the default time to live", (_, create) => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const store = create({ maxBytes: 16 * MIB, defaultTtlMs: 100 });
  const write = () => {
    store.set("a", "1");
    store.setMany([["b", "1"]]);
    store.set("c", "1", { keepTtl: true });
    store.increment("d");
    store.cas("e", 0, "1");
    store.list("f").push("1");
    store.set("g", "1", { ttlMs: 0 });
  };
  write();
  vi.setSystemTime(Date.now() + 30);
  write();
  expect([..."abcdefg"].map((key) => store.ttl(key))).toEqual([100, 100, 70, 70, 70, 70, Infinity]);
  expect(() => create({ maxBytes: MIB, defaultTtlMs: -1 })).toThrow(/defaultTtlMs/);
});

test("the callback gets evicted and expired keys, but not deleted ones", () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const seen = [];
  const onEviction = ({ key, value, reason }) =>
    seen.push([key, value && Buffer.from(value).toString(), reason]);
  const store = new LocalStore({ maxEntries: 2, onEviction });
  store.list("list").push("1");
  for (const key of "abc") store.set(key, key.toUpperCase(), { ttlMs: 10 });
  store.delete("b");
  vi.setSystemTime(Date.now() + 10);
  store.maintain();
  expect(seen).toEqual([
    ["list", null, "evicted"],
    ["a", "A", "evicted"],
    ["c", "C", "expired"],
  ]);
});

test("the callback may write and throw without disturbing the write that caused it", () => {
  const onEviction = ({ key }) => {
    store.set("last", key);
    if (key === "b") throw new Error("listener");
  };
  const store = new LocalStore({ maxEntries: 3, onEviction });
  for (const key of ["a", "b", "last"]) store.set(key, "");
  expect(store.cas("c", 0, "1")).toBe(store.getVersioned("c").version);
  expect(() => store.set("d", "1")).toThrow("listener");
  expect(store.getMany(["d", "last"])).toEqual(["1", "b"]);
  checkInvariants(store);
});
