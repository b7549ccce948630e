/**
 * What one machine holds of the eventual keyspaces. It takes writes at any time, and what other replicas tell it. It stays when its node comes back under a
 * new id: what was written while the node was cut off is not lost with the node.
 */
import { type BootNonce, bootNonce } from "../../foundation/base/ids.ts";
import { entryBytes, HEAP_COSTS, heapBytesOf } from "../../storage/store/memory-cost.ts";
import { after, HybridClock, type HybridTime, laterTime, TIME_ZERO } from "../crdt/hybrid-clock.ts";
import type { LwwRecord } from "../crdt/lww-map.ts";
import { RecordHash } from "../crdt/record-hash.ts";
import type { Stamp } from "../crdt/stamp.ts";
import { Collection, SETTINGS_ID } from "./collection.ts";
import { dated } from "./migration/undated-tombstones.ts";
import { decodeSettings, type KeyspaceRecord, NO_RECORD, withMarksOf } from "./settings.ts";

/** How long tombstones stay at least: a machine that was cut off for longer loses what it wrote in the time before that. */
export const TOMBSTONES_KEPT_MS = 24 * 60 * 60 * 1_000;

/** Records looked at in one turn of the event loop. */
const SWEPT_AT_ONCE = 5_000;

/** One record with its place. */
export interface KeyedRecord {
  /** Of the collection. */
  readonly id: string;
  readonly key: string;
  readonly record: LwwRecord;
}

/** Hears of every change; undefined: the record is gone. */
export type ReplicaListener = (
  collection: Collection,
  key: string,
  now: LwwRecord | undefined,
  before: LwwRecord | undefined,
) => void;

/** Stores what a replica holds. */
export interface ReplicaKeeper {
  /** Resolves when what the collection `id` holds now is stored; null: it is, or is not to be. Rejects if the storage fails. */
  stored(id: string): Promise<void> | null;
  /** {@link Replica.syncedMs} has changed. */
  syncedChanged(): void;
  /** Resolves when everything is stored. */
  close(): Promise<void>;
}

export class Replica {
  readonly clock: HybridClock;
  readonly tombstonesKeptMs: number;
  readonly #collections = new Map<string, Collection>();
  /** With what is done when there is nothing more to hear. */
  readonly #listeners = new Map<ReplicaListener, () => void>();
  #floorMs = 0;
  /** The floor without the part that this replica has raised while it was the only living member. */
  #sharedFloorMs = 0;
  #syncedMs = Number.POSITIVE_INFINITY;
  #isClosed = false;
  /** Counts old values taken from a replica that may have missed their deletion. Earlier comparisons do not cover them. */
  unverified = 0;
  /** Settings of a keyspace have changed. */
  onSettings: () => void = () => {};
  /** Where it is stored; null: nowhere. */
  keeping: ReplicaKeeper | null = null;
  /** Accounted bytes, and what they take of V8's heap. */
  bytes = 0;
  heapBytes = 0;

  constructor(writer: BootNonce, tombstonesKeptMs = TOMBSTONES_KEPT_MS) {
    this.clock = new HybridClock(writer);
    this.tombstonesKeptMs = tombstonesKeptMs;
  }

  /** The program does not use it any more. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Nothing was ever written here, nor heard of. */
  get isUnused(): boolean {
    for (const { map } of this.#collections.values()) if (map.size > 0) return false;
    return true;
  }

  /** What is older, and not known here, is not taken: all replicas knew it, and it was deleted. @see LwwMap.purge */
  get floorMs(): number {
    return this.#floorMs;
  }

  /**
   * No value here was deleted anywhere before this time. While it is not behind the floor of another replica, that one has purged no tombstone that
   * this one has missed, and an old value that it lacks is not a deleted one.
   */
  get syncedMs(): number {
    return Math.min(this.#syncedMs, this.clock.read(0));
  }

  /** All deletions before `ms` have been applied here. */
  synced(ms: number): void {
    if (ms <= this.#syncedMs) return;
    this.#syncedMs = ms;
    this.keeping?.syncedChanged();
  }

  get keys(): number {
    return this.#sum(({ map }) => map.size - map.tombstones);
  }

  get tombstones(): number {
    return this.#sum(({ map }) => map.tombstones);
  }

  /** By id. */
  get collections(): ReadonlyMap<string, Collection> {
    return this.#collections;
  }

  /** The collection with this id, which is made if there is none. */
  collection(id: string): Collection {
    const known = this.#collections.get(id);
    if (known !== undefined) return known;
    const made: Collection = new Collection(id, this.#floorMs, (key, before, now) => {
      const bytesBefore = this.bytes;
      this.#count(key, before, -1);
      this.#count(key, now, 1);
      made.bytes += this.bytes - bytesBefore;
      if (id === SETTINGS_ID) this.#follow(key, now);
      if (this.#listeners.size > 0)
        for (const listener of this.#listeners.keys()) listener(made, key, now, before);
    });
    this.#collections.set(id, made);
    if (id !== SETTINGS_ID) made.configure(this.keyspace(made.name));
    return made;
  }

  get(id: string, key: string): LwwRecord | undefined {
    return this.#collections.get(id)?.map.get(key);
  }

  /** What is known of the settings of the keyspace `name`. */
  keyspace(name: string): KeyspaceRecord {
    const text = this.get(SETTINGS_ID, name)?.value ?? null;
    return text === null ? NO_RECORD : decodeSettings(text);
  }

  /** The settings record of the keyspace that the collection `id` belongs to; null if it has none. */
  settingsOf(id: string): KeyedRecord | null {
    const key = id.slice(1);
    const record = id === SETTINGS_ID ? undefined : this.get(SETTINGS_ID, key);
    return record === undefined ? null : { id: SETTINGS_ID, key, record };
  }

  /** `value`: null to delete. `expiresMs`: 0 for a value that stays. `above`: @see stampAfter */
  write(
    id: string,
    key: string,
    value: string | null,
    expiresMs: number,
    wallMs: number,
    above: HybridTime | null = null,
  ): KeyedRecord {
    const collection = this.collection(id);
    const known = collection.map.get(key);
    const record = { value, stamp: this.stampAfter(collection, known, wallMs, above), expiresMs };
    collection.map.merge(key, record, known);
    this.#syncedMs = Math.min(this.#syncedMs, record.stamp.ms);
    return { id, key, record };
  }

  /**
   * Returns a new stamp that wins against `known`, against the last drop of the keyspace, and against `above`, which other replicas
   * have reported. Any of them may come from a clock that is far ahead.
   */
  stampAfter(
    collection: Collection,
    known: LwwRecord | undefined,
    wallMs: number,
    above: HybridTime | null = null,
  ): Stamp {
    if (above !== null) this.clock.observe(above, wallMs);
    const horizonMs = collection.horizonMs(0);
    const held = laterTime(known?.stamp ?? TIME_ZERO, above ?? TIME_ZERO);
    return this.clock.next(wallMs, held.ms >= horizonMs ? held : { ms: horizonMs, count: 0 });
  }

  /**
   * Merges a record from another replica or a client. True when it was news. `sourceSyncedMs` is the {@link Replica.syncedMs} of the source, 0 if
   * unknown.
   */
  merge({ id, key, record }: KeyedRecord, wallMs: number, sourceSyncedMs = 0): boolean {
    this.clock.observe(record.stamp, wallMs);
    const { map } = this.collection(id);
    const known = map.get(key);
    if (id === SETTINGS_ID) return this.#mergeSettings(key, record, known);
    if (record.value === null) return map.merge(key, dated(record, known, wallMs), known);
    const isNews =
      sourceSyncedMs >= this.#floorMs ? map.adopt(key, record, known) : map.merge(key, record, known);
    if (isNews) this.#limitSynced(Math.max(sourceSyncedMs, record.stamp.ms), wallMs);
    return isNews;
  }

  /** `listener` hears of all that changes from now on, until the function that is answered is called. `onClose`: nothing comes any more. */
  listen(listener: ReplicaListener, onClose: () => void = () => {}): () => void {
    this.#listeners.set(listener, onClose);
    return () => this.#listeners.delete(listener);
  }

  /** What was deleted before `floorMs` can go. `isAlone`: no other clock has confirmed that time. @see sweep */
  purge(floorMs: number, isAlone = false): void {
    if (!isAlone) this.#sharedFloorMs = Math.max(this.#sharedFloorMs, floorMs);
    if (floorMs <= this.#floorMs) return;
    this.#floorMs = floorMs;
    // What is written from now on must not seem older.
    this.clock.raise(floorMs);
    for (const { map } of this.#collections.values()) map.purge(floorMs);
  }

  /** Whether the floor rests on this node's clock alone. It must not make another replica drop a record. @see checkFloor */
  get hasUncheckedFloor(): boolean {
    return this.#floorMs > this.#sharedFloorMs;
  }

  /**
   * Lowers an unchecked floor to what the clock of another member allows. Either clock may be the wrong one, and the lower floor loses no
   * value.
   */
  checkFloor(peerClockMs: number): void {
    if (!this.hasUncheckedFloor) return;
    const allowedMs = Math.min(this.#floorMs, peerClockMs - this.tombstonesKeptMs);
    this.#lowerFloor(Math.max(this.#sharedFloorMs, allowedMs));
  }

  /**
   * Forgets the floor, as a restart does. Call this before the replica enters another cluster: a floor holds only among the members that agreed on
   * it.
   */
  resetFloor(): void {
    this.#lowerFloor(0);
  }

  /** What has ended by now can go. @see sweep */
  age(wallMs: number): void {
    const nowMs = this.clock.read(wallMs);
    for (const collection of this.#collections.values())
      collection.map.age(collection.horizonMs(nowMs), nowMs);
  }

  /** Removes a part of what can go. True while there is more. */
  sweep(): boolean {
    for (const { map } of this.#collections.values())
      if (map.sweep(SWEPT_AT_ONCE) || map.sweepAged(SWEPT_AT_ONCE)) return true;
    return false;
  }

  /** Takes no more writes. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const onClose of [...this.#listeners.values()]) onClose();
  }

  #lowerFloor(floorMs: number): void {
    this.#floorMs = floorMs;
    this.#sharedFloorMs = floorMs;
    for (const { map } of this.#collections.values()) map.lowerFloor(floorMs);
  }

  #limitSynced(ms: number, wallMs: number): void {
    if (ms < wallMs - this.tombstonesKeptMs) this.unverified++;
    if (ms >= this.#syncedMs) return;
    this.#syncedMs = ms;
    this.keeping?.syncedChanged();
  }

  /** The later settings win, but a drop that their writer had not heard of must not be undone. Settings are never deleted, so no floor applies. */
  #mergeSettings(name: string, record: LwwRecord, known: LwwRecord | undefined): boolean {
    const { map } = this.collection(SETTINGS_ID);
    const isNews = map.adopt(name, record, known);
    const [winner, loser] = isNews ? [record, known] : [known, record];
    if (typeof winner?.value !== "string" || typeof loser?.value !== "string") return isNews;
    const value = winner.value === loser.value ? null : withMarksOf(winner.value, loser.value);
    if (value === null) return isNews;
    return map.adopt(name, { value, stamp: amendedStamp(winner.stamp, value), expiresMs: 0 });
  }

  /** Returns the accounted bytes of one collection. */
  bytesOf(id: string): number {
    return this.#collections.get(id)?.bytes ?? 0;
  }

  #follow(name: string, now: LwwRecord | undefined): void {
    const text = now?.value ?? null;
    const record = text === null ? NO_RECORD : decodeSettings(text);
    for (const collection of this.#collections.values())
      if (collection.id !== SETTINGS_ID && collection.name === name) collection.configure(record);
    this.onSettings();
  }

  #count(key: string, record: LwwRecord | undefined, sign: 1 | -1): void {
    if (record === undefined) return;
    const value = record.value ?? "";
    const bytes = recordBytes(key, value);
    this.bytes += sign * bytes;
    this.heapBytes += sign * (bytes - value.length + heapBytesOf(value.length));
  }

  #sum(measure: (collection: Collection) => number): number {
    let sum = 0;
    for (const collection of this.#collections.values()) sum += measure(collection);
    return sum;
  }
}

/** What the stamp of a value takes, and its place in the ranges. */
const STAMP_BYTES = 100;

/** Accounted bytes of one key with its value, or of a tombstone. */
export function recordBytes(key: string, value: string): number {
  return entryBytes(HEAP_COSTS, key, value.length, false) + STAMP_BYTES;
}

/** Returns the records that a collection has for `keys`, including tombstones. */
export function recordsOf({ id, map }: Collection, keys: Iterable<string>): readonly KeyedRecord[] {
  const records: KeyedRecord[] = [];
  for (const key of keys) {
    const record = map.get(key);
    if (record !== undefined) records.push({ id, key, record });
  }
  return records;
}

/**
 * Returns the stamp for `value`, which amends the write at `stamp`. Only the writer rises, so every later write still wins. It rises by a
 * hash of the value, because repair takes records with equal stamps to be equal.
 */
function amendedStamp(stamp: Stamp, value: string): Stamp {
  const hash = new RecordHash();
  hash.key(value);
  const sum = BigInt(`0x${stamp.writer}`) + BigInt(hash.lane + 1);
  const writer = BigInt.asUintN(64, sum);
  return {
    ...(writer === sum ? stamp : after(stamp)),
    writer: bootNonce(writer.toString(16).padStart(16, "0")),
  };
}
