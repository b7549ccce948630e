/** What the embedded stores are compared with. A row measures both sides in one process, in alternating rounds. */
import { LRUCache } from "lru-cache";
import { TemporaryDirectory } from "../temporary-directory.ts";
import {
  type ByteCache,
  batches,
  filled,
  gets,
  lmdb,
  lru,
  mix,
  ours,
  readThrough,
  textGets,
} from "./sides.ts";
import { twoThreads } from "./two-threads.ts";
import { cpuNs, type Loop, median, product, zipfTrace } from "./workload.ts";

export interface Result {
  readonly ours: number;
  readonly peer: number;
  /** Above 1, ours is better. */
  readonly ratio: number;
  readonly note?: string;
}

export interface Row {
  readonly against: string;
  readonly unit: "ns" | "bytes";
  /** Numbers of keys, if they differ from the usual ones. */
  readonly sizes?: readonly number[];
  readonly measure: (keys: number, rounds: number) => Result | Promise<Result>;
}

const { LocalStore, SharedStore } = product;
const OPTIONS = { maxBytes: 2 ** 30 };
const ROUND_OPERATIONS = 160_000;
const WARM_UP_ROUNDS = 2;
const LARGE_BYTES = 4_096;

/** Medians of the processor time per operation, garbage collection included, and of the ratios of the rounds. */
function compare(ourLoop: Loop, peerLoop: Loop, rounds: number, operations = ROUND_OPERATIONS): Result {
  const timed = (loop: Loop): number => {
    const before = cpuNs();
    loop(operations);
    return (cpuNs() - before) / operations;
  };
  const pairs = Array.from({ length: WARM_UP_ROUNDS + rounds }, () => [
    timed(ourLoop),
    timed(peerLoop),
  ]).slice(WARM_UP_ROUNDS);
  return {
    ours: median(pairs.map(([own]) => own)),
    peer: median(pairs.map(([, peer]) => peer)),
    ratio: median(pairs.map(([own, peer]) => peer / own)),
  };
}

function againstLru(
  valueBytes: number,
  loop: (cache: ByteCache, keys: number, valueBytes: number) => Loop,
  webAssembly = true,
): Row {
  const isLarge = valueBytes === LARGE_BYTES;
  return {
    against: "lru-cache",
    unit: "ns",
    ...(isLarge ? { sizes: [100_000] } : {}),
    measure(keys, rounds) {
      const [own, peer] = [ours(new LocalStore({ ...OPTIONS, webAssembly })), lru(keys)].map((cache) =>
        loop(filled(cache, keys, valueBytes), keys, valueBytes),
      );
      return compare(own, peer, rounds, isLarge ? ROUND_OPERATIONS / 4 : ROUND_OPERATIONS);
    },
  };
}

function againstLmdb(method: "get" | "getBinaryFast", loop: typeof batches): Row {
  return {
    against: `lmdb-js ${method}`,
    unit: "ns",
    async measure(keys, rounds) {
      const store = filled(ours(SharedStore.create(OPTIONS)), keys, 64);
      const peer = await lmdb(new TemporaryDirectory().path, keys, method);
      return compare(loop(store, keys, 64), gets(peer, keys, 64), rounds);
    },
  };
}

function text(prebuilt: boolean): Row["measure"] {
  return (keys, rounds) =>
    compare(
      textGets(new LocalStore(OPTIONS), keys, prebuilt),
      textGets(new LRUCache({ max: keys }), keys, prebuilt),
      rounds,
    );
}

function quarter(eviction: "lru" | "lfu"): Row {
  return {
    against: "lru-cache",
    unit: "ns",
    measure(keys, rounds) {
      const trace = zipfTrace(keys, 3 * keys + (WARM_UP_ROUNDS + rounds + 2) * ROUND_OPERATIONS);
      const caches = [ours(new LocalStore({ ...OPTIONS, maxEntries: keys / 4, eviction })), lru(keys / 4)];
      const [own, peer] = caches.map((cache) => readThrough(cache, trace));
      for (const loop of [own, peer]) loop(3 * keys);
      const result = compare(own, peer, rounds);
      const hits = [own, peer].map((loop) =>
        ((50 * loop(2 * ROUND_OPERATIONS)) / ROUND_OPERATIONS).toFixed(1),
      );
      return { ...result, note: `hits: ${hits[0]} % and ${hits[1]} %` };
    },
  };
}

/** The growth of heap and external memory after a full collection. */
function lruBytesPerKey(keys: number): number {
  const used = (): number => {
    globalThis.gc?.();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  };
  const before = used();
  const cache = filled(lru(keys), keys, 64);
  const growth = used() - before;
  gets(cache, keys, 64)(1);
  return growth / keys;
}

export const ROWS: Readonly<Record<string, Row>> = {
  get: againstLru(64, gets),
  set: againstLru(64, (cache, keys, bytes) => mix(cache, keys, bytes, 5)),
  "80 % get, 20 % set": againstLru(64, (cache, keys, bytes) => mix(cache, keys, bytes, 1)),
  "packed batches of 16": againstLru(64, batches),
  "get, 4 KiB values": againstLru(LARGE_BYTES, gets),
  "set, 4 KiB values": againstLru(LARGE_BYTES, (cache, keys, bytes) => mix(cache, keys, bytes, 5)),
  "get, string key built per call": { against: "lru-cache", unit: "ns", measure: text(false) },
  "get, existing string key": {
    against: "lru-cache",
    unit: "ns",
    sizes: [1_000, 1_000_000],
    measure: text(true),
  },
  "a quarter of the keys fit, LRU": quarter("lru"),
  "a quarter of the keys fit, LFU": quarter("lfu"),
  "get, without WebAssembly": againstLru(64, gets, false),
  "set, without WebAssembly": againstLru(64, (cache, keys, bytes) => mix(cache, keys, bytes, 5), false),
  "packed batches, without WebAssembly": againstLru(64, batches, false),
  "shared get": againstLmdb("get", gets),
  "shared get, fastest peer": againstLmdb("getBinaryFast", gets),
  "shared batches, fastest peer": againstLmdb("getBinaryFast", batches),
  "shared set": {
    against: "LocalStore",
    unit: "ns",
    measure(keys, rounds) {
      const stores = [SharedStore.create(OPTIONS), new LocalStore(OPTIONS)];
      const [own, peer] = stores.map((store) => mix(filled(ours(store), keys, 64), keys, 64, 5));
      return compare(own, peer, rounds);
    },
  },
  "two threads, get": {
    against: "one thread",
    unit: "ns",
    measure: (keys, rounds) => twoThreads(keys, 0, rounds),
  },
  "two threads, 80 % get": {
    against: "one thread",
    unit: "ns",
    measure: (keys, rounds) => twoThreads(keys, 1, rounds),
  },
  "memory per key": {
    against: "lru-cache",
    unit: "bytes",
    measure(keys) {
      const store = new LocalStore(OPTIONS);
      filled(ours(store), keys, 64);
      const own = store.stats().memoryBytes / keys;
      const peer = lruBytesPerKey(keys);
      return { ours: own, peer, ratio: peer / own };
    },
  },
};
