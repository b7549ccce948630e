/** Limits, bad input and growth, which the few keys of the model do not reach. */
// @tier main-compute
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import Keyv from "keyv";
import { afterEach, describe, expect, test, vi } from "vitest";
import { HASH_FORMAT } from "../../../src/library/local/collections/member-log.ts";
import { KeyHash } from "../../../src/library/local/engine/key-hash.ts";
import {
  KeyvLocal,
  LocalStore,
  PackedValues,
  partOf,
  SharedStore,
} from "../../../src/library/local/index.ts";
import { KeyHasher } from "../../../src/storage/store/engine/key-hasher.ts";
import { checkInvariants } from "./invariants.ts";

const MIB = 1 << 20;
const code = (name: string, others = {}) => expect.objectContaining({ code: `CREMA_${name}`, ...others });
const range = (count: number) => Array.from({ length: count }, (_, at) => at);

afterEach(() => void vi.useRealTimers());

/** Repeats a write until the store is full, and returns how often it succeeded. */
function untilFull(write: (count: number) => void): number {
  for (let count = 0; ; count++) {
    try {
      write(count);
    } catch (error) {
      expect(error).toEqual(code("CAPACITY", { ambiguous: false }));
      return count;
    }
  }
}

describe.each([
  ["a private store", (options = {}) => new LocalStore(options)],
  [
    "a private store with the kernel",
    (options = {}) => new LocalStore({ maxBytes: 64 * MIB, webAssembly: true, ...options }),
  ],
  [
    "a shared store",
    (options = {}) => SharedStore.create({ maxBytes: 64 * MIB, stripes: 2, webAssembly: true, ...options }),
  ],
])("%s", (name, create) => {
  test("keeps every key while it grows, and returns the memory of deleted ones", () => {
    const store = create();
    const empty = store.stats();
    for (const at of range(40_000)) store.set(`key:${at}`, String(at));
    expect(store.stats().indexBytes).toBeGreaterThanOrEqual(4 * empty.indexBytes);
    for (const at of range(40_000)) if (at % 100 !== 0) store.delete(`key:${at}`);
    expect(store.maintain({ budgetMs: 0 })).toBe(false);
    expect(store.maintain()).toBe(true);
    expect(
      range(40_000).filter((at) => store.get(`key:${at}`) !== (at % 100 === 0 ? String(at) : null)),
    ).toEqual([]);
    expect(store.stats().memoryBytes).toBeLessThanOrEqual(2 * empty.memoryBytes);
    checkInvariants(store);
  });

  test("yields each lasting key once, while the index splits and shrinks", () => {
    const store = create();
    for (const at of range(15_000)) store.set(`${at < 500 ? "lasting" : "passing"}:${at}`, "");
    const seen = [];
    for (const key of store.keys()) {
      if (!key.startsWith("lasting")) continue;
      if (seen.push(key) === 100) for (const at of range(30_000)) store.set(`passing:${at}`, "");
      if (seen.length === 300) for (const at of range(30_000)) store.delete(`passing:${at}`);
      if (seen.length === 301) store.maintain();
    }
    expect(seen.sort()).toEqual(
      range(500)
        .map((at) => `lasting:${at}`)
        .sort(),
    );
  });

  test.each(["lru", "lfu"])("stays within maxBytes and keeps the keys in use with %s", (eviction) => {
    const store = create({ maxBytes: 2 * MIB, eviction });
    for (const at of range(50)) store.set(`hot:${at}`, "value");
    for (const at of range(6_000)) {
      store.set(`cold:${at}`, Buffer.alloc(at % 500 === 0 ? 200_000 : (at * 37) % 2_000));
      store.get(`hot:${at % 50}`);
    }
    expect(store.stats()).toMatchObject({ hits: 6_000, misses: 0, evictions: 6_050 - store.size });
    expect(store.stats().memoryBytes).toBeLessThanOrEqual(2 * MIB);
    expect(store.size).toBeGreaterThan(700);
    checkInvariants(store);
  });

  test("lets frequently used keys outlast a scan with LFU, and not with LRU", () => {
    const survivors = ["lfu", "lru"].map((eviction) => {
      const store = create({ maxEntries: 200, eviction });
      for (const at of range(20)) store.set(`hot:${at}`, "value");
      for (const at of range(140)) store.get(`hot:${at % 20}`);
      for (const at of range(800)) store.set(`scan:${at}`, "value");
      expect(store.size).toBe(200);
      return range(20).filter((at) => store.has(`hot:${at}`)).length;
    });
    expect(survivors).toEqual([20, 0]);
  });

  test.each([
    { eviction: "lru", maxBytes: 8 * MIB },
    { eviction: "lfu", maxBytes: 8 * MIB },
    { eviction: "lru", maxBytes: MIB },
    { eviction: "lru", maxBytes: 32 * MIB, maxEntries: 18_000 },
  ])("keeps the hottest keys when all others have been read too, with %j", (options) => {
    const store = create(options);
    const page = Buffer.alloc(1_000);
    for (const at of range(20_000)) {
      store.set(`page:${at}`, page);
      store.getView(`page:${at}`);
      // The counters are spread over the log, and each is used every 50 requests.
      if (at >= (at % 50) * 100) store.increment(`counter:${at % 50}`);
      store.get(`counter:${at % 50}`);
    }
    expect(range(50).map((at) => Number(store.get(`counter:${at}`)))).toEqual(
      range(50).map((at) => 400 - 2 * at),
    );
  });

  test.each([{ maxEntries: 1_000 }, { maxBytes: 4 * MIB }])(
    "with lfu and %j, holds a part of a loop that does not fit",
    (limit) => {
      const [lfu, lru] = ["lfu", "lru"].map((eviction) => {
        const store = create({ ...limit, eviction });
        const value = Buffer.alloc(limit.maxBytes ? 3_800 : 1);
        for (const at of range(12_000))
          if (store.getView(`key:${at % 1_200}`) === null) store.set(`key:${at % 1_200}`, value);
        checkInvariants(store);
        return store.stats().hits;
      });
      expect(lfu).toBeGreaterThan(lru + 2_000);
    },
  );

  test("evicts even if every key is in use", () => {
    const store = create({ maxBytes: 4 * MIB, eviction: "lfu" });
    for (const at of range(8_000)) {
      store.set(`key:${at}`, Buffer.alloc(1_000));
      for (const _ of range(7)) store.getView(`key:${at}`);
    }
    expect(store.size).toBeGreaterThan(2_500);
    checkInvariants(store);
  });

  test("without eviction refuses new keys when full, loses none, and reuses the room of deleted and expired ones", () => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const store = create({ maxBytes: 2 * MIB, eviction: "none" });
    const value = Buffer.alloc(500);
    const count = untilFull((at) => store.set(`key:${at}`, value, { ttlMs: at % 4 === 0 ? 100 : 0 }));
    expect(store.size).toBe(count);
    expect(count * value.length).toBeGreaterThan(1.3 * MIB);
    store.set("key:1", Buffer.alloc(500, 1));
    expect(() => store.set("key:1", Buffer.alloc(200_000))).toThrow(code("CAPACITY"));
    expect(store.getBytes("key:1")).toEqual(new Uint8Array(500).fill(1));
    for (const at of range(count)) if (at % 4 === 2) store.delete(`key:${at}`);
    expect(untilFull((at) => store.set(`second:${at}`, value))).toBeGreaterThan(count / 7);
    vi.setSystemTime(Date.now() + 100);
    expect(untilFull((at) => store.set(`third:${at}`, value))).toBeGreaterThan(count / 7);
    expect(store.stats().evictions).toBe(0);
    checkInvariants(store);
  });

  test("says how much of a batch was stored before the limit", () => {
    const store = create({ maxEntries: 2, eviction: "none" });
    const entries = ["a", "b", "c"].map((key) => [key, key]);
    expect(() => store.setMany(entries)).toThrow(
      code("CAPACITY", { ambiguous: true, message: expect.stringContaining("first 2") }),
    );
    expect(store.getMany(["a", "b", "c"])).toEqual(["a", "b", null]);
  });

  test("returns a loaded value that does not fit, to the callers with loadIfFull", async () => {
    const store = create({ maxEntries: 1, eviction: "none" });
    store.set("a", "1");
    const [tolerant, strict] = [{ loadIfFull: true }, {}].map((options) =>
      store.getOrSet("b", () => "2", options),
    );
    await expect(strict).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
    expect([await tolerant, store.has("b")]).toEqual(["2", false]);
  });

  test.for([
    ["hash", (hash, name) => hash.set(name, "v")],
    ["valueSet", (set, name) => set.add(name)],
    ["sortedSet", (set, name) => set.add(name, 1)],
  ])("lets the members of a %s be deleted when it is full", ([kind, add]) => {
    const store = create({ maxBytes: 2 * MIB, eviction: "none" });
    const collection = store[kind]("collection");
    for (const at of range(200)) add(collection, `member:${at}`);
    untilFull((at) => store.set(`long:${at}`, Buffer.alloc(20_000)));
    for (const prefix of "abcdefgh") untilFull((at) => store.set(prefix + at, ""));
    const count = 200 + untilFull((at) => add(collection, `member:${200 + at}`));
    for (const at of range(count)) collection.delete(`member:${at}`);
    expect(store.has("collection")).toBe(false);
  });

  test("lets a queue be drained when it is full", () => {
    const store = create({ maxBytes: 2 * MIB, eviction: "none" });
    const queue = store.list("queue");
    queue.push(...range(name.includes("shared") ? 100 : 1_000).map((at) => String(at).padEnd(100)));
    untilFull((at) => store.set(`long:${at}`, Buffer.alloc(20_000)));
    for (const prefix of "abcdefgh") untilFull((at) => store.set(prefix + at, ""));
    const length = queue.length + untilFull(() => queue.push(""));
    expect(range(length).map(() => queue.shift())[50]).toBe("50".padEnd(100));
    expect(store.has("queue")).toBe(false);
  });

  test("frees expired keys by writing alone", () => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const store = create();
    for (const at of range(20_000)) {
      store.set(`key:${at}`, Buffer.alloc(1_000), { ttlMs: 50 });
      if (at % 10 === 0) vi.setSystemTime(Date.now() + 1);
    }
    expect(store.stats().memoryBytes).toBeLessThan(2 * MIB);
  });

  test("keeps the log of a busy collection short, and changes a large one without rewriting it", () => {
    const store = create();
    const scores = store.sortedSet("scores");
    for (const at of range(10_000)) scores.add(`member:${at % 10}`, at);
    expect(store.stats().memoryBytes).toBeLessThan(MIB);
    const hash = store.hash("hash");
    hash.setMany(range(20_000).map((at) => [`field:${at}`, "value"]));
    const { garbageBytes, compactions } = store.stats();
    for (const at of range(1_000)) hash.set(`more:${at}`, "value");
    expect(store.stats().compactions).toBeLessThanOrEqual(compactions + 2);
    expect(store.stats().garbageBytes).toBeLessThan(garbageBytes + 100_000);
    expect([hash.size, hash.get("field:777"), scores.popMax()]).toEqual([
      21_000,
      "value",
      { value: "member:9", score: 9_999 },
    ]);
  });

  test("evicts a session whole", () => {
    const store = create({ maxBytes: 4 * MIB });
    for (const session of range(20))
      for (const chunk of range(10)) store.session(`s${session}`).set(String(chunk), Buffer.alloc(50_000));
    expect(new Set(range(20).map((session) => store.session(`s${session}`).size))).toEqual(new Set([0, 10]));
  });

  test("stores the longest key and value, and refuses longer ones without evicting", () => {
    const store = create({ maxBytes: 4 * MIB });
    const { valueBytesMax } = store.stats();
    const [key, value] = ["k".repeat(32_768), Buffer.alloc(valueBytesMax, "abcdefg")];
    for (const _ of range(3)) store.set(key, value);
    expect(() => store.set(`${key}k`, "")).toThrow(code("KEY_INVALID"));
    expect(() => store.set("other", Buffer.alloc(valueBytesMax + 1))).toThrow(code("VALUE_TOO_LARGE"));
    expect(() => store.session("other").set("chunk", value)).toThrow(code("VALUE_TOO_LARGE"));
    expect(() => store.list("other").push(value)).toThrow(code("VALUE_TOO_LARGE"));
    expect(value.equals(store.getView(key))).toBe(true);
    expect(store.stats().repairs).toBe(0);
  });

  test("refuses bad arguments and changes nothing", () => {
    const store = create();
    store.set("key", "value");
    store.set("big", "9223372036854775807");
    store.sortedSet("scores").add("member", Infinity);
    for (const key of ["", "\ud800", "a\udc00b", new Uint8Array(0)])
      expect(() => store.set(key, "")).toThrow(code("KEY_INVALID"));
    const typeErrors = [
      () => store.get(7),
      () => store.get({ byteLength: 1, hash: 1 }),
      () => store.set("key", 7),
      () => store.set("key", "\ud800"),
      () => store.set("key", "", { ttl: 5 }),
      () => store.set("key", "", { ifAbsent: true, ifPresent: true }),
      () =>
        store.setMany([
          ["key", "new"],
          ["other", null],
        ]),
      () => store.getInto("key", []),
      () => store.getMany("key"),
      () => store.hash("hash").set("\ud800", ""),
      () => store.typed({ codec: "xml" }),
    ];
    for (const call of typeErrors) expect(call, String(call)).toThrow(TypeError);
    const rangeErrors = [
      () => store.set("key", "", { ttlMs: -1 }),
      () => store.expire("key", Number.NaN),
      () => store.expire("key", "5"),
      () => store.cas("key", -1, ""),
      () => store.increment("counter", 0.5),
      () => store.sortedSet("scores").increment("member", -Infinity),
      () => store.list("list").at(0.5),
      () =>
        store.session("session").setPacked(["a"], { bytes: new Uint8Array(4), offsets: [2], lengths: [3] }),
    ];
    for (const call of rangeErrors) expect(call, String(call)).toThrow(RangeError);
    expect(() => store.increment("big")).toThrow(code("WRONG_TYPE"));
    expect(() => store.typed({ codec: "json" }).get("key")).toThrow(code("WRONG_TYPE"));
    expect([store.get("key"), store.increment("big", -1), store.size, store.stats().repairs]).toEqual([
      "value",
      2n ** 63n - 2n,
      3,
      0,
    ]);
  });

  test("takes any well-formed string, and arrays of another realm", async () => {
    const store = create();
    const anyText = fc.string({
      unit: fc.constantFrom(..."a\0\x7f\x80ÿĀ€\uffff😀"),
      maxLength: 80,
      size: "max",
    });
    await fc.assert(
      fc.property(anyText, anyText, (key, value) => {
        store.set(`\ufeff${key}`, `\ufeff${value}`);
        expect(store.get(Buffer.from(`\ufeff${key}`))).toBe(`\ufeff${value}`);
      }),
    );
    const foreign = runInNewContext("new Uint8Array([104, 105])");
    store.set(foreign, foreign);
    expect([store.get("hi"), store.getInto("hi", foreign), store.get(create().prepare("hi"))]).toEqual([
      "hi",
      2,
      "hi",
    ]);
  });

  test("packs into a given buffer with zeros in the gaps, and refuses one that is too small", () => {
    const store = create();
    store.setMany([
      ["a", "1"],
      ["b", "22"],
    ]);
    const packed = new PackedValues({ alignment: 4, target: new Uint8Array(11).fill(9).subarray(1) });
    for (const _ of range(2)) store.getPacked(["a", "none", "b", "a"], packed);
    expect([[...packed.bytes], [...packed.lengths]]).toEqual([
      [49, 0, 0, 0, 50, 50, 0, 0, 49],
      [1, -1, 2, 1],
    ]);
    expect(() => store.getPacked(["a", "a", "a", "a"], packed)).toThrow(RangeError);
  });

  test("in debug mode makes a view unusable after a write, and reports a write to it", () => {
    const store = create({ debug: true });
    store.set("key", "value");
    const view = store.getView("key");
    store.get("key");
    expect(view).toHaveLength(5);
    store.set("other", "value");
    expect(() => [...view]).toThrow(TypeError);
    store.getView("key")[0] = 0;
    expect(() => store.getView("key")).toThrow(/modified/);
    expect(store.get("key")).toBe("value");
  });

  test("throws CREMA_CLOSED from every method after close", () => {
    const store = create();
    store.set("a", "value");
    const [hash, session, typed] = [store.hash("h"), store.session("s"), store.typed()];
    store.close();
    store[Symbol.dispose]();
    const calls = [
      ...[
        "get",
        "getBytes",
        "getView",
        "getVersioned",
        "has",
        "type",
        "ttl",
        "delete",
        "persist",
        "increment",
        "prepare",
        "list",
      ].map((method) => () => store[method]("a")),
      ...["clear", "stats"].map((method) => () => store[method]()),
      ...["getMany", "getPacked", "setMany"].map((method) => () => store[method]([])),
      ...[store, hash, session, typed].map((each) => () => each.set("a", "b")),
      () => store.size,
      () => store.maintain(),
      () => [...store.keys()],
      () => hash.size,
      () => session.get("a"),
    ];
    for (const call of calls) expect(call, String(call)).toThrow(code("CLOSED"));
  });

  test("serves Keyv, with namespaces and expiry", async () => {
    const store = create();
    store.set("own", "value");
    const [users, orders] = ["users", "orders"].map(
      (namespace) => new Keyv({ store: new KeyvLocal(store), namespace }),
    );
    await users.set("1", { name: "Ada" }, 60_000);
    await orders.setMany([{ key: "1", value: Buffer.from("bytes") }]);
    expect(await users.get(["1", "2"])).toEqual([{ name: "Ada" }, undefined]);
    expect(store.ttl("keyv:users::1")).toBeLessThanOrEqual(60_000);
    await users.clear();
    const left = [];
    for await (const entry of orders.iterator()) left.push(entry);
    expect([left, await users.has("1"), await orders.delete("1"), store.size]).toEqual([
      [["1", Buffer.from("bytes")]],
      false,
      true,
      1,
    ]);
  });
});

test("a view of a private store is its memory, and can be stored again although that evicts it", () => {
  const store = new LocalStore({ maxBytes: MIB });
  store.set("key:0", Buffer.alloc(60_000, "abc"));
  const view = store.getView("key:0");
  expect(store.getView("key:0").buffer).toBe(view.buffer);
  expect(view.buffer.byteLength).toBeGreaterThan(MIB);
  for (const at of range(60)) store.set(`key:${at + 1}`, store.getView(`key:${at}`));
  expect(store.get("key:60")).toBe("abc".repeat(20_000));
});

test("a private store survives a stack overflow at any depth of a write", () => {
  const store = new LocalStore({ maxBytes: MIB });
  let writes = 0;
  const descend = (): void => {
    try {
      descend();
    } catch (error) {
      store.set(`key:${writes % 50}`, "x".repeat(writes++ * 8));
      if (writes < 400) throw error;
    }
  };
  descend();
  checkInvariants(store);
  for (const key of store.keys()) expect(store.get(key)).toMatch(/^(x{8})*$/);
});

test.each([
  [() => new LocalStore({ maxBytes: 1_000 }), /maxBytes/],
  [() => new LocalStore({ maxbytes: MIB }), /unknown option/],
  [() => new LocalStore({ maxEntries: 0 }), /maxEntries/],
  [() => new LocalStore({ eviction: "fifo" }), /eviction/],
  [() => new LocalStore({ directory: "data" }), /LocalStore.open/],
  [() => new LocalStore({ part: { index: 2, count: 2 } }), /part.index/],
  [() => new LocalStore().snapshot(), /directory/],
  [() => LocalStore.open({ directory: "data", fsync: "often" }), /fsync/],
  [() => SharedStore.create({}), /maxBytes/],
  [() => SharedStore.create({ maxBytes: MIB, directory: "data" }), /directory/],
  [() => SharedStore.create({ maxBytes: MIB, stripes: 64 }), /stripes/],
  [() => SharedStore.create({ maxBytes: 64 * MIB, stripes: 3 }), /power of two/],
  [() => SharedStore.attach(undefined), /handle/],
  [
    () => SharedStore.attach(JSON.parse(JSON.stringify(SharedStore.create({ maxBytes: MIB }).handle))),
    /handle/,
  ],
  [
    () => SharedStore.attach({ ...SharedStore.create({ maxBytes: MIB }).handle, cremaSharedStore: 0 }),
    /release/,
  ],
  [() => new PackedValues({ alignment: 3 }), /power of two/],
])("invalid options or handle %# are refused with a clear message", async (call, message) => {
  await expect(async () => call()).rejects.toThrow(message);
});

test("a shared store outlives the object that created it", () => {
  const creator = SharedStore.create({ maxBytes: MIB });
  const other = SharedStore.attach(creator.handle);
  creator.set("key", "value");
  creator.close();
  expect(other.get("key")).toBe("value");
});

test("parts divide keys and limits evenly, in a way that never changes", () => {
  const parts = range(4).map((index) => new LocalStore({ maxBytes: 8 * MIB, part: { index, count: 4 } }));
  for (const at of range(4_000)) parts[partOf(`key:${at}`, 4)].set(`key:${at}`, "");
  expect(parts.map((part) => part.size)).toMatchInlineSnapshot(`
    [
      1003,
      1030,
      948,
      1019,
    ]
  `);
  expect(parts[0].stats().maxBytes).toBe(2 * MIB);
  const other = parts[(partOf("key", 4) + 1) % 4];
  for (const call of [
    () => other.set("key", ""),
    () => other.increment("key"),
    () => other.list("key").push(""),
  ])
    expect(call).toThrow(code("KEY_INVALID"));
});

test("keys are hashed as in the cluster, with a different seed in each store", async () => {
  await fc.assert(
    fc.property(
      fc.integer(),
      fc.integer(),
      fc.uint8Array({ minLength: 4, maxLength: 300 }),
      (low, high, bytes) => {
        const hashWith = (Hash) =>
          new Hash([low, high]).hash(new DataView(bytes.buffer), 0, bytes.length - 4);
        expect(hashWith(KeyHash)).toBe(hashWith(KeyHasher));
      },
    ),
  );
  expect(new Set(range(3).map(() => new LocalStore().prepare("key").hash)).size).toBeGreaterThan(1);
});

test("a batch from a generator that reuses its buffers stores each value under its key", () => {
  function* entries(toKey) {
    const [key, value] = [Buffer.alloc(1), Buffer.alloc(1)];
    for (const letter of "ab") yield [toKey(key.fill(letter)), value.fill(letter.toUpperCase())];
  }
  const [plain, typed] = [new LocalStore(), new LocalStore()];
  plain.setMany(entries((key) => key));
  typed
    .typed({ codec: { encode: (bytes) => bytes, decode: (bytes) => bytes } })
    .setMany(entries((key) => key));
  plain.session("session").setMany(entries(String));
  for (const store of [plain, typed]) expect(store.getMany(["a", "b"])).toEqual(["A", "B"]);
  expect(Buffer.from(plain.session("session").getPacked().bytes).toString()).toBe("AB");
});

test("a value that Keyv cannot store removes the stale one", async () => {
  const keyv = new Keyv({ store: new KeyvLocal(new LocalStore({ maxBytes: MIB })) });
  const onError = vi.fn();
  keyv.on("error", onError);
  await keyv.set("page", "old");
  await keyv.set("page", "x".repeat(MIB));
  expect(onError).toHaveBeenCalledWith(code("VALUE_TOO_LARGE"));
  expect(await keyv.get("page")).toBeUndefined();
});

test.each([
  [{}, [20, 20, 0]],
  [{ decodedBytesMax: MIB }, [2, 0]],
])("with %j, hashes of %j MiB that are read in turn stay decoded", (options, sizes) => {
  const store = new LocalStore(options);
  const hashes = sizes.map((_, at) => store.hash(`hash:${at}`));
  for (const [at, hash] of hashes.entries())
    hash.setMany(range(1 + 16 * sizes[at]).map((field) => [`${field}`, "x".repeat(field && 65_536)]));
  for (const hash of hashes) hash.get("0");
  const read = vi.spyOn(HASH_FORMAT, "read");
  for (const hash of hashes) expect(hash.get("0")).toBe("");
  expect(read.mock.calls.length).toBe(0);
  read.mockRestore();
});
