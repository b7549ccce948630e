/**
 * The state at a restore point, each key once. Values that one record holds pass straight through. A value that commands build is in
 * memory from its first record to its last. Overwritten and removed values are never stored.
 */

import { assert } from "../../../foundation/base/assert.ts";
import { ANY_SHARD, bootNonce, type ShardId } from "../../../foundation/base/ids.ts";
import type { HashModulo } from "../../../foundation/sharding/shard-map.ts";
import { SETTINGS_ID } from "../../../keyspaces/eventual/collection.ts";
import { type KeyedRecord, Replica } from "../../../keyspaces/eventual/replica.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import { LEASED_EXPIRY_MS, type SetRecord } from "../../../storage/shard/changes/change-record.ts";
import { type Collection, collectionKindOf, type StoredValue } from "../../../storage/store/value-table.ts";
import { Mirror } from "../../changes/stream/mirror.ts";
import { SHARD_WITH_LIBRARIES } from "../../changes/stream/record-filter.ts";
import type { StreamEvent } from "../../changes/stream/stream-batch.ts";
import type { BackupEntry } from "../format/backup-codec.ts";
import {
  FinalRecords,
  hasKeyOf,
  type KeyRecord,
  LAST,
  RecordMarks,
  scratchShard,
  slicesOf,
} from "./final-records.ts";
import { type EventualItem, eventualItems, type SettingsItem } from "./history-item.ts";
import { type Detail, EventSelection, type History, type RestorePoint } from "./restore-point.ts";

/** A piece of a restored state. TTLs count from `RestorePoint.asOfMs`. Placement rules come first, and other settings last. */
export type StatePiece =
  /** Further members of a collection follow it among the entries of the same `shard`. Without entries, it only lets the caller pause. */
  | { readonly type: "keys"; readonly shard: ShardId; readonly entries: readonly BackupEntry[] }
  | { readonly type: "libraries"; readonly sources: readonly string[] }
  | EventualItem
  | SettingsItem;

/** Finished collections are yielded once they reach this total size. */
const FINISHED_BYTES_MAX = 1024 * 1024;

export function restoredState(
  history: History,
  point: RestorePoint,
  hashModulo: HashModulo,
): AsyncGenerator<StatePiece> {
  return new StateReader(history, point, hashModulo).pieces();
}

/** Reads a state any number of times. The first time takes an extra pass over the history. */
export class StateReader {
  readonly point: RestorePoint;
  readonly #history: History;
  readonly #hashModulo: HashModulo;
  #marks: RecordMarks | null = null;

  constructor(history: History, point: RestorePoint, hashModulo: HashModulo) {
    this.point = point;
    this.#history = history;
    this.#hashModulo = hashModulo;
  }

  async *pieces(detail: Detail = "whole"): AsyncGenerator<StatePiece> {
    const { point } = this;
    const rules = point.settings.filter(({ kind }) => kind === "placement");
    const settings = point.settings.filter(({ kind }) => kind === "user" || kind === "config");
    if (rules.length > 0) yield { type: "settings", entries: rules };
    this.#marks ??= yield* this.#findMarks();
    const replay = new Replay(point, this.#marks, this.#hashModulo);
    const eventual = new Replica(bootNonce("0".repeat(16)));
    for await (const item of this.#selected(detail)) {
      if (item.type === "events") yield* replay.take(item.events);
      else
        for (const keyed of item.records)
          eventual.merge(withoutExpiredValue(keyed, point.asOfMs), point.asOfMs);
    }
    yield* replay.finishedCollections();
    for (const source of replay.libraries) yield { type: "libraries", sources: [source] };
    yield* eventualItems(livingRecords(eventual, point.asOfMs));
    if (settings.length > 0) yield { type: "settings", entries: settings };
  }

  async *#findMarks(): AsyncGenerator<StatePiece, RecordMarks> {
    const marks = new RecordMarks();
    if (this.point.changed.isEmpty) return marks;
    const final = new FinalRecords(this.point, this.#hashModulo);
    for await (const item of this.#selected("outline"))
      if (item.type === "events") for (const event of item.events) final.take(event);
    for (const _ of final.mark(marks)) yield { type: "keys", shard: ANY_SHARD, entries: [] };
    return marks;
  }

  /** The part of the history that leads to the restore point. */
  async *#selected(
    detail: Detail,
  ): AsyncGenerator<EventualItem | { readonly type: "events"; readonly events: readonly StreamEvent[] }> {
    const { atMs } = this.point;
    const selection = new EventSelection(atMs);
    let items = 0;
    let isLate = false;
    for await (const item of this.#history(detail)) {
      if (item.type === "eventual" && !isLate)
        yield { type: "eventual", records: item.records.filter(({ record }) => record.stamp.ms <= atMs) };
      if (item.type === "batch") {
        yield { type: "events", events: selection.select(item.batch) ?? [] };
        isLate ||= item.batch.asOfMs > atMs;
      }
      if (++items === this.point.items) return;
    }
  }
}

/** An expired record still has to win against older ones, so it stays as a tombstone, as on a serving node. */
function withoutExpiredValue(keyed: KeyedRecord, nowMs: number): KeyedRecord {
  const { value, stamp, expiresMs } = keyed.record;
  if (value === null || expiresMs === 0 || expiresMs > nowMs) return keyed;
  return { ...keyed, record: { value: null, stamp, expiresMs: 0 } };
}

/** Yields the live records. The settings of keyspaces come first, since they decide where records belong. */
function* livingRecords({ collections }: Replica, nowMs: number): Generator<KeyedRecord, void> {
  for (const [key, record] of collections.get(SETTINGS_ID)?.map.records() ?? [])
    yield { id: SETTINGS_ID, key, record };
  for (const [id, collection] of collections)
    for (const [key, record] of id === SETTINGS_ID ? [] : collection.map.records())
      if (collection.isLiving(record, nowMs)) yield { id, key, record };
}

class Replay {
  /** The function libraries of shard 0; every shard has the same ones. */
  libraries: readonly string[] = [];
  readonly #point: RestorePoint;
  readonly #hashModulo: HashModulo;
  readonly #marks: RecordMarks;
  /** The keys between their first and their last record. */
  readonly #unfinished: Mirror;
  /** Finished collections. A snapshot of this machine cuts the large ones into pieces. */
  #finished: CacheMachine;
  /** The collection that each shard's `more` records continue; absent if it has expired. */
  readonly #open = new Map<ShardId, { key: string; remainingMs: number | null; from: number }>();
  #number = 0;

  constructor(point: RestorePoint, marks: RecordMarks, hashModulo: HashModulo) {
    this.#point = point;
    this.#marks = marks;
    this.#hashModulo = hashModulo;
    this.#unfinished = new Mirror(() => scratchShard(hashModulo));
    this.#finished = scratchShard(hashModulo);
  }

  /** Yields the entries that `events` complete. */
  *take(events: readonly StreamEvent[]): Generator<StatePiece, void> {
    const strings: BackupEntry[] = [];
    for (const event of events) {
      if (event.type === "snapshot-begin") {
        if (event.shard === SHARD_WITH_LIBRARIES) this.libraries = [];
        this.#unfinished.applyEvent(event);
      }
      const entries: BackupEntry[] = [];
      for (const record of "records" in event ? event.records : []) {
        this.#number++;
        if (record.type === "libraries") {
          if (record.shard === SHARD_WITH_LIBRARIES) this.libraries = record.sources;
        } else if (!("key" in record)) this.#unfinished.applyRecord(record);
        else if (event.type === "commit" || this.#point.changed.mayHave(record.key))
          this.#replay(strings, record);
        else if (record.type === "more") this.#addMore(entries, record.shard, record.value);
        else if (record.type === "set")
          this.#add(entries, record.shard, record.key, record.value, record.expiresAtMs);
      }
      if (event.type === "snapshot" && entries.length > 0)
        yield { type: "keys", shard: event.shard, entries };
    }
    if (strings.length > 0) yield { type: "keys", shard: ANY_SHARD, entries: strings };
    if (this.#finished.accountedBytes >= FINISHED_BYTES_MAX) yield* this.finishedCollections();
  }

  *finishedCollections(): Generator<StatePiece, void> {
    for (const records of slicesOf(this.#finished)) {
      const entries: BackupEntry[] = [];
      for (const record of records) {
        if (record.type === "entry")
          this.#add(entries, ANY_SHARD, record.key, record.value, record.expiresAtMs ?? 0);
        if (record.type === "more") this.#addMore(entries, ANY_SHARD, record.value);
      }
      if (entries.length > 0) yield { type: "keys", shard: ANY_SHARD, entries };
    }
    this.#finished = scratchShard(this.#hashModulo);
  }

  #replay(strings: BackupEntry[], record: KeyRecord): void {
    const marks = this.#marks.of(this.#number);
    if (
      marks === 0 &&
      (record.type === "set" || record.type === "delete" || !hasKeyOf(this.#unfinished, record))
    )
      return;
    const isLast = (marks & LAST) !== 0;
    if (!isLast || record.type !== "set") this.#unfinished.applyRecord(record);
    if (!isLast) return;
    const whole = record.type === "set" ? record : this.#takeOut(record);
    if (typeof whole.value === "string")
      this.#add(strings, ANY_SHARD, whole.key, whole.value, whole.expiresAtMs);
    else this.#finished.applyRecord(whole);
  }

  #takeOut({ shard, sequence, key }: KeyRecord): SetRecord {
    // The time of a mirror stays 0, so the remaining time is the time of expiry.
    const { value, version, remainingMs } = this.#unfinished.shard(shard).copyOfKey(key, 0);
    assert(value !== null, "a key exists after its last record");
    this.#unfinished.applyRecord({ type: "delete", shard, sequence, key, reason: "deleted" });
    return { type: "set", shard, sequence, key, value, version, expiresAtMs: Math.max(0, remainingMs) };
  }

  #add(to: BackupEntry[], shard: ShardId, key: string, value: StoredValue, expiresAtMs: number): void {
    const remainingMs = expiresAtMs === 0 ? null : Math.ceil(expiresAtMs - this.#point.asOfMs);
    this.#open.delete(shard);
    // No process would end the lease of a restored key.
    if ((remainingMs !== null && remainingMs < 1) || expiresAtMs === LEASED_EXPIRY_MS) return;
    to.push({ key, value, remainingMs });
    if (typeof value !== "string") this.#open.set(shard, { key, remainingMs, from: sizeOf(value) });
  }

  #addMore(to: BackupEntry[], shard: ShardId, value: Collection): void {
    const open = this.#open.get(shard);
    if (open === undefined) return;
    to.push({ ...open, value });
    open.from += sizeOf(value);
  }
}

function sizeOf(value: Collection): number {
  return collectionKindOf(value).sizeOf(value);
}
