/** The keyspace as a `Map` of entry objects on V8's heap. */

import { databaseOf } from "../base/databases.ts";
import { NO_MOMENT } from "./clock-marks.ts";
import { ComputedIndex } from "./computed-index.ts";
import { ExpiryIndex } from "./expiry-index.ts";
import {
  type Entry,
  type ExpiryItem,
  type KeyCursor,
  type Keyspace,
  type KeyspaceSnapshot,
  NEVER_MS,
} from "./keyspace.ts";
import { MapEntry, NO_EXPIRY_SLOT, NOT_SHORT } from "./map-entry.ts";
import {
  DATABASE_OVERHEAD_BYTES,
  ENTRY_OVERHEAD_BYTES,
  EXPIRY_OVERHEAD_BYTES,
  OUTSIDE_HEAP_BYTES_MIN,
  valueHeapBytes,
} from "./memory-cost.ts";
import { PreImageSnapshot } from "./pre-image-snapshot.ts";
import { bytesOf, type StoredValue } from "./value-table.ts";

export class MapKeyspace implements Keyspace {
  /** In order of creation: `createdRevision` ascends along it. */
  readonly #entries = new Map<string, MapEntry>();
  readonly #expiries = new ExpiryIndex();
  readonly computed = new ComputedIndex();
  readonly #snapshots: PreImageSnapshot[] = [];
  #lastCreated = 0;
  /** Those of the keys that are in a database above 0, by database. One that was made stays: a scan may rest in it. */
  readonly #others: (Map<string, MapEntry> | undefined)[] = [];
  /** How many these are. */
  #otherKeys = 0;
  keyBytes = 0;
  valueBytes = 0;
  #valueHeapBytes = 0;
  /** Entries whose value is a string outside of V8's heap. Replicas differ in this. */
  readonly #offHeap = new Set<MapEntry>();

  get size(): number {
    return this.#entries.size;
  }

  /** Bytes as limits count them: keys, values and overhead. */
  get accountedBytes(): number {
    const overhead =
      this.size * ENTRY_OVERHEAD_BYTES +
      this.#expiries.size * EXPIRY_OVERHEAD_BYTES +
      this.#otherKeys * DATABASE_OVERHEAD_BYTES;
    return this.keyBytes + this.valueBytes + overhead;
  }

  /** What that takes of V8's heap: more for some sizes of values, and nothing for large strings that were decoded. */
  get heapBytes(): number {
    return this.accountedBytes - this.valueBytes + this.#valueHeapBytes;
  }

  get(key: string): MapEntry | undefined {
    return this.#entries.get(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  insert(key: string, value: StoredValue, version: number, createdRevision: number, heat: number): MapEntry {
    const entry = new MapEntry(value, version, createdRevision, heat);
    this.#entries.set(key, entry);
    this.#lastCreated = createdRevision;
    this.computed.added(key, entry);
    const database = databaseOf(key);
    if (database !== 0) {
      this.#madeFor(database).set(key, entry);
      this.#otherKeys++;
    }
    this.keyBytes += key.length;
    this.#count(value, bytesOf(value), 1);
    return entry;
  }

  /** Notes that the value of `entry` was decoded from a log entry or a snapshot, which puts a large string outside of V8's heap. */
  markOffHeap(entry: MapEntry): void {
    const { value } = entry;
    if (typeof value !== "string" || value.length < OUTSIDE_HEAP_BYTES_MIN || this.#offHeap.has(entry))
      return;
    this.#offHeap.add(entry);
    this.#valueHeapBytes -= valueHeapBytes(value, value.length);
  }

  isOffHeap(entry: MapEntry): boolean {
    return this.#offHeap.has(entry);
  }

  /** Gives an existing key another value. Its place and expiry stay. */
  replace(key: string, entry: MapEntry, value: StoredValue, version: number): void {
    this.willChange(key, entry);
    this.#discount(entry);
    this.#count(value, bytesOf(value), 1);
    entry.value = value;
    this.computed.changed(key);
    entry.version = version;
  }

  willChange(key: string, entry: MapEntry): void {
    if (this.#snapshots.length !== 0) for (const snapshot of this.#snapshots) snapshot.keep(key, entry);
  }

  changed(key: string, entry: MapEntry, bytesBefore: number, version: number): void {
    this.#count(entry.value, bytesOf(entry.value) - bytesBefore, 1);
    this.computed.changed(key);
    entry.version = version;
  }

  remove(key: string, entry: MapEntry): void {
    this.willChange(key, entry);
    if (entry.expirySlot !== NO_EXPIRY_SLOT) this.#expiries.remove(entry.expirySlot);
    this.#entries.delete(key);
    this.computed.removed(key);
    const database = databaseOf(key);
    if (database !== 0) {
      this.#others[database]?.delete(key);
      this.#otherKeys--;
    }
    this.keyBytes -= key.length;
    this.#discount(entry);
  }

  /** Keys in `database`, those included whose time is over. */
  sizeOf(database: number): number {
    return database === 0 ? this.size - this.#otherKeys : (this.#others[database]?.size ?? 0);
  }

  cursor(after = 0, database = 0): KeyCursor {
    return new MapCursor(database === 0 ? this.#entries : this.#madeFor(database), after);
  }

  snapshot(): KeyspaceSnapshot {
    const snapshots = this.#snapshots;
    const snapshot: PreImageSnapshot = new PreImageSnapshot(this, this.#lastCreated, () =>
      snapshots.splice(snapshots.indexOf(snapshot), 1),
    );
    snapshots.push(snapshot);
    return snapshot;
  }

  nextExpiryMs(): number | null {
    return this.#expiries.nextMs();
  }

  dueExpiries(nowMs: number, max: number): ExpiryItem[] {
    return this.#expiries.due(nowMs, max);
  }

  countDue(nowMs: number): number {
    return this.#expiries.countDue(nowMs);
  }

  #madeFor(database: number): Map<string, MapEntry> {
    this.#others[database] ??= new Map();
    return this.#others[database];
  }

  /** Takes the value of `entry` from the totals. */
  #discount(entry: MapEntry): void {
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
  expiryOf(entry: MapEntry): number {
    return entry.expirySlot === NO_EXPIRY_SLOT ? NEVER_MS : this.#expiries.timeOf(entry.expirySlot);
  }

  /** When the key expires in milliseconds since 1970, or {@link NO_MOMENT}. */
  momentOf(entry: MapEntry): number {
    return entry.expirySlot === NO_EXPIRY_SLOT ? NO_MOMENT : this.#expiries.momentOf(entry.expirySlot);
  }

  setExpiry(key: string, entry: MapEntry, expiresAtMs: number, momentMs = NO_MOMENT): void {
    this.willChange(key, entry);
    const slot = entry.expirySlot;
    if (expiresAtMs === NEVER_MS) {
      if (slot === NO_EXPIRY_SLOT) return;
      this.#expiries.remove(slot);
      entry.expirySlot = NO_EXPIRY_SLOT;
    } else if (slot === NO_EXPIRY_SLOT) {
      entry.expirySlot = this.#expiries.add(key, expiresAtMs, momentMs);
    } else {
      this.#expiries.move(slot, expiresAtMs, momentMs);
    }
  }
}

class MapCursor implements KeyCursor {
  readonly #iterator: Iterator<[string, MapEntry], undefined>;
  readonly #after: number;
  key = "";
  entry: Entry = NO_ENTRY;
  walked = 0;

  constructor(entries: ReadonlyMap<string, MapEntry>, after: number) {
    this.#iterator = entries.entries();
    this.#after = after;
  }

  next(): boolean {
    for (let step = this.#iterator.next(); step.done !== true; step = this.#iterator.next()) {
      this.walked++;
      if (step.value[1].createdRevision <= this.#after) continue;
      this.key = step.value[0];
      this.entry = step.value[1];
      return true;
    }
    return false;
  }
}

const NO_ENTRY = new MapEntry("", 0, 0, 0);
