/** The contract of `getOrSet` (docs/guides/computed-values.md), on every implementation and in virtual time. */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { loadLruCache } from "../../../../src/library/api/near/near-cache.ts";
import { LocalStore, SharedStore } from "../../../../src/library/local/index.ts";
import { connected } from "../../../support/virtual-client.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { SharedCache } from "../shared-cache.ts";

const HOUR = 3_600_000;
/** Enough for any request. */
const STEP_MS = 200;

let shared: Promise<{ cluster: VirtualCluster; node: SharedCache; client: SharedCache }> | undefined;
let namespaces = 0;

async function startCluster() {
  await loadLruCache();
  const cluster = new VirtualCluster(70);
  const member = cluster.start(1, [], { shards: 2 }, { store: new VolatileLogStore() });
  await cluster.until(() => cluster.ready, 10_000);
  return {
    cluster,
    node: new SharedCache(member.node),
    client: new SharedCache(await connected(cluster, 8)),
  };
}

async function inCluster(side: "node" | "client", options = {}) {
  shared ??= startCluster();
  const { cluster, [side]: cache } = await shared;
  const name = `rows${++namespaces}`;
  const rows = cache.namespace(name, options);
  return {
    getOrSet: (key, load, given?) => rows.getOrSet(key, load, given),
    withCodec: (codec) => cache.namespace(name, { ...options, codec }),
    get: (key) => rows.consistentGet(key),
    put: (key, value, given?) => rows.put(key, value, given),
    delete: (key) => rows.delete(key),
    clear: () => rows.clear(),
    pass: (ms: number) => cluster.run(ms),
  };
}

function embedded(store) {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  const rows = store.typed();
  return {
    getOrSet: (key, load, given?) => rows.getOrSet(key, load, given),
    withCodec: (codec) => store.typed({ codec }),
    get: async (key) => rows.get(key),
    put: async (key, value, given?) => rows.set(key, value, given),
    delete: async (key) => store.delete(key),
    clear: async () => store.clear(),
    pass: (ms: number) => vi.advanceTimersByTimeAsync(ms),
  };
}

const SUBJECTS = {
  "a node": () => inCluster("node"),
  "a client": () => inCluster("client"),
  "a client with a near cache": () => inCluster("client", { near: {} }),
  "a private store": () => embedded(new LocalStore({ maxBytes: 16 << 20 })),
  "a private store without WebAssembly": () => embedded(new LocalStore({ webAssembly: false })),
  "a shared store": () => embedded(SharedStore.create({ maxBytes: 16 << 20 })),
};

describe.each(Object.entries(SUBJECTS))("getOrSet of %s", (_, open) => {
  let cache: Awaited<ReturnType<typeof open>>;
  beforeAll(async () => {
    cache = await open();
  });
  afterAll(() => void vi.useRealTimers());

  /** Lets time pass, and then expects `work` to have settled. */
  async function settled(work: Promise<unknown>, withinMs = STEP_MS) {
    const outcome = Promise.allSettled([work]);
    await cache.pass(withinMs);
    expect(await Promise.race([outcome, "pending"])).not.toBe("pending");
    return work;
  }
  const ask = (key: string, load, options?) => settled(cache.getOrSet(key, load, options));

  /** Begins a call. Its loader, if it is called, ends when the test says so. */
  async function begin(key: string, options?) {
    const call = { context: null, resolve: null, reject: null, result: null };
    const load = (context) =>
      new Promise((resolve, reject) => Object.assign(call, { context, resolve, reject }));
    call.result = cache.getOrSet(key, load, options);
    // The test inspects the outcome later.
    void Promise.allSettled([call.result]);
    await cache.pass(STEP_MS);
    return call;
  }

  test("loads once for concurrent callers, and shares no mutable object", async () => {
    const product = () => ({
      cents: 1_000,
      prices: new Map([["eur", 10]]),
      made: new Date(5),
      image: Uint8Array.of(1),
    });
    const original = product();
    const load = vi.fn(() => original);
    for (const _round of ["miss", "hit", "another hit"]) {
      const [first, second] = await settled(Promise.all([1, 2].map(() => cache.getOrSet("product", load))));
      for (const changed of [first, original]) {
        Reflect.set(changed, "cents", 500);
        changed.prices.clear();
        changed.made.setTime(0);
        changed.image.fill(0);
      }
      expect(second).toEqual(product());
    }
    expect(load).toHaveBeenCalledOnce();
  });

  test("returns the same form on a miss as on a hit", async () => {
    class Row {
      label = Buffer.from("tea");
      secret = { toJSON: () => "hidden" };
    }
    const [miss, hit] = [await ask("form", () => new Row()), await ask("form", () => new Row())];
    expect(miss).toStrictEqual({ label: new Uint8Array(Buffer.from("tea")), secret: "hidden" });
    expect(hit).toStrictEqual(miss);
    expect(Object.isFrozen(hit)).toBe(Object.isFrozen(miss));
  });

  test("decodes with each caller's codec, from bytes of its own", async () => {
    const [raw, json] = [{ encode: (bytes) => bytes, decode: (bytes) => bytes }, "json"].map(cache.withCodec);
    const first = await begin("codecs");
    const calls = [raw, raw].map((view) => view.getOrSet("codecs", () => Uint8Array.of(0)));
    const parsed = json.getOrSet("codecs", () => 0);
    await cache.pass(STEP_MS);
    first.resolve("7");
    const [one, other] = await settled(Promise.all(calls));
    one.fill(0);
    expect([await first.result, [...other], await parsed]).toEqual(["7", [55], 7]);
  });

  const writes = {
    put: [(key) => cache.put(key, "put"), "put"],
    delete: [(key) => cache.delete(key), "new"],
    clear: [() => cache.clear(), "new"],
    "put that expires": [(key) => cache.put(key, "put", { ttlMs: 1 }), "new"],
  };
  describe.each(Object.entries(writes))("a %s", (name, [write, expected]) => {
    test.each(["before", "after"])("wins over a load that ends %s the next call", async (order) => {
      const key = `${name} ${order}`;
      const slow = await begin(key);
      await settled(write(key), 1_000);
      if (order === "after") expect(await ask(key, () => "new")).toBe(expected);
      slow.resolve("old");
      expect(await settled(slow.result)).toBe("old");
      expect(await ask(key, () => "new")).toBe(expected);
    });

    test("ends a remembered miss", async () => {
      const key = `${name} missing`;
      await ask(key, () => null, { nullTtlMs: HOUR });
      await settled(write(key), 1_000);
      expect(await ask(key, () => "new", { nullTtlMs: HOUR })).toBe(expected);
    });
  });

  test("does not store a missing row, and remembers it for nullTtlMs", async () => {
    expect(await ask("row", () => null, { nullTtlMs: 0 })).toBeNull();
    const options = { nullTtlMs: 1_000 };
    const load = vi.fn(() => undefined);
    expect([await ask("row", load, options), await ask("row", load, options)]).toEqual([null, null]);
    expect(load).toHaveBeenCalledOnce();
    await cache.pass(1_000);
    expect(await ask("row", () => "created", options)).toBe("created");
  });

  test("keeps a value for ttlMs, or for the time that the loader sets", async () => {
    const lasting = (ttlMs) => (context) => context.setTtl(ttlMs) ?? "value";
    await ask("option", () => "value", { ttlMs: 1_000 });
    await ask("longer", lasting(HOUR), { ttlMs: 1_000 });
    expect(await ask("never", lasting(0))).toBe("value");
    const stored = () => settled(Promise.all(["option", "longer", "never"].map(cache.get)));
    expect(await stored()).toEqual(["value", "value", null]);
    await cache.pass(1_000);
    expect(await stored()).toEqual([null, "value", null]);
    await expect(ask("never", lasting(-1))).rejects.toThrow(RangeError);
  });

  test("gives a failure to all callers, and does not remember it", async () => {
    const calls = [await begin("failing"), await begin("failing")];
    calls[0].reject(new Error("down"));
    for (const { result } of calls) await expect(settled(result)).rejects.toThrow("down");
    await expect(ask("failing", () => Symbol())).rejects.toThrow(TypeError);
    await expect(ask("failing", () => JSON.parse("{"))).rejects.toThrow(SyntaxError);
    expect(await ask("failing", () => "up")).toBe("up");
  });

  test("aborts a loader after loadTimeoutMs, and ignores its late result", async () => {
    const calls = [await begin("slow", { loadTimeoutMs: 1_000 }), await begin("slow")];
    for (const { result } of calls)
      await expect(settled(result, 1_000)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
    expect(calls[0].context.signal.aborted).toBe(true);
    calls[0].resolve("late");
    await cache.pass(STEP_MS);
    expect(await ask("slow", () => "new")).toBe("new");
  });

  test("is blocked by a hung loader for 30 seconds at most", async () => {
    await begin("hung");
    await cache.pass(30_000);
    expect(await ask("hung", () => "new")).toBe("new");
  });

  test("leaves the load to the others when a caller times out", async () => {
    const [hasty, patient] = [await begin("hasty", { timeoutMs: 500 }), await begin("hasty")];
    await expect(settled(hasty.result)).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
    hasty.resolve("loaded");
    expect([await settled(patient.result), patient.context]).toEqual(["loaded", null]);
  });

  test("aborts the loader when its last caller has left", async () => {
    const stops = [new AbortController(), new AbortController()];
    const calls = [
      await begin("left", { signal: stops[0].signal }),
      await begin("left", { signal: stops[1].signal }),
    ];
    for (const [at, stop] of stops.entries()) {
      expect(calls[0].context.signal.aborted).toBe(false);
      stop.abort();
      await expect(settled(calls[at].result)).rejects.toMatchObject({ code: "CREMA_ABORTED" });
    }
    expect(calls[0].context.signal.aborted).toBe(true);
    expect(await ask("left", () => "new")).toBe("new");
    await expect(ask("left", () => "new", { signal: stops[0].signal })).rejects.toMatchObject({
      code: "CREMA_ABORTED",
    });
  });

  test("loads again if the loader failed after its own caller had left", async () => {
    const stop = new AbortController();
    const first = await begin("obeying", { signal: stop.signal });
    const second = cache.getOrSet("obeying", () => "own");
    await cache.pass(STEP_MS);
    stop.abort();
    first.reject(stop.signal.reason);
    expect(await settled(second)).toBe("own");
  });

  test("refuses a call inside the loader of its key, but not of another", async () => {
    const through = (key) => () => cache.getOrSet("middle", () => cache.getOrSet(key, () => "inner"));
    await expect(ask("outer", () => cache.getOrSet("outer", () => 1))).rejects.toThrow(TypeError);
    await expect(ask("outer", through("outer"))).rejects.toThrow("outer' was called inside the loader");
    expect(await ask("outer", through("other"))).toBe("inner");
  });

  test.each([{ timeoutMs: 0 }, { loadTimeoutMs: 0 }, { nullTtlMs: -1 }, { ttlMs: -1 }, { ttl: 1 }])(
    "refuses %o",
    (options) => expect(cache.getOrSet("refused", () => 1, options)).rejects.toThrow(Object.keys(options)[0]),
  );
});
