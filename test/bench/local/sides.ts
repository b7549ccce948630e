/** The same loops for an embedded store, for lru-cache and for LMDB. Each throws if a stored key is not found. */
import { LRUCache } from "lru-cache";
import type { EmbeddedStore } from "../../../src/library/local/index.ts";
import { BATCH, Draws, keyBuffer, type Loop, numbered, product, textKey } from "./workload.ts";

/** Bytes in and bytes out. `get` copies the value to `target`, and returns its length or -1. */
export interface ByteCache {
  get(key: Buffer, target: Buffer): number;
  set(key: Buffer, value: Buffer): void;
  /** Copies the values into one buffer, and returns their total length. */
  getPacked(keys: Buffer[]): number;
}

export function ours(store: EmbeddedStore): ByteCache {
  const packed = new product.PackedValues();
  return {
    get: (key, target) => store.getInto(key, target),
    set: (key, value) => void store.set(key, value),
    getPacked: (keys) => store.getPacked(keys, packed).byteLength,
  };
}

/** Keys and values become Latin-1 strings, which is faster and smaller than a `Buffer` for each value. */
export function lru(max: number): ByteCache {
  const cache = new LRUCache<string, string>({ max });
  const packed = Buffer.alloc(BATCH * 4_096);
  return {
    get(key, target) {
      const value = cache.get(key.toString("latin1"));
      return value === undefined ? -1 : target.write(value, 0, "latin1");
    },
    set: (key, value) => void cache.set(key.toString("latin1"), value.toString("latin1")),
    getPacked(keys) {
      let end = 0;
      for (const key of keys) end += packed.write(cache.get(key.toString("latin1")) ?? "", end, "latin1");
      return end;
    },
  };
}

/** `get` allocates a buffer for each value. `getBinaryFast` copies it to a reused one, as `getInto` does. */
export async function lmdb(
  path: string,
  keys: number,
  method: "get" | "getBinaryFast",
): Promise<Pick<ByteCache, "get">> {
  const { open } = await import("lmdb");
  const database = open({ path, encoding: "binary", keyEncoding: "binary", noSync: true });
  const [key, value] = [keyBuffer(), Buffer.alloc(64, "v")];
  database.transactionSync(() => {
    for (let number = 0; number < keys; number++) database.putSync(numbered(key, number), value);
  });
  return { get: (wanted) => database[method](wanted)?.length ?? -1 };
}

export function filled(cache: ByteCache, keys: number, valueBytes: number): ByteCache {
  const [key, value] = [keyBuffer(), Buffer.alloc(valueBytes, "v")];
  for (let number = 0; number < keys; number++) cache.set(numbered(key, number), value);
  return cache;
}

function expectLength(length: number, expected: number): number {
  if (length !== expected) throw new Error(`read ${length} bytes instead of ${expected}`);
  return length;
}

export function gets(cache: Pick<ByteCache, "get">, keys: number, valueBytes: number, seed = 1): Loop {
  const [key, target, draws] = [keyBuffer(), Buffer.alloc(valueBytes), new Draws(keys, seed)];
  return (count) => {
    for (let left = count; left > 0; left--)
      expectLength(cache.get(numbered(key, draws.next()), target), valueBytes);
    return count;
  };
}

/** Of every five operations, `setsOfFive` are writes. */
export function mix(cache: ByteCache, keys: number, valueBytes: number, setsOfFive: number, seed = 1): Loop {
  const [key, value, draws] = [keyBuffer(), Buffer.alloc(valueBytes, "v"), new Draws(keys, seed)];
  return (count) => {
    for (let left = count; left > 0; left--) {
      numbered(key, draws.next());
      if (left % 5 < setsOfFive) cache.set(key, value);
      else expectLength(cache.get(key, value), valueBytes);
    }
    return count;
  };
}

export function batches(cache: ByteCache, keys: number, valueBytes: number): Loop {
  const [batch, draws] = [Array.from({ length: BATCH }, keyBuffer), new Draws(keys)];
  return (count) => {
    for (let left = count; left > 0; left -= BATCH) {
      for (const key of batch) numbered(key, draws.next());
      expectLength(cache.getPacked(batch), BATCH * valueBytes);
    }
    return count;
  };
}

interface TextCache {
  get(key: string): string | null | undefined;
  set(key: string, value: string): unknown;
}

/** `prebuilt`: the key strings exist already, with their hashes. */
export function textGets(cache: TextCache, keys: number, prebuilt: boolean): Loop {
  const names = prebuilt ? Array.from({ length: keys }, (_, number) => textKey(number)) : [];
  const value = Buffer.alloc(64, "v");
  for (let number = 0; number < keys; number++)
    cache.set(names[number] ?? textKey(number), value.toString("latin1"));
  const draws = new Draws(keys);
  return (count) => {
    for (let left = count; left > 0; left--) {
      const key = prebuilt ? names[draws.next()] : textKey(draws.next());
      expectLength(cache.get(key)?.length ?? -1, 64);
    }
    return count;
  };
}

/** Reads each key of a trace, and stores it if it is missing. Returns the hits. */
export function readThrough(cache: ByteCache, trace: Int32Array): Loop {
  const [key, value] = [keyBuffer(), Buffer.alloc(64, "v")];
  let at = 0;
  return (count) => {
    let hits = 0;
    for (let left = count; left > 0; left--) {
      if (cache.get(numbered(key, trace[at++ % trace.length]), value) >= 0) hits++;
      else cache.set(key, value);
    }
    return hits;
  };
}
