/** The two stores of a flat node: a minimal hash table, and the product's storage engine. The key of a request is its argument 1. */
import { type ArgumentBytes, copyBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { CLUSTER_VERSION_MAX } from "../../../src/foundation/base/cluster-version.ts";
import { SegmentKeyspace } from "../../../src/storage/store/engine/segment-keyspace.ts";
import { HeatMeter, USES_MAX, usesOf } from "../../../src/storage/store/heat.ts";
import type { StringSink } from "../../../src/storage/store/keyspace.ts";
import { costsAt } from "../../../src/storage/store/memory-cost.ts";
import { ValueBytes } from "../../../src/storage/store/value-bytes.ts";
import { ByteBuffer } from "./byte-buffer.ts";

export interface Store {
  /** Passes the value to `to`. Returns false if the key is absent or has expired. */
  get(args: ArgumentBytes, nowMs: number, to: StringSink): boolean;
  /** Stores argument 2. Returns false if the store is full. */
  set(args: ArgumentBytes, expiresAtMs: number): boolean;
  /** Runs after each log entry. */
  maintain(): void;
}

/** A fast hash of the key. Unlike the engine's, it does not resist chosen keys. */
export function quickHash({ view, bytes, starts, lengths }: ArgumentBytes): number {
  const end = starts[1] + lengths[1];
  let hash = 0x811c9dc5 | 0;
  let at = starts[1];
  for (; at + 4 <= end; at += 4) hash = Math.imul(hash ^ (hash >>> 13) ^ view.getInt32(at), 0x5bd1e995);
  for (; at < end; at++) hash = Math.imul(hash ^ bytes[at], 0x01000193);
  return Math.imul(hash ^ (hash >>> 15), 0x5bd1e995) >>> 2;
}

const SLOTS = 2 ** 19;
/** The offsets within a record. The value follows the key. */
const EXPIRY = 0;
const KEY_BYTES = 8;
const VALUE_BYTES = 10;
const CAPACITY = 12;
const KEY = 14;

/** A table of fixed size with linear probing. It never frees memory. */
export class PlainStore implements Store {
  /** Each slot has the hash of its key and the offset of its record, which is -1 while the slot is empty. */
  readonly #slots = new Int32Array(2 * SLOTS).fill(-1);
  readonly #records = new ByteBuffer();
  #size = 0;

  get(args: ArgumentBytes, nowMs: number, to: StringSink): boolean {
    const record = this.#slots[this.#slotOf(args, quickHash(args)) + 1];
    const { view } = this.#records;
    if (record < 0 || view.getFloat64(record + EXPIRY) <= nowMs) return false;
    to.bulkBytes(view, record + KEY + args.lengths[1], view.getUint16(record + VALUE_BYTES));
    return true;
  }

  set(args: ArgumentBytes, expiresAtMs: number): boolean {
    const { starts, lengths } = args;
    const records = this.#records;
    const hash = quickHash(args);
    const slot = this.#slotOf(args, hash);
    let record = this.#slots[slot + 1];
    if (record < 0 && ++this.#size > SLOTS / 2) return false;
    if (record < 0 || records.view.getUint16(record + CAPACITY) < lengths[2]) {
      record = records.extend(KEY + lengths[1] + lengths[2]);
      records.view.setUint16(record + KEY_BYTES, lengths[1]);
      records.view.setUint16(record + CAPACITY, lengths[2]);
      copyBytes(args.view, starts[1], records.view, record + KEY, lengths[1]);
      this.#slots[slot] = hash;
      this.#slots[slot + 1] = record;
    }
    records.view.setFloat64(record + EXPIRY, expiresAtMs);
    records.view.setUint16(record + VALUE_BYTES, lengths[2]);
    copyBytes(args.view, starts[2], records.view, record + KEY + lengths[1], lengths[2]);
    return true;
  }

  maintain(): void {}

  #slotOf({ bytes, starts, lengths }: ArgumentBytes, hash: number): number {
    const { buffer, view } = this.#records;
    for (let slot = 2 * (hash >>> 11); ; slot = (slot + 2) % (2 * SLOTS)) {
      const record = this.#slots[slot + 1];
      if (record < 0) return slot;
      if (this.#slots[slot] !== hash || view.getUint16(record + KEY_BYTES) !== lengths[1]) continue;
      let equal = 0;
      while (equal < lengths[1] && buffer[record + KEY + equal] === bytes[starts[1] + equal]) equal++;
      if (equal === lengths[1]) return slot;
    }
  }
}

const MEMORY_BYTES_MAX = 1024 ** 3;
const COSTS = costsAt(CLUSTER_VERSION_MAX);

export class EngineStore implements Store {
  readonly #keyspace = new SegmentKeyspace([1, 2]);
  readonly #heat: HeatMeter | null;
  #revision = 0;

  /** A limited store checks its size before each write, and records the uses by which keys would be evicted. */
  constructor(isLimited: boolean) {
    this.#heat = isLimited ? new HeatMeter(USES_MAX.lru, null) : null;
  }

  get(args: ArgumentBytes, nowMs: number, to: StringSink): boolean {
    const record = this.#keyspace.byBytes;
    return this.#select(args) && record.expiresAtMs > nowMs && record.readString(to);
  }

  set(args: ArgumentBytes, expiresAtMs: number): boolean {
    const keyspace = this.#keyspace;
    if (this.#heat !== null && keyspace.accountedBytes(COSTS) > MEMORY_BYTES_MAX) return false;
    const version = ++this.#revision;
    const exists = this.#select(args);
    if (exists && keyspace.byBytes.overwrite(args.view, args.starts[2], args.lengths[2], version)) {
      keyspace.byBytes.setExpiry(expiresAtMs, expiresAtMs);
      return true;
    }
    const key = args.stringAt(1);
    const value = new ValueBytes(args.bytes, args.starts[2], args.lengths[2]);
    const entry = exists ? keyspace.get(key) : keyspace.insert(key, value, version, version, 0);
    if (exists) keyspace.replace(key, entry, value, version);
    keyspace.setExpiry(key, entry, expiresAtMs, expiresAtMs);
    return true;
  }

  maintain(): void {
    this.#keyspace.maintain();
  }

  #select({ view, starts, lengths }: ArgumentBytes): boolean {
    const record = this.#keyspace.byBytes;
    if (!record.select(record.hashOf(view, starts[1], lengths[1]), view, starts[1], lengths[1])) return false;
    if (this.#heat !== null) record.heat = this.#heat.used(1, usesOf(record.heat) + 1);
    return true;
  }
}
