/**
 * The second pass over a history: the state at a restore point, each key once. Keys that never change after their snapshot pass
 * straight through. The others are replayed in a mirror, and follow at the end.
 */
import { databaseOf } from "../../base/databases.ts";
import { bootNonce, type ShardId } from "../../base/ids.ts";
import { Mirror } from "../../changes/stream/mirror.ts";
import { SHARD_WITH_LIBRARIES } from "../../changes/stream/record-filter.ts";
import type { StreamEvent } from "../../changes/stream/stream-batch.ts";
import { SHARD_COMMANDS } from "../../commands/command-table.ts";
import { SETTINGS_ID } from "../../eventual/collection.ts";
import { type KeyedRecord, Replica } from "../../eventual/replica.ts";
import { type HashModulo, ShardMap } from "../../placement/shard-map.ts";
import { CacheMachine } from "../../shard/cache-machine.ts";
import type { ChangeRecord } from "../../shard/changes/change-record.ts";
import { NO_RUNNER } from "../../shard/scripts/script-runner.ts";
import { heirAfter } from "../../shard/split/split-routing.ts";
import { type Collection, collectionKindOf, type StoredValue } from "../../store/value-table.ts";
import type { BackupEntry } from "../../wire/backup/backup-codec.ts";
import { type EventualItem, eventualItems, type SettingsItem } from "./history-item.ts";
import { EventSelection, type History, type RestorePoint } from "./restore-point.ts";
import type { Span } from "./shard-spans.ts";

/** Times to live count from `RestorePoint.asOfMs`. The settings come last. */
export type StatePiece =
  /** Further members of a collection follow it among the entries of the same `shard`. */
  | { readonly type: "keys"; readonly shard: ShardId; readonly entries: readonly BackupEntry[] }
  | { readonly type: "libraries"; readonly sources: readonly string[] }
  | EventualItem
  | SettingsItem;

const SLICE_BYTES = 64 * 1024;

export async function* restoredState(
  history: History,
  point: RestorePoint,
  hashModulo: HashModulo,
): AsyncGenerator<StatePiece> {
  const replay = new Replay(point, hashModulo);
  const selection = new EventSelection(point.atMs);
  const eventual = new Replica(bootNonce("0".repeat(16)));
  let items = 0;
  let isLate = false;
  for await (const item of history()) {
    if (item.type === "eventual" && !isLate)
      for (const keyed of item.records)
        if (keyed.record.stamp.ms <= point.atMs) eventual.merge(keyed, point.asOfMs);
    if (item.type === "batch") {
      for (const event of selection.select(item.batch) ?? []) {
        const entries = replay.take(event);
        if (event.type === "snapshot" && entries.length > 0)
          yield { type: "keys", shard: event.shard, entries };
      }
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
  readonly #hashModulo: HashModulo;
  readonly #mirror: Mirror;
  /** By shard, the span that the history has reached. */
  readonly #spans = new Map<ShardId, Span>();
  /** By the span that it ends, the map of a split. */
  readonly #maps = new Map<Span, ShardMap>();
  /** The collection that each shard's `more` records continue; absent if it has expired. */
  readonly #open = new Map<ShardId, { key: string; remainingMs: number | null; from: number }>();
  #snapshots = 0;

  constructor(point: RestorePoint, hashModulo: HashModulo) {
    const runner = { ...NO_RUNNER, hashModulo };
    this.#point = point;
    this.#hashModulo = hashModulo;
    this.#mirror = new Mirror(() => new CacheMachine({}, null, runner, SHARD_COMMANDS));
  }

  /** Returns the entries of `event` that are final. Only a snapshot has any. */
  take(event: StreamEvent): BackupEntry[] {
    if (event.type === "snapshot-begin") {
      this.#beginSnapshot(event.shard);
      this.#mirror.applyEvent(event);
    }
    const entries: BackupEntry[] = [];
    for (const record of "records" in event ? event.records : []) {
      const { shard } = record;
      const span = this.#spans.get(shard);
      if (span === undefined || span.isReplaced) continue;
      if (record.type === "libraries") {
        if (shard === SHARD_WITH_LIBRARIES) this.libraries = record.sources;
      } else if (event.type === "snapshot" && isValue(record)) {
        const fate = this.#fateOf(span, record.key);
        if (fate === "changed") this.#mirror.applyRecord(record);
        else if (fate === "removed") continue;
        else if (record.type === "more") this.#addMore(entries, shard, record.value);
        else this.#add(entries, shard, record.key, record.value, record.expiresAtMs);
      } else {
        this.#mirror.applyRecord(record);
        if (record.type === "split")
          for (const [heir, next] of span.split?.heirs ?? []) this.#spans.set(heir, next);
      }
    }
    return entries;
  }

  *changedKeys(): Generator<StatePiece, void> {
    for (const shard of this.#spans.keys()) {
      const snapshot = this.#mirror.shard(shard).beginSnapshot("plain");
      for (let chunk = snapshot.next(SLICE_BYTES); chunk !== null; chunk = snapshot.next(SLICE_BYTES)) {
        const entries: BackupEntry[] = [];
        for (const record of chunk.records) {
          if (record.type === "entry")
            this.#add(entries, shard, record.key, record.value, record.expiresAtMs ?? 0);
          if (record.type === "more") this.#addMore(entries, shard, record.value);
        }
        if (entries.length > 0) yield { type: "keys", shard, entries };
      }
    }
  }

  #beginSnapshot(shard: ShardId): void {
    this.#spans.set(shard, this.#point.spans.snapshots[this.#snapshots++] as Span);
    if (shard === SHARD_WITH_LIBRARIES) this.libraries = [];
  }

  /** What becomes of `key`, which is in the snapshot that opens `first`. */
  #fateOf(first: Span, key: string): "final" | "changed" | "removed" {
    for (let span = first; ; span = this.#heirOf(span, key)) {
      if (span.keys.has(key)) return "changed";
      if (span.isReplaced || span.cleared.has(null) || span.cleared.has(databaseOf(key))) return "removed";
      if (span.split === null) return "final";
    }
  }

  #heirOf(span: Span, key: string): Span {
    const { record, heirs } = span.split as NonNullable<Span["split"]>;
    const { shard, formerCount, placement } = record;
    const map =
      this.#maps.get(span) ?? new ShardMap({ ...placement, keyRules: placement.rules }, this.#hashModulo);
    this.#maps.set(span, map);
    return heirs.get(heirAfter(map, shard, formerCount, key)) as Span;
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
