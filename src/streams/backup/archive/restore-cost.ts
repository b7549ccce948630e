/**
 * Estimates how long a restore takes, so that a full backup replaces a chain before the chain costs much more than the data. The estimates
 * are in milliseconds of an ordinary core, and only their ratios matter. @see docs/decisions/0013-backups.md
 */
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import { bytesOf } from "../../../storage/store/value-table.ts";
import type { RestoringNode } from "../eventual-restore.ts";
import type { HistoryItem } from "../history/history-item.ts";
import { presentSizes } from "../restore/capacity-plan.ts";
import type { Uploads } from "./uploads.ts";

const RECORD_MS = 0.008;
/** A restore executes each command twice: to measure the data, and to write it. */
const COMMAND_MS = 0.012;
const ARGUMENT_MS = 0.001;
export const BYTES_PER_MS = 64 * 1024;
/** The cost of downloading one segment, while many downloads run at once. */
export const SEGMENT_MS = 2;
/** Any restore takes at least this long, since it starts a cluster. */
const START_MS = 600;
/** A chain may cost this many times as much as a full backup. */
const GROWTH_MAX = 2;
/** Below this cost, a chain is not compared with the data. */
export const SMALL_MS = 100;

/**
 * Returns the cost of restoring `item`. `dataMs` is the part that a full backup would cost too, and `changesMs` the part that it
 * would save.
 */
export function costOf(item: HistoryItem): { readonly dataMs: number; readonly changesMs: number } {
  const cost = { dataMs: 0, changesMs: 0 };
  if (item.type === "eventual")
    for (const { key, record } of item.records)
      cost.dataMs += RECORD_MS + (key.length + (record.value?.length ?? 0)) / BYTES_PER_MS;
  for (const event of item.type === "batch" ? item.batch.events : []) {
    let eventMs = 0;
    if ("records" in event) for (const record of event.records) eventMs += recordCostMs(record);
    if (event.type === "commit") cost.changesMs += eventMs;
    else cost.dataMs += eventMs;
  }
  return cost;
}

function recordCostMs(record: ChangeRecord): number {
  let bytes = "key" in record ? record.key.length : 0;
  let costMs = RECORD_MS;
  if (record.type === "set" || record.type === "more") bytes += bytesOf(record.value);
  if (record.type === "libraries") for (const source of record.sources) bytes += source.length;
  if (record.type === "command")
    for (const command of record.commands) {
      costMs += COMMAND_MS + command.length * ARGUMENT_MS;
      for (const argument of command) bytes += argument.length;
    }
  return costMs + bytes / BYTES_PER_MS;
}

/** The data of one full backup. */
export interface DataSample {
  readonly replayMs: number;
  /** The size of the backup in the object store. */
  readonly bytes: number;
}

/**
 * Estimates what a full backup of the present data would cost. It follows the members' accounted sizes, calibrated by the last
 * full backup.
 */
export class DataCost {
  readonly #node: Pick<RestoringNode, "usages" | "router" | "eventual">;
  readonly #uploads: Uploads;
  #sizeMs = SMALL_MS;
  /** The last full backup, and the largest size from its start until the first measurement after it. */
  #sample = { replayMs: 0, bytes: 0, sizeMs: SMALL_MS, isOpen: false };
  #peakMs = SMALL_MS;

  constructor(node: Pick<RestoringNode, "usages" | "router" | "eventual">, uploads: Uploads) {
    this.#node = node;
    this.#uploads = uploads;
  }

  /** The estimated cost as of the last measurement. */
  get ms(): number {
    const { replayMs, bytes, sizeMs } = this.#sample;
    return (this.#sizeMs / sizeMs) * Math.max(sizeMs, replayMs, bytes / this.#uploads.bytesPerMs);
  }

  isOutgrownBy(chainMs: number): boolean {
    return chainMs > START_MS + GROWTH_MAX * this.ms;
  }

  /** Measures the present size of the data. Returns false if the size of some shard is unknown. */
  async measure(): Promise<boolean> {
    const { router, eventual } = this.#node;
    const sizes = presentSizes(await this.#node.usages());
    let sizeMs = SMALL_MS + eventual.replica.bytes / BYTES_PER_MS;
    for (const shard of router.shardMap.ids) {
      const size = sizes.get(shard);
      if (size === undefined) return false;
      sizeMs += size.entries * RECORD_MS + size.bytes / BYTES_PER_MS;
    }
    this.#sizeMs = sizeMs;
    this.#peakMs = Math.max(this.#peakMs, sizeMs);
    if (this.#sample.isOpen) this.#sample = { ...this.#sample, sizeMs: this.#peakMs, isOpen: false };
    return true;
  }

  /** Returns the accounted size of the cluster's data, or null if the size of some shard is unknown. */
  async dataBytes(): Promise<number | null> {
    const { router, eventual } = this.#node;
    const sizes = presentSizes(await this.#node.usages());
    const { ids } = router.shardMap;
    if (!ids.every((shard) => sizes.has(shard))) return null;
    return ids.reduce((sum: number, shard) => sum + (sizes.get(shard)?.bytes ?? 0), eventual.replica.bytes);
  }

  fullBegins(): void {
    this.#peakMs = this.#sizeMs;
  }

  fullCompleted(sample: DataSample): void {
    this.#sample = { ...sample, sizeMs: this.#peakMs, isOpen: true };
  }
}
