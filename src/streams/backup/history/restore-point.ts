/**
 * The first pass over a history: it finds the last consistent state, and the keys that change after their snapshot.
 * `restored-state.ts` then reads that state.
 */
// @public

import type { SettingChange } from "../../../fleet/cluster/settings/shared-settings.ts";
import type { ClusterId, ShardId } from "../../../foundation/base/ids.ts";
import { childrenOf } from "../../../foundation/sharding/shard-tree.ts";
import { isMerge, isSplit, mergedChildOf } from "../../../storage/shard/changes/change-record.ts";
import type { StreamBatch, StreamEvent } from "../../changes/stream/stream-batch.ts";
import { ChangedKeys } from "./changed-keys.ts";
import type { HistoryItem } from "./history-item.ts";
import { CLOCK_SKEW_MS, EMPTY_TIMELINE, isDivisible, type Timeline, timelineAfter } from "./timeline.ts";

/** With `outline`, the contents of long strings may be replaced by others of the same length. */
export type Detail = "whole" | "outline";

/** Opens a history for reading. Each call yields the same items. */
export type History = (detail?: Detail) => AsyncIterable<HistoryItem>;

/** A stored part of a history is missing, truncated or changed. The items before it are valid. */
export class HistoryDamage extends Error {
  override readonly name = "HistoryDamage";
}

export interface RestorePoint {
  readonly clusterId: ClusterId;
  readonly shardCount: number;
  /** The state includes every write acknowledged before this time. */
  readonly asOfMs: number;
  /** No version in the history is higher. */
  readonly revision: number;
  /** The number of items, from the start of the history, that produce the state. */
  readonly items: number;
  /** The requested time; infinite for the latest state. */
  readonly atMs: number;
  readonly changed: ChangedKeys;
  /** The stream position of the last batch. */
  readonly position: StreamBatch["position"];
  /** The cluster's users and configuration values. */
  readonly settings: readonly SettingChange[];
  readonly hasEventual: boolean;
}

/**
 * Selects the events up to a time. Commits are in causal order, not by time. So a commit is skipped if it is too late or touches a
 * shard that has stopped, and all its shards stop, with the children that it splits off or absorbs.
 */
export class EventSelection {
  readonly #atMs: number;
  readonly #stopped = new Set<ShardId>();
  #wasConsistent = false;

  constructor(atMs: number) {
    this.#atMs = atMs;
  }

  /** Returns the events to apply, or null to stop: the requested time lies within a batch that is consistent only as a whole. */
  select(batch: StreamBatch): readonly StreamEvent[] | null {
    const { events } = batch;
    const wasConsistent = this.#wasConsistent;
    this.#wasConsistent = batch.position.isConsistent;
    const isLate = (event: StreamEvent): boolean => "timeMs" in event && event.timeMs > this.#atMs;
    if (this.#stopped.size === 0 && !events.some(isLate)) return events;
    if (!isDivisible(wasConsistent, batch)) return null;
    return events.filter((event) => {
      const records = "records" in event ? event.records : [];
      const shards = [...records.map(({ shard }) => shard), ...records.filter(isMerge).map(mergedChildOf)];
      if (!isLate(event) && !shards.some((shard) => this.#stopped.has(shard))) return true;
      for (const shard of shards) this.#stopped.add(shard);
      for (const { shard, formerCount, placement } of records.filter(isSplit))
        for (const child of childrenOf(shard, formerCount, placement.shardCount)) this.#stopped.add(child);
      return false;
    });
  }
}

export interface ScanResult {
  /** The last consistent state up to the requested time. It is the state at that time only if the timeline includes it. */
  readonly point: RestorePoint | null;
  /** The damage that ended the history early, or null. */
  readonly damage: HistoryDamage | null;
  /** The timeline of the batches that were read. */
  readonly timeline: Timeline;
  readonly isReadWhole: boolean;
}

export async function findRestorePoint(
  history: History,
  atMs = Number.POSITIVE_INFINITY,
): Promise<ScanResult> {
  const scan = new Scan(atMs);
  const damage = await scan.read(history);
  return { point: scan.point, damage, timeline: scan.timeline, isReadWhole: scan.isReadWhole };
}

class Scan {
  point: RestorePoint | null = null;
  timeline = EMPTY_TIMELINE;
  isReadWhole = false;
  readonly #atMs: number;
  readonly #selection: EventSelection;
  readonly #changed = new ChangedKeys();
  #settings: readonly SettingChange[] = [];
  #hasEventual = false;
  #items = 0;
  #revision = 0;

  constructor(atMs: number) {
    this.#atMs = atMs;
    this.#selection = new EventSelection(atMs);
  }

  async read(history: History): Promise<HistoryDamage | null> {
    try {
      for await (const item of history()) {
        this.#items++;
        this.#hasEventual ||= item.type === "eventual";
        if (item.type === "settings") this.#settings = item.entries;
        if (item.type === "revision") this.#revision = Math.max(this.#revision, item.revision);
        if (item.type === "batch" && !this.#take(item.batch)) return null;
      }
      this.isReadWhole = true;
      return null;
    } catch (error) {
      if (error instanceof HistoryDamage) return error;
      throw error;
    }
  }

  /** Scans one batch. Returns whether later batches can still affect the result. */
  #take(batch: StreamBatch): boolean {
    this.timeline = timelineAfter(this.timeline, batch);
    if (this.timeline.isSetBack && Number.isFinite(this.#atMs)) return false;
    const events = this.#selection.select(batch);
    if (events === null) return false;
    for (const event of events) this.#note(event);
    const { position, asOfMs } = batch;
    if (!position.isConsistent) return true;
    this.point = {
      clusterId: position.cluster,
      shardCount: position.shards.length,
      asOfMs: Math.min(this.#atMs, Math.max(asOfMs, this.point?.asOfMs ?? 0)),
      revision: this.#revision,
      items: this.#items,
      atMs: this.#atMs,
      changed: this.#changed,
      position,
      // Settings have no time of their own.
      settings: this.point !== null && asOfMs > this.#atMs ? this.point.settings : this.#settings,
      hasEventual: this.#hasEventual,
    };
    return asOfMs <= this.#atMs + CLOCK_SKEW_MS;
  }

  #note(event: StreamEvent): void {
    if (event.type === "snapshot-begin") this.#changed.beginSnapshot(event.shard);
    if (event.type !== "commit" && event.type !== "snapshot") return;
    for (const record of event.records) {
      if ("version" in record) this.#revision = Math.max(this.#revision, record.version);
      if (event.type === "commit") this.#changed.note(record);
    }
  }
}
