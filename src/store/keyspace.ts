/**
 * The keys of one shard with their values and expiries, and totals over them. It knows neither commands nor
 * time. It is cleared by creating a new one, so that walks over the old one are not disturbed.
 */
import { databaseOf } from "../base/databases.ts";
import { CacheEntry, NO_EXPIRY_SLOT, NOT_SHORT } from "./entry.ts";
import { NO_MOMENT } from "./clock-marks.ts";
import { ComputedIndex } from "./computed-index.ts";
import { ExpiryIndex } from "./expiry-index.ts";
import {
  DATABASE_OVERHEAD_BYTES,
  ENTRY_OVERHEAD_BYTES,
  EXPIRY_OVERHEAD_BYTES,
  OUTSIDE_HEAP_BYTES_MIN,
  valueHeapBytes,
} from "./memory-cost.ts";
import { bytesOf, type StoredValue } from "./value-table.ts";

/** The expiry of a key that has none, in machine milliseconds. */
export const NEVER_MS = Number.POSITIVE_INFINITY;

export class Keyspace {
  /** In order of creation: `createdRevision` ascends along it. */
  readonly entries = new Map<string, CacheEntry>();
  readonly expiries = new ExpiryIndex();
  readonly computed = new ComputedIndex();
  /** Those of {@link Keyspace.entries} that are in a database above 0, by database. One that was made stays: a scan may rest in it. */
  readonly #others: (Map<string, CacheEntry> | undefined)[] = [];
  /** How many these are. */
  otherKeys = 0;
  keyBytes = 0;
  valueBytes = 0;
  #valueHeapBytes = 0;
  /** Entries whose value is a string outside of V8's heap. Replicas differ in this. */
  readonly #offHeap = new Set<CacheEntry>();

  get size(): number {
    return this.entries.size;
  }

  /** Bytes as limits count them: keys, values and overhead. */
  get accountedBytes(): number {
    const overhead =
      this.size * ENTRY_OVERHEAD_BYTES +
      this.expiries.size * EXPIRY_OVERHEAD_BYTES +
      this.otherKeys * DATABASE_OVERHEAD_BYTES;
    return this.keyBytes + this.valueBytes + overhead;
  }

  /** What that takes of V8's heap: more for some sizes of values, and nothing for large strings that were decoded. */
  get heapBytes(): number {
    return this.accountedBytes - this.valueBytes + this.#valueHeapBytes;
  }

  /** Adds a new key without an expiry. */
  insert(
    key: string,
    value: StoredValue,
    version: number,
    createdRevision: number,
    heat: number,
  ): CacheEntry {
    const entry = new CacheEntry(value, version, createdRevision, heat);
    this.entries.set(key, entry);
    this.computed.added(key, entry);
    const database = databaseOf(key);
    if (database !== 0) {
      this.#madeFor(database).set(key, entry);
      this.otherKeys++;
    }
    this.keyBytes += key.length;
    this.#count(value, bytesOf(value), 1);
    return entry;
  }

  /** Notes that the value of `entry` was decoded from a log entry or a snapshot, which puts a large string outside of V8's heap. */
  markOffHeap(entry: CacheEntry): void {
    const { value } = entry;
    if (typeof value !== "string" || value.length < OUTSIDE_HEAP_BYTES_MIN || this.#offHeap.has(entry))
      return;
    this.#offHeap.add(entry);
    this.#valueHeapBytes -= valueHeapBytes(value, value.length);
  }

  isOffHeap(entry: CacheEntry): boolean {
    return this.#offHeap.has(entry);
  }

  /** Gives an existing key another value. Its place and expiry stay. */
  replace(entry: CacheEntry, value: StoredValue, version: number): void {
    this.#discount(entry);
    this.#count(value, bytesOf(value), 1);
    entry.value = value;
    this.computed.changed(entry);
    entry.version = version;
  }

  /** The collection of an existing key was changed in place. It took `bytesBefore`. */
  changed(entry: CacheEntry, bytesBefore: number, version: number): void {
    this.#count(entry.value, bytesOf(entry.value) - bytesBefore, 1);
    this.computed.changed(entry);
    entry.version = version;
  }

  remove(key: string, entry: CacheEntry): void {
    if (entry.expirySlot !== NO_EXPIRY_SLOT) this.expiries.remove(entry.expirySlot);
    this.entries.delete(key);
    this.computed.removed(key, entry);
    const database = databaseOf(key);
    if (database !== 0) {
      this.#others[database]?.delete(key);
      this.otherKeys--;
    }
    this.keyBytes -= key.length;
    this.#discount(entry);
  }

  /** Keys in `database`, those included whose time is over. */
  sizeOf(database: number): number {
    return database === 0 ? this.size - this.otherKeys : (this.#others[database]?.size ?? 0);
  }

  /** Keys in `database` whose time is not over at `nowMs`. */
  countLiving(database: number, nowMs: number): number {
    const size = this.sizeOf(database);
    if (size === 0) return 0;
    if (size === this.size) return size - this.expiries.countDue(nowMs);
    const due = this.expiries.due(nowMs, this.size);
    return size - due.filter(({ key }) => databaseOf(key) === database).length;
  }

  /** The keys of `database` in order of creation. Those of database 0 stand among all others. */
  entriesFor(database: number): ReadonlyMap<string, CacheEntry> {
    return database === 0 ? this.entries : this.#madeFor(database);
  }

  #madeFor(database: number): Map<string, CacheEntry> {
    this.#others[database] ??= new Map();
    return this.#others[database];
  }

  /** Takes the value of `entry` from the totals. */
  #discount(entry: CacheEntry): void {
    const { value, shortLength } = entry;
    if (shortLength !== NOT_SHORT) this.#count("", shortLength, -1);
    else if (this.#offHeap.size !== 0 && this.#offHeap.delete(entry)) this.valueBytes -= bytesOf(value);
    else this.#count(value, bytesOf(value), -1);
  }

  /** Adds `bytes` of `value` to the totals, or takes them away. */
  #count(value: StoredValue, bytes: number, sign: 1 | -1): void {
    this.valueBytes += sign * bytes;
    this.#valueHeapBytes += sign * valueHeapBytes(value, bytes);
  }

  /** When the key expires, or {@link NEVER_MS}. */
  expiryOf(entry: CacheEntry): number {
    return entry.expirySlot === NO_EXPIRY_SLOT ? NEVER_MS : this.expiries.timeOf(entry.expirySlot);
  }

  /** When the key expires in milliseconds since 1970, or {@link NO_MOMENT}. */
  momentOf(entry: CacheEntry): number {
    return entry.expirySlot === NO_EXPIRY_SLOT ? NO_MOMENT : this.expiries.momentOf(entry.expirySlot);
  }

  setExpiry(key: string, entry: CacheEntry, expiresAtMs: number, momentMs = NO_MOMENT): void {
    const slot = entry.expirySlot;
    if (expiresAtMs === NEVER_MS) {
      if (slot === NO_EXPIRY_SLOT) return;
      this.expiries.remove(slot);
      entry.expirySlot = NO_EXPIRY_SLOT;
    } else if (slot === NO_EXPIRY_SLOT) {
      entry.expirySlot = this.expiries.add(key, expiresAtMs, momentMs);
    } else {
      this.expiries.move(slot, expiresAtMs, momentMs);
    }
  }
}
