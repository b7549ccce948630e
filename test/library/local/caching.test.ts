/** What `getOrSet` adds to the common contract (test/library/api/computed/contract.test.ts), the default time to live and the eviction callback. */
import { afterEach, expect, test, vi } from "vitest";
import { LocalStore, SharedStore } from "../../../src/library/local/index.ts";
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

test.each(
  Object.entries({
    setMany: (store) => store.setMany([["key", "1"]]),
    cas: (store) => store.cas("key", 0, "1"),
    increment: (store) => store.increment("key"),
    push: (store) => store.list("key").push("1"),
    importPart: (store) => {
      const source = new LocalStore({ defaultTtlMs: 10 });
      source.set("key", "1");
      store.importPart(source.split(1)[0]);
    },
  }),
)("%s invalidates a load, even if its value has expired when the load ends", async (_, write) => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const store = new LocalStore({ defaultTtlMs: 10 });
  const loading = store.getOrSet("key", async () => "stale");
  write(store);
  vi.setSystemTime(Date.now() + 10);
  expect([await loading, store.has("key")]).toEqual(["stale", false]);
});

test("a load does not replace the value of another thread", async () => {
  const store = SharedStore.create({ maxBytes: 16 * MIB });
  const loading = store.getOrSet("key", async () => "stale");
  SharedStore.attach(store.handle).set("key", "newer");
  expect([await loading, store.get("key")]).toEqual(["stale", "newer"]);
});

test("without the newer options, null is a typed value, and ttlMs may be 0", async () => {
  const store = new LocalStore({ defaultTtlMs: 10 });
  expect(await store.typed().getOrSet("null", () => null, { ttlMs: 0 })).toBeNull();
  expect(store.ttl("null")).toBe(Infinity);
});

test("a loader gets its context through a wrapper, and in place of a default parameter", async () => {
  const store = new LocalStore();
  const wrapped = (...given) => `aborted: ${given[0].signal.aborted}`;
  const withDefault = (context = null) => `aborted: ${context?.signal.aborted}`;
  for (const [key, load] of Object.entries({ wrapped, withDefault })) {
    expect(await store.getOrSet(key, load)).toBe("aborted: false");
    expect(await store.typed().getOrSet(`typed ${key}`, load)).toBe("aborted: false");
  }
});

test("without loadTimeoutMs, others stop waiting for a slow loader, but its result is returned and stored", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const store = new LocalStore();
  const slowly = (value) => () => new Promise((resolve) => setTimeout(resolve, 45_000, value));
  const calls = ["first", "second", "third"].map((value) => store.getOrSet("key", slowly(value)));
  await vi.advanceTimersByTimeAsync(75_000);
  expect([...(await Promise.all(calls)), store.get("key")]).toEqual(["first", "second", "first", "first"]);
});

test("remembered misses are no keys, and the oldest are forgotten at their limit", async () => {
  const store = new LocalStore();
  const ask = (at, row) => store.getOrSet(`${at}`.padEnd(10_000), () => row, { nullTtlMs: 60_000 });
  for (let at = 0; at < 500; at++) await ask(at, null);
  expect([store.size, await ask(499, "row"), await ask(0, "row")]).toEqual([0, null, "row"]);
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
