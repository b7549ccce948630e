/**
 * The storage interface: the keys of one shard with their values, versions and expiries. It knows neither commands nor time, and is the only way
 * in which the state machine reaches its data. `test/conformance/keyspace.ts` holds every implementation to it.
 *
 * Replicas apply the same calls and must observe the same results, so nothing here may expose how data lies in memory.
 */

import { databaseOf } from "../../foundation/base/databases.ts";
import { Hash } from "./collections/hash.ts";
import type { ComputedKeys } from "./computed-index.ts";
import type { FieldExpiries } from "./field-expiry-index.ts";
import type { MemoryCosts } from "./memory-cost.ts";
import type { Text } from "./value-bytes.ts";
import type { StoredValue } from "./value-table.ts";

/** The expiry of a key that has none, in machine milliseconds. */
export const NEVER_MS = Number.POSITIVE_INFINITY;

/**
 * A handle on one key. It shows the current state of the key and is valid until the key is removed. Two handles on one key need not be the same
 * object.
 */
export interface Entry {
  /** Reading a string may copy it: use {@link Entry.isString} and {@link Entry.valueBytes} where they suffice. */
  readonly value: StoredValue;
  /** Flat, or paged if it has more than `COPIED_BYTES_MAX` bytes. */
  readonly isString: boolean;
  /** The length of a string, or the accounted size of a collection. */
  readonly valueBytes: number;
  /** Revision of the last change. */
  version: number;
  /** Revision of the change that created the key. Unique, and the order of cursors and snapshots. */
  readonly createdRevision: number;
  readonly hasExpiry: boolean;
  /** How much the key is used on this replica. Not replicated. @see heat.ts */
  heat: number;
}

/** Exactly one of the methods must be called. */
export interface DetachedKey {
  /** Adds the key again, which must be absent. Its value and expiry must then be set anew. */
  reattach(): void;
  release(): void;
}

export interface ExpiryItem {
  readonly key: string;
  /** Machine time in milliseconds. */
  readonly expiresAtMs: number;
}

/** Visits keys in order of creation. Starting anywhere is cheap. It stays valid through any change, and also visits keys that are created meanwhile. */
export interface KeyCursor {
  /** Moves to the next key. Returns false, from then on, when there is none. */
  next(): boolean;
  /** The current key and its entry, after `next` has returned true. */
  readonly key: string;
  readonly entry: Entry;
}

/** A key as it was when a snapshot began. Later changes do not affect it. */
export interface FrozenEntry {
  readonly key: string;
  readonly value: StoredValue;
  readonly version: number;
  readonly createdRevision: number;
  /** {@link NEVER_MS} if the key does not expire. */
  readonly expiresAtMs: number;
  /** @see Keyspace.momentOf */
  readonly momentMs: number;
}

/** Consecutive keys of a snapshot, encoded. The bytes depend only on replicated state. @see engine/key-block.ts */
export interface KeyBlock {
  readonly keys: number;
  /** Keys of the whole snapshot, for sizing the index. */
  readonly totalKeys: number;
  readonly bytes: Uint8Array;
}

/** The keys at one moment, read while the keyspace changes. Close it or read it to its end: until then it makes changes slower. */
export interface KeyspaceSnapshot {
  /** The next key in order of creation; null after the last. */
  next(): FrozenEntry | null;
  /**
   * The next keys as a block that ends with the first key beyond `bytesMax`. Returns null if there is no key, or if its value is too large for a
   * block: call {@link KeyspaceSnapshot.next} then.
   */
  nextBlock(bytesMax: number): KeyBlock | null;
  /** Lets later blocks overwrite the bytes of all that were returned so far. */
  releaseBlocks(): void;
  /** Changed keys whose former state is held for this snapshot, and the memory that takes. */
  readonly keptCount: number;
  readonly keptBytes: number;
  /** An estimate of what only the snapshot keeps alive, including the key that it has returned last. Large collections count with a delay. */
  readonly copiedBytes: number;
  close(): void;
}

/** Receives a string value: as bytes that are valid during the call, as a view of a pooled buffer that it may retain, or as a binary string. */
export interface StringSink {
  bulkBytes(view: DataView, start: number, length: number): void;
  pooledBulk(bytes: Uint8Array): void;
  bulk(value: string): void;
}

/**
 * Access by the bytes of a key, which must be followed by at least 4 more bytes of its view. {@link ByteKeyspace.select} chooses the key that the
 * members below it concern, until the keyspace is changed in any other way.
 */
export interface ByteKeyspace {
  /** Equal for a keyspace and those that it creates. */
  hashOf(key: DataView, start: number, length: number): number;
  /** Loads the records of the first `count` hashes into the processor's cache together, which is faster than one by one. Overwrites `hashes`. */
  prefetch(hashes: Int32Array, count: number): void;
  /** Returns whether the key exists. */
  select(hash: number, key: DataView, start: number, length: number): boolean;
  readonly version: number;
  readonly expiresAtMs: number;
  heat: number;
  /** Returns false if the value is a collection or a paged string. */
  readString(to: StringSink): boolean;
  /** Returns the value if it is a short integer that lies in its record, and otherwise null. */
  readInteger(): number | null;
  /** As {@link Keyspace.replace} if a short string can be replaced without resizing its record; otherwise returns false and changes nothing. */
  overwrite(value: DataView, start: number, length: number, version: number): boolean;
  /** As {@link Keyspace.setExpiry}. Returns false, and changes nothing, while a snapshot is open. */
  setExpiry(expiresAtMs: number, momentMs: number): boolean;
}

/** The keys in byte order. This index is derived state of one replica, and costs nothing until it is built. */
export interface KeyOrder {
  /** The memory of the index. While it is being built, this is the expected size. */
  readonly bytes: number;
  /** The memory that the next {@link KeyOrder.build} adds to that. It is 0 once the index has been begun. */
  readonly bytesToBegin: number;
  /** Indexes about `keysMax` further keys, and returns whether the index is complete. Changes of the keyspace maintain it from then on. */
  build(keysMax: number): boolean;
  drop(): void;
  /** Yields the keys from `from` up to `to`, which is excluded. The index must be complete, and the keyspace must not change meanwhile. */
  keys(from: string, to: string, reverse: boolean): Generator<string, void>;
  /** Returns the number of those keys. */
  count(from: string, to: string): number;
}

export interface Keyspace {
  /** Number of keys, including those that have expired and are not removed yet. */
  readonly size: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Bytes as limits count them: keys, values and a fixed overhead. Equal on all replicas. @see memory-cost.ts */
  accountedBytes(costs: MemoryCosts): number;
  /** Memory in use on V8's heap, and outside it including free space. Replicas differ in both. */
  readonly heapBytes: number;
  readonly offHeapBytes: number;
  /** Whether the keyspace is so near a limit of its structures that it must not grow. Replicas differ in this, by less than the margin. */
  readonly isFull: boolean;
  /** Derived from the keys. */
  readonly computed: ComputedKeys;
  readonly fieldExpiries: FieldExpiries;
  readonly byBytes: ByteKeyspace;
  readonly order: KeyOrder;

  /** {@link Keyspace.size} of one database. */
  sizeOf(database: number): number;
  get(key: string): Entry | undefined;
  has(key: string): boolean;
  /** Whether `entry` came from this keyspace. */
  owns(entry: Entry): boolean;
  /** Adds an absent key, without expiry. `createdRevision` is higher than that of any key added before. */
  insert(
    key: string,
    value: StoredValue | Text,
    version: number,
    createdRevision: number,
    heat: number,
  ): Entry;
  /** Gives a key another value. Its position and expiry stay. */
  replace(key: string, entry: Entry, value: StoredValue | Text, version: number): void;
  /** Must be called before the value of a key is changed in place. Read {@link Entry.value} after it: a string is paged then. */
  willChange(key: string, entry: Entry): void;
  /** Must be called after that. `bytesBefore` is the former {@link Entry.valueBytes}. */
  changed(key: string, entry: Entry, bytesBefore: number, version: number): void;
  remove(key: string, entry: Entry): void;
  /** Removes a key and its expiry, and keeps its place in the order of creation. No cursor or snapshot may be read until that is settled. */
  detach(key: string, entry: Entry): DetachedKey;

  /** When the key expires, or {@link NEVER_MS}. */
  expiryOf(entry: Entry): number;
  /** The same in milliseconds since 1970, or `NO_MOMENT`. It is reported to clients and decides nothing. */
  momentOf(entry: Entry): number;
  setExpiry(key: string, entry: Entry, expiresAtMs: number, momentMs?: number): void;
  /** Keys with an expiry, including those that are due: in all, and in one database. */
  readonly expiring: number;
  expiringIn(database: number): number;
  /** One of them, for a `position` below {@link Keyspace.expiring}. The order differs between replicas. Early positions tend to expire early, and 0 expires first. */
  expiringAt(position: number): ExpiryItem;
  /** The earliest expiry, or null. */
  nextExpiryMs(): number | null;
  /** Up to `max` keys that expire at or before `nowMs`, in no particular order. Costs O(result). */
  dueExpiries(nowMs: number, max: number): ExpiryItem[];
  /** How many keys expire at or before `nowMs`. Costs O(result). */
  countDue(nowMs: number): number;

  /** A cursor over the keys created after revision `after`. With a `database` above 0 it visits only that one; otherwise all. */
  cursor(after?: number, database?: number): KeyCursor;
  /**
   * Visits a few thousand keys at most, in an order that is independent of their names, ages and sizes, and differs between replicas. `position`
   * is 0 or an earlier result. Returns the next position, 0 after the last key, and -1 if `visit` has returned false.
   */
  sample(position: number, visit: (key: string, entry: Entry) => boolean): number;
  /** The revision after which about `share` of the keys were created. An estimate that differs between replicas. */
  revisionBeforeNewest(share: number): number;
  snapshot(): KeyspaceSnapshot;
  /** The sum of {@link KeyspaceSnapshot.copiedBytes} over the open snapshots. */
  readonly copiedBytes: number;
  /**
   * Adds the keys of an untrusted block, and returns the creation revision of the last one. They must be absent, and created after all other keys
   * and not after `revisionMax`. Otherwise it throws `CREMA_PROTOCOL`, and the keyspace must be discarded.
   */
  loadBlock(block: KeyBlock, revisionMax: number, heat: number): number;
  /** Another keyspace of the same kind. */
  createEmpty(): Keyspace;
  /** Lets the keyspace reorganize its memory. To be called now and then, when no collection is being changed. */
  maintain(): void;

  /** Records that the value was decoded from a log entry or snapshot, which places a large string outside V8's heap. */
  markOffHeap(entry: Entry): void;
  isOffHeap(entry: Entry): boolean;
}

/** The value of `entry` if it is a hash with a field that has expired at `nowMs`; otherwise null. */
export function dueHashOf(keyspace: Keyspace, entry: Entry, nowMs: number): Hash | null {
  if (keyspace.fieldExpiries.nextMs > nowMs || entry.isString) return null;
  const { value } = entry;
  return value instanceof Hash && value.nextExpiryMs <= nowMs ? value : null;
}

/** Whether the key has expired at `nowMs`, or is a hash whose fields all have. */
export function hasEnded(keyspace: Keyspace, entry: Entry, nowMs: number): boolean {
  const expiresAtMs = keyspace.expiryOf(entry);
  if (expiresAtMs !== NEVER_MS && expiresAtMs <= nowMs) return true;
  const hash = dueHashOf(keyspace, entry, nowMs);
  return hash !== null && hash.countDue(nowMs) === hash.size;
}

/** The keys that have ended at `nowMs` only because all their fields have expired. */
export function endedHashes(keyspace: Keyspace, nowMs: number): string[] {
  return keyspace.fieldExpiries.dueKeys(nowMs, keyspace.size).filter((key) => {
    const entry = keyspace.get(key) as Entry;
    return keyspace.expiryOf(entry) > nowMs && hasEnded(keyspace, entry, nowMs);
  });
}

/** Keys in `database` that have not ended at `nowMs`. */
export function countLiving(keyspace: Keyspace, database: number, nowMs: number): number {
  const size = keyspace.sizeOf(database);
  if (size === 0) return 0;
  const left = size - endedHashes(keyspace, nowMs).filter((key) => databaseOf(key) === database).length;
  if (size === keyspace.size) return left - keyspace.countDue(nowMs);
  const due = keyspace.dueExpiries(nowMs, keyspace.size);
  return left - due.filter(({ key }) => databaseOf(key) === database).length;
}
