/**
 * The storage engine: a keyspace whose data lies outside V8's heap, so that neither its size nor its churn causes long garbage collections.
 *
 * Records lie in the key log in order of creation, the hash index finds them, and the expiry heap orders those that expire. Every write ends
 * with a bounded step of compaction, so there is no background work.
 * @see docs/decisions/0047-storage-engine.md
 */

import { InvariantError } from "../../../foundation/base/assert.ts";
import { DATABASES, databaseOf, NAME_BYTES_MAX } from "../../../foundation/base/databases.ts";
import { writeLatin1 } from "../../../foundation/base/latin1.ts";
import { NO_MOMENT } from "../clock-marks.ts";
import { ComputedIndex, INDEXED_KEYS_MAX } from "../computed-index.ts";
import { FieldExpiryIndex } from "../field-expiry-index.ts";
import {
  type DetachedKey,
  type ExpiryItem,
  type KeyBlock,
  type KeyCursor,
  type Keyspace,
  type KeyspaceSnapshot,
  NEVER_MS,
} from "../keyspace.ts";
import { type MemoryCosts, OUTSIDE_HEAP_BYTES_MIN } from "../memory-cost.ts";
import { isText, type Text } from "../value-bytes.ts";
import { bytesOf, type StoredValue } from "../value-table.ts";
import { BlockLoader, type EngineParts } from "./block-loader.ts";
import { ByteAccess } from "./byte-access.ts";
import { ExpiryHeap } from "./expiry-heap.ts";
import { HashIndex } from "./hash-index.ts";
import { type HashSeed, KeyHasher } from "./key-hasher.ts";
import { KeyLog } from "./key-log.ts";
import { OrderedIndex } from "./ordered-index.ts";
import {
  HEADER_BYTES,
  INLINE_BYTES_MAX,
  inlineStringBytesAt,
  isCollectionAt,
  keyBytesAt,
  NOT_EXPIRING,
  recordBytesFor,
  setHeat,
  setVersion,
} from "./record.ts";
import { databaseAt, keyAt, RecordCursor, RecordEntry, type Records } from "./record-handles.ts";
import { RecordValues } from "./record-values.ts";
import { NO_ADDRESS, offsetOf, SEGMENTS_BYTES_MAX, type Segment, SegmentPool } from "./segment.ts";
import { SegmentSnapshot } from "./segment-snapshot.ts";

/** Up to this length a loop copies a key faster than Node.js does. */
const LOOP_BYTES_MAX = 48;

/** The key that is being looked up, with space for reading beyond its end. All keyspaces share this buffer. */
const wantedBytes = new Uint8Array(NAME_BYTES_MAX + 9);
const wanted = new DataView(wantedBytes.buffer);

export class SegmentKeyspace implements Keyspace, Records {
  readonly computed = new ComputedIndex();
  readonly fieldExpiries: FieldExpiryIndex;
  readonly values: RecordValues;
  readonly byBytes: ByteAccess;
  readonly order: OrderedIndex;
  size = 0;
  keyBytes = 0;
  valueBytes = 0;
  readonly #seed: HashSeed;
  readonly #hasher: KeyHasher;
  readonly #pool = new SegmentPool();
  readonly #index = new HashIndex(this.#pool);
  readonly #expiries = new ExpiryHeap(this.#pool);
  readonly #log = new KeyLog(this.#pool, {
    moved: (from, segment, at) => this.#moved(from, segment, at),
    databaseAt,
  });
  readonly #snapshots: SegmentSnapshot[] = [];
  /** The number of keys in each database except database 0. */
  readonly #databaseKeys: number[] = new Array(DATABASES).fill(0);
  #otherKeys = 0;
  #lastCreated = 0;
  /** The addresses of detached records. */
  readonly #detached = new Set<number>();
  /** The last lookup, until the index changes. A command looks its key up several times: for its cost, its expiry and its value. */
  #lastKey: string | null = null;
  #lastEntry: RecordEntry | undefined;

  constructor(seed: HashSeed) {
    this.#seed = seed;
    this.#hasher = new KeyHasher(seed);
    this.fieldExpiries = new FieldExpiryIndex(this.#hasher.hash(wanted, 0, 0) >>> 1);
    this.values = new RecordValues(this.#pool, this.#log);
    this.order = new OrderedIndex(this.#pool, this);
    this.byBytes = new ByteAccess({
      hasher: this.#hasher,
      pool: this.#pool,
      index: this.#index,
      expiries: this.#expiries,
      values: this.values,
      totals: this,
      hasSnapshots: () => this.#snapshots.length !== 0,
    });
  }

  accountedBytes(costs: MemoryCosts): number {
    const overhead =
      this.size * costs.entryBytes +
      this.#expiries.size * costs.expiryBytes +
      this.#otherKeys * costs.databaseBytes +
      this.computed.guardCount * costs.guardBytes;
    return this.keyBytes + this.valueBytes + overhead;
  }

  get heapBytes(): number {
    return this.values.heapBytes + this.fieldExpiries.heapBytes;
  }

  get offHeapBytes(): number {
    return (
      this.#pool.allocatedBytes +
      this.#index.allocatedBytes +
      this.#expiries.allocatedBytes +
      this.values.allocatedBytes +
      this.order.bytes
    );
  }

  get isFull(): boolean {
    const { guardCount, candidateCount } = this.computed;
    return this.#pool.allocatedBytes >= SEGMENTS_BYTES_MAX || guardCount + candidateCount >= INDEXED_KEYS_MAX;
  }

  get lastCreated(): number {
    return this.#lastCreated;
  }

  sizeOf(database: number): number {
    return database === 0 ? this.size - this.#otherKeys : (this.#databaseKeys[database] ?? 0);
  }

  get(key: string): RecordEntry | undefined {
    if (key === this.#lastKey) return this.#lastEntry;
    const { length } = key;
    if (length > NAME_BYTES_MAX) return undefined;
    writeKey(wantedBytes, wanted, 0, key);
    const address = this.#index.find(this.#hasher.hash(wanted, 0, length), wanted, 0, length);
    this.#lastKey = key;
    this.#lastEntry =
      address === NO_ADDRESS
        ? undefined
        : new RecordEntry(this, key, this.#pool.segmentOf(address), offsetOf(address));
    return this.#lastEntry;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  owns(entry: RecordEntry): boolean {
    return entry.isOf(this);
  }

  insert(
    key: string,
    value: StoredValue | Text,
    version: number,
    createdRevision: number,
    heat: number,
  ): RecordEntry {
    if (createdRevision <= this.#lastCreated || key.length > NAME_BYTES_MAX)
      throw new InvariantError("invariant broken: keys fit their limit and are added in order of creation");
    this.#lastCreated = createdRevision;
    const isFlat = isText(value);
    const valueBytes = isFlat ? value.length : bytesOf(value);
    const inlineBytes = isFlat && valueBytes <= INLINE_BYTES_MAX ? valueBytes : 0;
    const recordBytes = recordBytesFor(key.length, inlineBytes);
    const database = databaseOf(key);
    const segment = this.#log.append(key.length, recordBytes, createdRevision, database);
    const at = segment.usedBytes - recordBytes;
    setVersion(segment.view, at, version);
    setHeat(segment.view, at, heat);
    writeKey(segment.bytes, segment.view, at + HEADER_BYTES, key);
    this.values.write(segment, at, value);
    this.#index.add(this.#hashAt(segment, at), segment.addressOf(at));
    if (this.order.exists) this.order.added(segment, at);
    const entry = new RecordEntry(this, key, segment, at);
    this.#lastKey = key;
    this.#lastEntry = entry;
    this.#count(key, database, valueBytes, 1);
    this.computed.added(key, entry);
    if (!isFlat) this.fieldExpiries.added(key, value);
    return entry;
  }

  replace(key: string, entry: RecordEntry, value: StoredValue | Text, version: number): void {
    if (this.#snapshots.length !== 0) this.#keep(key, entry);
    const segment = entry.locate();
    const { at } = entry;
    const isFlat = isText(value);
    const inlineBytes = inlineStringBytesAt(segment.view, at);
    if (!isFlat) this.fieldExpiries.update(key, value);
    else if (inlineBytes < 0 && isCollectionAt(segment.view, at)) this.fieldExpiries.remove(key);
    const formerBytes = inlineBytes < 0 ? this.values.bytesOf(segment, at) : inlineBytes;
    this.valueBytes += (isFlat ? value.length : bytesOf(value)) - formerBytes;
    this.values.write(segment, at, value);
    setVersion(segment.view, at, version);
    this.computed.changed(key);
    this.#compact();
  }

  willChange(key: string, entry: RecordEntry): void {
    if (this.#snapshots.length !== 0) this.#keep(key, entry);
    this.values.unpack(entry.locate(), entry.at);
    if (this.fieldExpiries.size !== 0) this.fieldExpiries.willChange(entry.value);
  }

  changed(key: string, entry: RecordEntry, bytesBefore: number, version: number): void {
    const segment = entry.locate();
    this.valueBytes += this.values.changed(segment, entry.at) - bytesBefore;
    setVersion(segment.view, entry.at, version);
    this.fieldExpiries.changed(key, entry.value);
    this.computed.changed(key);
  }

  remove(key: string, entry: RecordEntry): void {
    const segment = this.#unlink(key, entry);
    this.#free(key, segment, entry.at);
  }

  detach(key: string, entry: RecordEntry): DetachedKey {
    const segment = this.#unlink(key, entry);
    const { at } = entry;
    const address = segment.addressOf(at);
    this.#detached.add(address);
    return {
      reattach: () => {
        this.#detached.delete(address);
        this.#index.add(this.#hashAt(segment, at), segment.addressOf(at));
        if (this.order.exists) this.order.added(segment, at);
        this.#forgetLookup();
        this.#count(key, databaseOf(key), this.values.bytesOf(segment, at), 1);
        this.computed.added(key, new RecordEntry(this, key, segment, at));
      },
      release: () => {
        this.#detached.delete(address);
        this.#free(key, segment, at);
      },
    };
  }

  isDetached(segment: Segment, at: number): boolean {
    return this.#detached.size !== 0 && this.#detached.has(segment.addressOf(at));
  }

  expiryOf(entry: RecordEntry): number {
    const position = this.#expiries.positionOf(entry.locate(), entry.at);
    return position === NOT_EXPIRING ? NEVER_MS : this.#expiries.timeAt(position);
  }

  momentOf(entry: RecordEntry): number {
    const position = this.#expiries.positionOf(entry.locate(), entry.at);
    return position === NOT_EXPIRING ? NO_MOMENT : this.#expiries.momentAt(position);
  }

  setExpiry(key: string, entry: RecordEntry, expiresAtMs: number, momentMs = NO_MOMENT): void {
    if (this.#snapshots.length !== 0) this.#keep(key, entry);
    const segment = entry.locate();
    const position = this.#expiries.positionOf(segment, entry.at);
    if (expiresAtMs !== NEVER_MS)
      this.#expiries.set(segment.addressOf(entry.at), position, expiresAtMs, momentMs);
    else if (position !== NOT_EXPIRING) this.#expiries.remove(position);
  }

  get expiring(): number {
    return this.#expiries.size;
  }

  expiringIn(database: number): number {
    return this.#expiries.databaseSizes[database] ?? 0;
  }

  expiringAt(position: number): ExpiryItem {
    const address = this.#expiries.addressAt(position);
    const key = keyAt(this.#pool.segmentOf(address), offsetOf(address));
    return { key, expiresAtMs: this.#expiries.timeAt(position) };
  }

  nextExpiryMs(): number | null {
    return this.#expiries.size === 0 ? null : this.#expiries.timeAt(0);
  }

  dueExpiries(nowMs: number, max: number): ExpiryItem[] {
    const items: ExpiryItem[] = [];
    this.#expiries.visitDue(nowMs, max, (position) => items.push(this.expiringAt(position)));
    return items;
  }

  countDue(nowMs: number): number {
    return this.#expiries.visitDue(nowMs, this.size, null);
  }

  cursor(after = 0, database = 0): KeyCursor {
    return new RecordCursor(this, this.#log, after, database);
  }

  sample(position: number, visit: (key: string, entry: RecordEntry) => boolean): number {
    return this.#index.visitPage(position, (address) => {
      const segment = this.#pool.segmentOf(address);
      const key = keyAt(segment, offsetOf(address));
      return visit(key, new RecordEntry(this, key, segment, offsetOf(address)));
    });
  }

  revisionBeforeNewest(share: number): number {
    return this.#log.revisionBeforeNewest(share);
  }

  snapshot(): KeyspaceSnapshot {
    const snapshots = this.#snapshots;
    const snapshot: SegmentSnapshot = new SegmentSnapshot(this, this.#parts(), this.#lastCreated, () =>
      snapshots.splice(snapshots.indexOf(snapshot), 1),
    );
    snapshots.push(snapshot);
    return snapshot;
  }

  get copiedBytes(): number {
    return this.#snapshots.reduce((sum, snapshot) => sum + snapshot.copiedBytes, 0);
  }

  loadBlock(block: KeyBlock, revisionMax: number, heat: number): number {
    const loader = new BlockLoader(this.#parts(), this.#lastCreated, heat);
    this.#forgetLookup();
    this.order.drop();
    loader.load(block, revisionMax);
    this.#lastCreated = loader.lastCreated;
    this.size += block.keys;
    this.keyBytes += loader.keyBytes;
    this.valueBytes += loader.valueBytes;
    for (let database = 1; database < DATABASES; database++) {
      const keys = loader.databaseKeys[database] as number;
      this.#otherKeys += keys;
      this.#databaseKeys[database] = (this.#databaseKeys[database] as number) + keys;
    }
    for (const key of loader.computedKeys) this.computed.added(key, this.get(key) as RecordEntry);
    return loader.lastCreated;
  }

  createEmpty(): Keyspace {
    return new SegmentKeyspace(this.#seed);
  }

  maintain(): void {
    this.values.packIdle();
  }

  markOffHeap(entry: RecordEntry): void {
    if (entry.valueBytes >= OUTSIDE_HEAP_BYTES_MIN) this.values.markOffHeap(entry.locate(), entry.at);
  }

  isOffHeap(entry: RecordEntry): boolean {
    return this.values.isOffHeap(entry.locate(), entry.at);
  }

  #parts(): EngineParts {
    return {
      pool: this.#pool,
      log: this.#log,
      index: this.#index,
      hasher: this.#hasher,
      expiries: this.#expiries,
      values: this.values,
      fieldExpiries: this.fieldExpiries,
    };
  }

  #forgetLookup(): void {
    this.#lastKey = null;
    this.#lastEntry = undefined;
  }

  #hashAt({ view }: Segment, at: number): number {
    return this.#hasher.hash(view, at + HEADER_BYTES, keyBytesAt(view, at));
  }

  #count(key: string, database: number, valueBytes: number, sign: 1 | -1): void {
    this.size += sign;
    this.keyBytes += sign * key.length;
    this.valueBytes += sign * valueBytes;
    if (database === 0) return;
    this.#otherKeys += sign;
    this.#databaseKeys[database] = (this.#databaseKeys[database] as number) + sign;
  }

  #keep(key: string, entry: RecordEntry): void {
    for (const snapshot of this.#snapshots) snapshot.keep(key, entry);
  }

  /** Takes a key out of all indexes and totals, and returns the segment of its record. */
  #unlink(key: string, entry: RecordEntry): Segment {
    if (this.#snapshots.length !== 0) this.#keep(key, entry);
    const segment = entry.locate();
    const { at } = entry;
    const position = this.#expiries.positionOf(segment, at);
    if (position !== NOT_EXPIRING) this.#expiries.remove(position);
    if (isCollectionAt(segment.view, at)) this.fieldExpiries.remove(key);
    this.#count(key, databaseOf(key), this.values.bytesOf(segment, at), -1);
    this.#index.remove(this.#hashAt(segment, at), segment.addressOf(at));
    if (this.order.exists) this.order.removed(segment, at);
    this.#forgetLookup();
    this.computed.removed(key);
    return segment;
  }

  #free(key: string, segment: Segment, at: number): void {
    this.values.release(segment, at);
    this.#log.remove(segment, at, databaseOf(key));
    this.#compact();
  }

  #compact(): void {
    // The index could not follow a detached record that moves.
    if (this.#detached.size === 0) this.#log.compact();
    this.values.compact();
  }

  #moved(from: number, segment: Segment, at: number): void {
    const address = segment.addressOf(at);
    this.#forgetLookup();
    this.#index.move(this.#hashAt(segment, at), from, address);
    if (this.order.exists) this.order.moved(from, segment, at);
    const position = this.#expiries.positionOf(segment, at, from);
    if (position !== NOT_EXPIRING) this.#expiries.setAddress(position, address);
    this.values.moved(segment, at);
  }
}

function writeKey(bytes: Uint8Array, view: DataView, start: number, key: string): void {
  const { length } = key;
  if (length > LOOP_BYTES_MAX) {
    writeLatin1(bytes, start, key);
    return;
  }
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const low = key.charCodeAt(at) | (key.charCodeAt(at + 1) << 8);
    view.setInt32(start + at, low | (key.charCodeAt(at + 2) << 16) | (key.charCodeAt(at + 3) << 24), true);
  }
  for (; at < length; at++) bytes[start + at] = key.charCodeAt(at);
}
