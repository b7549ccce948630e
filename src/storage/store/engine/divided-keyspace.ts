/**
 * A keyspace that moves the keys of a future child shard into a keyspace of their own, a few at a time, while it stays in use. When
 * all have moved, the split itself only hands that keyspace over. Each key is in exactly one half, so the data is never held twice.
 * After a merge it moves all keys of the former child into the keyspace of the parent in the same way.
 *
 * Replicas divide at their own pace, so the result of every method must equal that of an undivided keyspace.
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { InvariantError } from "../../../foundation/base/assert.ts";
import { COPIED_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { ComputedKeys } from "../computed-index.ts";
import type { FieldExpiries } from "../field-expiry-index.ts";
import type {
  ByteKeyspace,
  DetachedKey,
  Entry,
  ExpiryItem,
  KeyCursor,
  KeyOrder,
  Keyspace,
  KeyspaceSnapshot,
} from "../keyspace.ts";
import type { MemoryCosts } from "../memory-cost.ts";
import type { Text } from "../value-bytes.ts";
import { kindOf, type StoredValue } from "../value-table.ts";
import {
  type Halves,
  MergedBytes,
  MergedCursor,
  MergedSnapshot,
  mergedComputed,
  mergedFieldExpiries,
  mergedOrder,
} from "./merged-views.ts";

/** Positions of {@link DividedKeyspace.sample} have the half in their lowest bit. */
const HALVES = 2;
/** Moving a key costs as much as this many bytes of its value. */
const KEY_COST_BYTES = 256;
/** Writes outrun a division if they add more than this share of what it examines. */
const ADDED_SHARE_MAX = 1 / 16;

export class DividedKeyspace implements Keyspace, Halves {
  /** The keys that stay, and those that have not been looked at yet. */
  readonly staying: Keyspace;
  readonly leaving: Keyspace;
  readonly computed: ComputedKeys;
  readonly fieldExpiries: FieldExpiries;
  readonly byBytes: ByteKeyspace;
  readonly order: KeyOrder;
  insertions = 0;
  readonly #leaves: (key: string) => boolean;
  /** The cursor over the unexamined keys of `staying`, or null when every key is in its half. */
  #frontier: KeyCursor | null;
  /** The number of keys that were added behind the frontier since {@link keepUp}. */
  #added = 0;
  /** The number of keys that the division has examined, and that were added meanwhile. */
  readonly #totals = { examined: 0, added: 0 };

  /** Takes over `whole` and `target`, which must not be changed directly any more. All keys of `target` were created before those of `whole`. */
  constructor(whole: Keyspace, leaves: (key: string) => boolean, target: Keyspace = whole.createEmpty()) {
    this.staying = whole;
    this.leaving = target;
    this.#leaves = leaves;
    this.#frontier = whole.size === 0 ? null : whole.cursor();
    this.computed = mergedComputed(this);
    this.fieldExpiries = mergedFieldExpiries(this);
    this.byBytes = new MergedBytes(this);
    this.order = mergedOrder(this);
  }

  get isDivided(): boolean {
    return this.#frontier === null;
  }

  /** Whether keys are added so fast that the shard would grow noticeably before the division ends. */
  get isOutrun(): boolean {
    return this.#totals.added > ADDED_SHARE_MAX * this.#totals.examined;
  }

  /** Examines the next keys, about `bytesMax` of them. It invalidates the entries of those that it moves, so it runs between log entries. */
  advance(bytesMax: number): void {
    for (let left = bytesMax; left > 0 && !this.isDivided;) left -= KEY_COST_BYTES + this.#step();
    this.maintain();
  }

  /** Advances by as many keys as were added, so that no rate of writes keeps the division from ending. */
  keepUp(): void {
    this.#totals.added += this.#added;
    for (; this.#added > 0; this.#added--) this.#step();
  }

  get size(): number {
    return this.staying.size + this.leaving.size;
  }

  get keyBytes(): number {
    return this.staying.keyBytes + this.leaving.keyBytes;
  }

  get valueBytes(): number {
    return this.staying.valueBytes + this.leaving.valueBytes;
  }

  accountedBytes(costs: MemoryCosts): number {
    return this.staying.accountedBytes(costs) + this.leaving.accountedBytes(costs);
  }

  get heapBytes(): number {
    return this.staying.heapBytes + this.leaving.heapBytes;
  }

  get offHeapBytes(): number {
    return this.staying.offHeapBytes + this.leaving.offHeapBytes;
  }

  /** Whether a half is full. A merge unites the halves, and is refused beforehand if they would not fit. */
  get isFull(): boolean {
    return this.staying.isFull || this.leaving.isFull;
  }

  get expiring(): number {
    return this.staying.expiring + this.leaving.expiring;
  }

  sizeOf(database: number): number {
    return this.staying.sizeOf(database) + this.leaving.sizeOf(database);
  }

  expiringIn(database: number): number {
    return this.staying.expiringIn(database) + this.leaving.expiringIn(database);
  }

  get(key: string): Entry | undefined {
    return this.staying.get(key) ?? this.leaving.get(key);
  }

  has(key: string): boolean {
    return this.staying.has(key) || this.leaving.has(key);
  }

  owns(entry: Entry): boolean {
    return this.staying.owns(entry) || this.leaving.owns(entry);
  }

  /** Inserts a key. A half takes keys only in order of creation, so a new key waits behind the frontier like all others. */
  insert(
    key: string,
    value: StoredValue | Text,
    version: number,
    createdRevision: number,
    heat: number,
  ): Entry {
    this.insertions++;
    if (this.#frontier !== null) this.#added++;
    const half = this.#frontier === null && this.#leaves(key) ? this.leaving : this.staying;
    return half.insert(key, value, version, createdRevision, heat);
  }

  replace(key: string, entry: Entry, value: StoredValue | Text, version: number): void {
    this.#halfOf(entry).replace(key, entry, value, version);
  }

  willChange(key: string, entry: Entry): void {
    this.#halfOf(entry).willChange(key, entry);
  }

  changed(key: string, entry: Entry, bytesBefore: number, version: number): void {
    this.#halfOf(entry).changed(key, entry, bytesBefore, version);
  }

  remove(key: string, entry: Entry): void {
    this.#halfOf(entry).remove(key, entry);
  }

  detach(key: string, entry: Entry): DetachedKey {
    return this.#halfOf(entry).detach(key, entry);
  }

  expiryOf(entry: Entry): number {
    return this.#halfOf(entry).expiryOf(entry);
  }

  momentOf(entry: Entry): number {
    return this.#halfOf(entry).momentOf(entry);
  }

  setExpiry(key: string, entry: Entry, expiresAtMs: number, momentMs?: number): void {
    this.#halfOf(entry).setExpiry(key, entry, expiresAtMs, momentMs);
  }

  /** Returns an expiring key. The halves alternate while both have keys, and the one with the earliest expiry begins. */
  expiringAt(position: number): ExpiryItem {
    const { staying, leaving } = this;
    const paired = Math.min(staying.expiring, leaving.expiring);
    if (position >= 2 * paired)
      return (staying.expiring > paired ? staying : leaving).expiringAt(position - paired);
    const staysFirst = staying.nextExpiryMs() === this.nextExpiryMs();
    return (staysFirst === (position % 2 === 0) ? staying : leaving).expiringAt(position >>> 1);
  }

  nextExpiryMs(): number | null {
    const [one, other] = [this.staying.nextExpiryMs(), this.leaving.nextExpiryMs()];
    return one === null || other === null ? (one ?? other) : Math.min(one, other);
  }

  dueExpiries(nowMs: number, max: number): ExpiryItem[] {
    const items = this.staying.dueExpiries(nowMs, max);
    return items.length === max ? items : items.concat(this.leaving.dueExpiries(nowMs, max - items.length));
  }

  countDue(nowMs: number): number {
    return this.staying.countDue(nowMs) + this.leaving.countDue(nowMs);
  }

  cursor(after = 0, database = 0): KeyCursor {
    return new MergedCursor(this, after, database);
  }

  sample(position: number, visit: (key: string, entry: Entry) => boolean): number {
    const half = position % HALVES;
    const next = (half === 0 ? this.staying : this.leaving).sample((position - half) / HALVES, visit);
    if (next === 0) return half === 0 ? 1 : 0;
    return next < 0 ? next : next * HALVES + half;
  }

  revisionBeforeNewest(share: number): number {
    return (this.staying.size >= this.leaving.size ? this.staying : this.leaving).revisionBeforeNewest(share);
  }

  snapshot(): KeyspaceSnapshot {
    return new MergedSnapshot(this.staying.snapshot(), this.leaving.snapshot());
  }

  get copiedBytes(): number {
    return this.staying.copiedBytes + this.leaving.copiedBytes;
  }

  loadBlock(): number {
    throw new InvariantError("invariant broken: a snapshot is restored into an undivided keyspace");
  }

  createEmpty(): Keyspace {
    return this.staying.createEmpty();
  }

  maintain(): void {
    this.staying.maintain();
    this.leaving.maintain();
  }

  markOffHeap(entry: Entry): void {
    this.#halfOf(entry).markOffHeap(entry);
  }

  isOffHeap(entry: Entry): boolean {
    return this.#halfOf(entry).isOffHeap(entry);
  }

  #halfOf(entry: Entry): Keyspace {
    return this.leaving.owns(entry) ? this.leaving : this.staying;
  }

  /** Examines one key, and returns the bytes that it has moved. A large value is handed over, not copied. */
  #step(): number {
    const frontier = this.#frontier;
    this.#totals.examined++;
    if (frontier?.next() === true)
      return this.#leaves(frontier.key) ? this.#move(frontier.key, frontier.entry) : 0;
    this.#frontier = null;
    return 0;
  }

  #move(key: string, entry: Entry): number {
    const { staying, leaving } = this;
    this.insertions++;
    const bytes = Math.min(entry.valueBytes, COPIED_BYTES_MAX);
    copyKey(staying, key, entry, leaving, entry.createdRevision);
    staying.remove(key, entry);
    return bytes;
  }
}

/** Adds a key of `from` to `to`, and returns the bytes that it has copied. */
export function copyKey(
  from: Keyspace,
  key: string,
  entry: Entry,
  to: Keyspace,
  createdRevision: number,
): number {
  const { value, version, heat } = entry;
  const copy = to.insert(key, kindOf(value).freeze(value), version, createdRevision, heat);
  if (from.isOffHeap(entry)) to.markOffHeap(copy);
  if (entry.hasExpiry) to.setExpiry(key, copy, from.expiryOf(entry), from.momentOf(entry));
  const tagRecord = from.computed.candidateOf(key);
  if (tagRecord !== undefined) to.computed.restored(key, tagRecord.restoredAtMs);
  return typeof value === "string" ? value.length : 0;
}
