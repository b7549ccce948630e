/**
 * One stripe: the keys of a range of hashes, with their own index and segments. All methods but `lookUp` need its lock.
 *
 * A thread may be terminated between any two statements. So each change takes effect in one store to memory, and
 * `repair.ts` can finish or undo whatever surrounds it:
 *
 * - A new record is written beyond the end of the tail, and committed before its predecessor is marked dead.
 * - A record that changes in place is first copied to the spare block.
 * - Extents and fragments are claimed before their record is committed, and released after it is marked dead.
 *
 * A write that lacks memory changes nothing and returns {@link NO_ROOM}.
 */

import type { BlockPool } from "./block-pool.ts";
import { type Control, Counter, Field, type StripeState } from "./control.ts";
import { Fragments } from "./fragments.ts";
import type { Ghosts } from "./ghosts.ts";
import type { Journal } from "./journal.ts";
import { copyKey, Key } from "./key.ts";
import type { KeyHash } from "./key-hash.ts";
import {
  advance,
  BLOCK_HEADER_BYTES,
  NONE,
  offsetOf,
  PAYLOAD_BYTES,
  padded,
  Queue,
  usesOffsetOf,
} from "./layout.ts";
import type { Memory } from "./memory.ts";
import { PageIndex } from "./page-index.ts";
import * as records from "./record.ts";
import { ASCII, EXPIRES, EXTENDED, FRAGMENT_BYTES, HEADER_BYTES, NEVER, ValueType } from "./record.ts";
import { SegmentLog } from "./segment-log.ts";
import { copyIn, copyWithin, eachPiece, writeValue } from "./value-bytes.ts";
import {
  ANY_VERSION,
  DONE,
  KEEP_EXPIRY,
  NO_ROOM,
  type Outcome,
  PRESENT,
  REFUSED,
  type Write,
} from "./write.ts";

/** The state that all stripes of a store share within one thread. */
export interface StripeContext {
  readonly memory: Memory;
  readonly control: Control;
  readonly pool: BlockPool;
  readonly hasher: KeyHash;
  /** Highest count of uses; 0 without eviction. */
  readonly usesMax: number;
  /** The keys recently evicted from the probation queue; null unless the policy is `lfu`. */
  readonly ghosts: Ghosts | null;
  entriesMax: number;
  nowMs: () => number;
  readonly defaultTtlMs: number;
  journal: Journal | null;
  /** Called with a record before {@link Stripe.drop} removes it. */
  onDrop: ((stripe: Stripe, key: Key, record: number, reason: "evicted" | "expired") => void) | null;
  /** Blocks that the last write with {@link NO_ROOM} needs; 0 if it met the limit on entries. */
  blocksNeeded: number;
}

/** The expiry of a key that is set now without a time to live. */
export function defaultExpiry({ defaultTtlMs, nowMs }: StripeContext): number {
  return defaultTtlMs === 0 ? NEVER : nowMs() + defaultTtlMs;
}

const NO_EXTENTS: readonly number[] = [];

export class Stripe {
  readonly context: StripeContext;
  readonly memory: Memory;
  readonly state: StripeState;
  readonly index: PageIndex;
  readonly log: SegmentLog;
  readonly fragments: Fragments;
  readonly #usesMax: number;
  readonly #storedKey: Key;
  readonly #claimBlock = (): number => this.context.pool.claim(this.state);

  constructor(context: StripeContext, state: StripeState) {
    this.context = context;
    this.memory = context.memory;
    this.state = state;
    this.index = new PageIndex(context.memory, state, Math.log2(context.control.states.length));
    this.log = new SegmentLog(context.memory, context.pool, state);
    this.fragments = new Fragments(context.memory, this.log);
    this.#usesMax = context.usesMax;
    this.#storedKey = new Key(context.hasher, new DataView(new ArrayBuffer(0)));
  }

  /** The record of a key that has not expired, or none. Changes nothing. */
  lookUp(key: Key): number {
    const record = this.index.find(key);
    return record === NONE || this.isExpired(record) ? NONE : record;
  }

  isExpired(record: number): boolean {
    const view = this.memory.view(record);
    const at = offsetOf(record);
    return (records.flagsOf(view, at) & EXPIRES) !== 0 && records.expiryOf(view, at) <= this.context.nowMs();
  }

  /** Counts a use of the record at `at` for eviction. Needs no lock, and a lost update does no harm. */
  touch(view: DataView, at: number): void {
    if (this.#usesMax === 0) return;
    const counter = this.#counterOf(at);
    const uses = view.getUint8(counter);
    if (uses < this.#usesMax) view.setUint8(counter, uses + 1);
  }

  usesOf(record: number): number {
    return this.memory.view(record).getUint8(this.#counterOf(offsetOf(record)));
  }

  setUses(record: number, uses: number): void {
    if (this.#usesMax !== 0) this.memory.view(record).setUint8(this.#counterOf(offsetOf(record)), uses);
  }

  /** The key of a record. Valid until the next call. */
  keyOf(record: number): Key {
    const view = this.memory.view(record);
    const at = offsetOf(record);
    return this.#storedKey.point(view, at + HEADER_BYTES, records.keyLengthOf(view, at));
  }

  /** As {@link Stripe.lookUp}, but removes an expired record. */
  findForWrite(key: Key): number {
    const record = this.index.find(key);
    if (record === NONE || !this.isExpired(record)) return record;
    this.drop(key, record, "expired");
    return NONE;
  }

  /** Stores a value. `old`: the result of {@link Stripe.findForWrite}. */
  put(key: Key, old: number, write: Write): Outcome {
    if (write.ifVersion !== ANY_VERSION && !this.#meetsCondition(old, write.ifVersion)) return REFUSED;
    let { expiresAtMs } = write;
    if (expiresAtMs === KEEP_EXPIRY)
      expiresAtMs =
        old === NONE ? defaultExpiry(this.context) : records.expiryOf(this.memory.view(old), offsetOf(old));
    const isInPlace = old !== NONE && this.#overwrite(old, write, expiresAtMs);
    if (!isInPlace && !this.#putAtTail(key, old, write, expiresAtMs)) return NO_ROOM;
    this.context.journal?.put(key, write.type, write.value, expiresAtMs);
    return DONE;
  }

  /** Appends to the value of an extended record, and changes its expiry unless that is to be kept. */
  append(key: Key, old: number, write: Write): Outcome {
    const from = records.lengthOf(this.memory.view(old), offsetOf(old));
    const length = from + write.value.length;
    const record = this.#prepareChange(key, old, length, write.expiresAtMs);
    if (record === NONE) return NO_ROOM;
    const view = this.memory.view(record);
    const at = offsetOf(record);
    writeValue(this.memory, record, from, write.value);
    this.#saveUndo(record, records.bodyOf(view, at) - at);
    records.setLengthAndVersion(view, at, length, this.#nextVersion(write));
    if (write.expiresAtMs !== KEEP_EXPIRY) this.#setExpiry(record, write.expiresAtMs);
    this.#dropUndo();
    this.touch(view, at);
    this.context.journal?.append(key, from, write.value, records.expiryOf(view, at));
    return DONE;
  }

  /** Changes when a record expires. The version stays. */
  expire(key: Key, old: number, expiresAtMs: number): Outcome {
    const record = this.#prepareChange(key, old, 0, expiresAtMs);
    if (record === NONE) return NO_ROOM;
    this.#setExpiry(record, expiresAtMs);
    this.context.journal?.expire(key, expiresAtMs);
    return DONE;
  }

  remove(key: Key, record: number): Outcome {
    this.log.kill(record);
    this.index.remove(key.hash, record);
    this.#releaseValue(record);
    this.context.journal?.remove(key);
    return DONE;
  }

  /** Removes an evicted or expired key, and reports it to `onDrop`. */
  drop(key: Key, record: number, reason: "evicted" | "expired"): void {
    this.context.onDrop?.(this, key, record, reason);
    this.remove(key, record);
    this.state.count(reason === "evicted" ? Counter.EVICTIONS : Counter.EXPIRATIONS, 1);
  }

  /** Moves a record or fragment to the tail of a queue, with `uses` as its count. Returns false if not even the spare block is left. */
  relocate(record: number, queue: Queue, uses: number): boolean {
    const size = records.sizeOf(this.memory.view(record), offsetOf(record));
    const copy = this.log.reserve(queue, size, true);
    if (copy === NONE) return false;
    copyWithin(this.memory, record, copy, size);
    if (records.isFragment(this.memory.view(record), offsetOf(record))) this.fragments.replace(record, copy);
    else this.#supersede(this.keyOf(record), record, copy, record);
    this.setUses(copy, uses);
    return true;
  }

  /** Restores a record whose change in place was interrupted. */
  undo(): void {
    const record = this.state.get(Field.UNDO_RECORD);
    if (record === NONE) return;
    copyWithin(this.memory, this.#undoImage, record, this.state.get(Field.UNDO_BYTES));
    this.#copyFragments(record, "restore");
    this.state.set(Field.UNDO_RECORD, NONE);
  }

  /** Whether a key's record, or its absence, meets the condition of a write. */
  #meetsCondition(record: number, ifVersion: number): boolean {
    if (record === NONE) return ifVersion === 0;
    return (
      ifVersion === PRESENT || ifVersion === records.versionOf(this.memory.view(record), offsetOf(record))
    );
  }

  #counterOf(at: number): number {
    return this.memory.isShared ? usesOffsetOf(at) : at + records.RECORD_USES_AT;
  }

  /** Overwrites a record in place if the value fits exactly. Returns whether it did. */
  #overwrite(record: number, write: Write, expiresAtMs: number): boolean {
    const { memory } = this;
    const { value } = write;
    const view = memory.view(record);
    const at = offsetOf(record);
    const start = records.plainValueOf(view, at);
    if (start === 0) return this.#overwriteExtended(record, write, expiresAtMs);
    const flags = records.flagsOf(view, at);
    const capacity = padded(records.lengthOf(view, at));
    if (write.type !== ValueType.BYTES || padded(value.length) !== capacity) return false;
    if (expiresAtMs !== NEVER && (flags & EXPIRES) === 0) return false;
    if (memory.isShared) {
      if (!this.log.ensureSpare()) return false;
      this.#saveUndo(record, start - at + capacity);
    }
    copyIn(memory.bytes(record), start, value);
    records.setLengthAndVersion(view, at, value.length, this.#nextVersion(write));
    if (write.isAscii !== ((flags & ASCII) !== 0))
      records.setHeader(view, at, records.keyLengthOf(view, at), flags ^ ASCII, ValueType.BYTES);
    if ((flags & EXPIRES) !== 0) this.#setExpiry(record, expiresAtMs);
    this.#dropUndo();
    this.touch(view, at);
    return true;
  }

  #overwriteExtended(record: number, write: Write, expiresAtMs: number): boolean {
    const view = this.memory.view(record);
    const at = offsetOf(record);
    const flags = (records.flagsOf(view, at) & ~ASCII) | (write.isAscii ? ASCII : 0);
    const capacity = records.capacityOf(view, at);
    const fitsExactly =
      write.type === ValueType.BYTES &&
      padded(write.value.length) === capacity &&
      records.extentCountOf(view, at) === 0;
    if (!(fitsExactly || write.reusesCapacity) || write.value.length > capacity || !this.#canUndo())
      return false;
    if (expiresAtMs !== NEVER && (flags & EXPIRES) === 0) return false;
    // The undo image does not cover extents.
    if (this.memory.isShared && records.extentCountOf(view, at) > 0) return false;
    this.#saveUndo(record, records.sizeOf(view, at), records.fragmentCountOf(view, at));
    this.#fill(record, records.keyLengthOf(view, at), flags, write);
    this.#setExpiry(record, expiresAtMs);
    this.#dropUndo();
    this.touch(view, at);
    return true;
  }

  #putAtTail(key: Key, old: number, write: Write, expiresAtMs: number): boolean {
    if (old === NONE && !this.#admit(key)) return false;
    const { length } = write.value;
    const isExtended =
      write.type !== ValueType.BYTES ||
      records.sizeFor(key.byteLength, EXPIRES, length, 0) > records.RECORD_BYTES_MAX;
    const flags =
      (isExtended ? EXTENDED : 0) | (write.isAscii ? ASCII : 0) | (expiresAtMs === NEVER ? 0 : EXPIRES);
    const record = this.#allocate(key, this.#queueFor(key, old), flags, length, NO_EXTENTS);
    if (record === NONE) return false;
    const view = this.memory.view(record);
    this.#fill(record, key.byteLength, flags, write);
    if (expiresAtMs !== NEVER) records.setExpiry(view, offsetOf(record), expiresAtMs);
    if (old === NONE) {
      this.fragments.commitOwner(record, NONE);
      this.index.insert(key.hash, record);
      this.setUses(record, 0);
    } else {
      this.#supersede(key, old, record, NONE);
      this.#releaseValue(old);
      this.setUses(record, Math.min(this.usesOf(old) + 1, this.#usesMax));
    }
    return true;
  }

  #queueFor(key: Key, old: number): Queue {
    const { ghosts } = this.context;
    if (ghosts === null) return Queue.MAIN;
    if (old !== NONE) return this.log.queueOf(old);
    return ghosts.has(key.hash) ? Queue.MAIN : Queue.PROBATION;
  }

  /** Whether the limit on entries and the index allow one more key. */
  #admit(key: Key): boolean {
    const { context } = this;
    const isFull = context.entriesMax !== NEVER && context.control.total(Field.ENTRIES) >= context.entriesMax;
    context.blocksNeeded = isFull ? 0 : 1;
    return !isFull && this.index.makeRoom(key.hash, this.#claimBlock);
  }

  #fill(record: number, keyLength: number, flags: number, write: Write): void {
    const view = this.memory.view(record);
    const at = offsetOf(record);
    const version = this.#nextVersion(write);
    writeValue(this.memory, record, 0, write.value);
    records.setHeader(view, at, keyLength, flags, write.type);
    records.setLengthAndVersion(view, at, write.value.length, version);
    if ((flags & EXTENDED) !== 0) records.setOrigin(view, at, version);
  }

  /** Lays out an uncommitted record at the tail, with its key and extents. `inherited` become its first extents. */
  #allocate(key: Key, queue: Queue, flags: number, capacity: number, inherited: readonly number[]): number {
    const extentCount = (flags & EXTENDED) === 0 ? 0 : records.extentCountFor(key.byteLength, capacity);
    this.context.blocksNeeded = extentCount - inherited.length + 1;
    const record = this.log.reserve(
      queue,
      records.sizeFor(key.byteLength, flags, capacity, extentCount),
      false,
    );
    if (record === NONE) return NONE;
    const view = this.memory.view(record);
    const at = offsetOf(record);
    records.setHeader(view, at, key.byteLength, flags, ValueType.BYTES);
    copyKey(key, view, at + HEADER_BYTES);
    if ((flags & EXTENDED) === 0) return record;
    const claimed = this.#claimExtents(extentCount - inherited.length);
    if (claimed === null) return NONE;
    records.setExtension(view, at, capacity, inherited.concat(claimed));
    return record;
  }

  /** Claims `count` blocks as extents. If not all are available, claims none and returns null. */
  #claimExtents(count: number): readonly number[] | null {
    if (count === 0) return NO_EXTENTS;
    if (this.context.pool.free < count) return null;
    const extents: number[] = [];
    while (extents.length < count) {
      const extent = this.#claimBlock();
      if (extent === NONE) {
        for (const claimed of extents) this.context.pool.release(this.state, claimed);
        return null;
      }
      extents.push(extent);
    }
    return extents;
  }

  #releaseValue(record: number): void {
    this.fragments.release(record);
    const view = this.memory.view(record);
    const at = offsetOf(record);
    for (let index = records.extentCountOf(view, at) - 1; index >= 0; index--)
      this.context.pool.release(this.state, records.extentOf(view, at, index));
  }

  /** Returns a record with the same contents that can take `length` bytes and the expiry in place, or none. */
  #prepareChange(key: Key, old: number, length: number, expiresAtMs: number): number {
    const view = this.memory.view(old);
    const at = offsetOf(old);
    const oldFlags = records.flagsOf(view, at);
    const flags = expiresAtMs === KEEP_EXPIRY || expiresAtMs === NEVER ? oldFlags : oldFlags | EXPIRES;
    const capacity = records.capacityOf(view, at);
    this.context.blocksNeeded = 1;
    if (!this.#canUndo()) return NONE;
    if (length <= capacity) return flags === oldFlags ? old : this.#rewrite(key, old, flags, capacity);
    // Whole extents are inherited, not copied, so beyond one block a value grows by one block at a time.
    const wanted = padded(Math.ceil(1.5 * length));
    return this.#rewrite(
      key,
      old,
      flags,
      Math.min(wanted, Math.ceil(length / PAYLOAD_BYTES) * PAYLOAD_BYTES),
    );
  }

  #rewrite(key: Key, old: number, flags: number, capacity: number): number {
    const { memory } = this;
    const oldView = memory.view(old);
    const oldAt = offsetOf(old);
    const inherited = records.extentsOf(oldView, oldAt);
    const record = this.#allocate(key, this.log.queueOf(old), flags, capacity, inherited);
    if (record === NONE) return NONE;
    const view = memory.view(record);
    const at = offsetOf(record);
    const length = records.lengthOf(oldView, oldAt);
    records.setHeader(view, at, key.byteLength, flags, records.typeOf(oldView, oldAt));
    records.setLengthAndVersion(view, at, length, records.versionOf(oldView, oldAt));
    if ((flags & EXPIRES) !== 0) records.setExpiry(view, at, records.expiryOf(oldView, oldAt));
    if ((flags & EXTENDED) !== 0) records.setOrigin(view, at, records.originOf(oldView, oldAt));
    const from = inherited.length * PAYLOAD_BYTES;
    eachPiece(memory, old, from, length - from, (address, offset, done, bytes) =>
      writeValue(memory, record, from + done, memory.window(address, offset, bytes)),
    );
    this.#supersede(key, old, record, NONE);
    this.fragments.release(old);
    this.setUses(record, this.usesOf(old));
    return record;
  }

  #supersede(key: Key, old: number, record: number, movedFrom: number): void {
    this.fragments.commitOwner(record, movedFrom);
    this.log.kill(old);
    this.index.replace(key.hash, old, record);
  }

  #setExpiry(record: number, expiresAtMs: number): void {
    const view = this.memory.view(record);
    if ((records.flagsOf(view, offsetOf(record)) & EXPIRES) === 0) return;
    records.setExpiry(view, offsetOf(record), expiresAtMs);
    this.log.noteExpiry(record);
  }

  #nextVersion(write: Write): number {
    this.state.count(Counter.VERSION, 1);
    write.version = this.state.counter(Counter.VERSION);
    return write.version;
  }

  /** Whether a record may be changed in place. A private store ends with its thread, so it needs no undo image. */
  #canUndo(): boolean {
    return !this.memory.isShared || this.log.ensureSpare();
  }

  get #undoImage(): number {
    return advance(this.state.get(Field.SPARE), BLOCK_HEADER_BYTES);
  }

  #saveUndo(record: number, bytes: number, fragmentCount = 0): void {
    if (!this.memory.isShared) return;
    copyWithin(this.memory, record, this.#undoImage, bytes);
    this.state.set(Field.UNDO_BYTES, bytes);
    this.state.set(Field.UNDO_FRAGMENTS, fragmentCount);
    if (fragmentCount > 0) this.#copyFragments(record, "save");
    this.state.set(Field.UNDO_RECORD, record);
  }

  #copyFragments(record: number, direction: "save" | "restore"): void {
    const { memory, state } = this;
    for (let index = 0; index < state.get(Field.UNDO_FRAGMENTS); index++) {
      const stored = advance(records.fragmentOf(memory.view(record), offsetOf(record), index), HEADER_BYTES);
      const saved = advance(this.#undoImage, state.get(Field.UNDO_BYTES) + index * FRAGMENT_BYTES);
      if (direction === "save") copyWithin(memory, stored, saved, FRAGMENT_BYTES);
      else copyWithin(memory, saved, stored, FRAGMENT_BYTES);
    }
  }

  #dropUndo(): void {
    this.state.set(Field.UNDO_RECORD, NONE);
  }
}
