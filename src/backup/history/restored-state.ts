/**
 * The second pass over a history: the state at a restore point, each key once. Keys that never change after their snapshot pass
 * straight through. The others are replayed in a mirror, and follow at the end.
 */
import { databaseOf } from "../../base/databases.ts";
import { bootNonce, type ShardId } from "../../base/ids.ts";
import { Mirror } from "../../changes/stream/mirror.ts";
import type { StreamEvent } from "../../changes/stream/stream-batch.ts";
import { SHARD_COMMANDS } from "../../commands/command-table.ts";
import { SETTINGS_ID } from "../../eventual/collection.ts";
import { type KeyedRecord, Replica } from "../../eventual/replica.ts";
import { CacheMachine } from "../../shard/cache-machine.ts";
import type { ChangeRecord } from "../../shard/changes/change-record.ts";
import { type Collection, collectionKindOf, type StoredValue } from "../../store/value-table.ts";
import type { BackupEntry } from "../../wire/backup/backup-codec.ts";
import { type EventualItem, eventualItems, type SettingsItem } from "./history-item.ts";
import { EventSelection, type History, type RestorePoint } from "./restore-point.ts";

/** Times to live count from `RestorePoint.asOfMs`. The settings come last. */
export type StatePiece =
  | { readonly type: "keys"; readonly entries: readonly BackupEntry[] }
  | { readonly type: "libraries"; readonly sources: readonly string[] }
  | EventualItem
  | SettingsItem;

const SLICE_BYTES = 64 * 1024;

export async function* restoredState(history: History, point: RestorePoint): AsyncGenerator<StatePiece> {
  const replay = new Replay(point);
  const selection = new EventSelection(point.atMs);
  const eventual = new Replica(bootNonce("0".repeat(16)));
  let items = 0;
  let isLate = false;
  for await (const item of history()) {
    if (item.type === "eventual" && !isLate)
      for (const keyed of item.records)
        if (keyed.record.stamp.ms <= point.atMs) eventual.merge(keyed, point.asOfMs);
    if (item.type === "batch") {
      const entries = (selection.select(item.batch) ?? []).flatMap((event) => replay.take(event));
      if (entries.length > 0) yield { type: "keys", entries };
      isLate ||= item.batch.asOfMs > point.atMs;
    }
    if (++items === point.items) break;
  }
  yield* replay.changedKeys();
  for (const source of replay.libraries) yield { type: "libraries", sources: [source] };
  yield* eventualItems(livingRecords(eventual, point.asOfMs));
  if (point.settings.length > 0) yield { type: "settings", entries: point.settings };
}

/** The settings of keyspaces come first, since they decide where records belong. */
function* livingRecords({ collections }: Replica, nowMs: number): Generator<KeyedRecord, void> {
  for (const [key, record] of collections.get(SETTINGS_ID)?.map.records() ?? [])
    yield { id: SETTINGS_ID, key, record };
  for (const [id, collection] of collections)
    for (const [key, record] of id === SETTINGS_ID ? [] : collection.map.records())
      if (collection.isLiving(record, nowMs)) yield { id, key, record };
}

class Replay {
  /** Of shard 0; every shard has the same ones. */
  libraries: readonly string[] = [];
  readonly #point: RestorePoint;
  readonly #mirror = new Mirror(() => new CacheMachine({}, null, undefined, SHARD_COMMANDS));
  /** The collection that each shard's `more` records continue; absent if it has expired. */
  readonly #open = new Map<ShardId, { key: string; remainingMs: number | null; from: number }>();
  #events = 0;

  constructor(point: RestorePoint) {
    this.#point = point;
  }

  /** Returns the entries of `event` that are final. */
  take(event: StreamEvent): BackupEntry[] {
    this.#events++;
    const entries: BackupEntry[] = [];
    for (const record of "records" in event ? event.records : []) {
      const { shard } = record;
      const changes = this.#point.shards.get(shard);
      if (changes === undefined || this.#events < changes.fromEvent) continue;
      if (record.type === "libraries") {
        if (shard === 0) this.libraries = record.sources;
      } else if (!isValue(record) || changes.keys.has(record.key)) {
        this.#mirror.shard(shard).applyRecord(record);
      } else if (!changes.cleared.has(null) && !changes.cleared.has(databaseOf(record.key))) {
        if (record.type === "more") this.#addMore(entries, shard, record.value);
        else this.#add(entries, shard, record.key, record.value, record.expiresAtMs);
      }
    }
    return entries;
  }

  *changedKeys(): Generator<StatePiece, void> {
    for (const [shard, { keys }] of this.#point.shards) {
      if (keys.size === 0) continue;
      const snapshot = this.#mirror.shard(shard).beginSnapshot("plain");
      for (let chunk = snapshot.next(SLICE_BYTES); chunk !== null; chunk = snapshot.next(SLICE_BYTES)) {
        const entries: BackupEntry[] = [];
        for (const record of chunk.records) {
          if (record.type === "entry")
            this.#add(entries, shard, record.key, record.value, record.expiresAtMs ?? 0);
          if (record.type === "more") this.#addMore(entries, shard, record.value);
        }
        if (entries.length > 0) yield { type: "keys", entries };
      }
    }
  }

  #add(to: BackupEntry[], shard: ShardId, key: string, value: StoredValue, expiresAtMs: number): void {
    const remainingMs = expiresAtMs === 0 ? null : Math.ceil(expiresAtMs - this.#point.asOfMs);
    this.#open.delete(shard);
    if (remainingMs !== null && remainingMs < 1) return;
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

function isValue(record: ChangeRecord): record is Extract<ChangeRecord, { type: "set" | "more" }> {
  return record.type === "set" || record.type === "more";
}

function sizeOf(value: Collection): number {
  return collectionKindOf(value).sizeOf(value);
}
