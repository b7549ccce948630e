/**
 * A member that a forced recovery has removed may return with writes that the cluster lacks. It discards them and files a report.
 * All reports are stored in one shared setting, so the status of any member shows them until an operator acknowledges them or
 * they expire.
 */
import { shardId } from "../../../foundation/base/ids.ts";
import { holdersOf } from "../../../foundation/sharding/shard-tree.ts";
import { restoreSetting } from "./restore-state.ts";
import type { SettingChange, SharedSettings } from "./shared-settings.ts";

const NAME = "discarded";
const REPORTS_MAX = 16;
const EXPIRES_AFTER_MS = 86_400_000;

/** Writes that a node may have acknowledged, and that the cluster lacks after a forced recovery. */
export interface DiscardedWrites {
  /** The id under which the node held them. */
  readonly nodeId: string;
  /** host:port of that node. */
  readonly address: string;
  /** The id of the recovery that forked from the node's history. */
  readonly recoveryId: string;
  /** When the node learned of that recovery, in wall-clock milliseconds. */
  readonly discardedAtMs: number;
  /** The shards whose logs reached further on that node, as inclusive ranges. */
  readonly shards: readonly (readonly [first: number, last: number])[];
  /** The number of shards that `shards` refers to. A stored report may lack it. */
  readonly shardCount?: number;
  /** Whether the node has kept its data in `archive/`. A node in memory mode cannot. */
  readonly archived: boolean;
}

/** The reports that are neither acknowledged nor expired at the time `wallMs`, for a cluster of `shardCount` shards. */
export function discardReports(
  settings: SharedSettings | undefined,
  wallMs: number,
  shardCount?: number,
): readonly DiscardedWrites[] {
  const all: readonly DiscardedWrites[] = JSON.parse(settings?.restore.get(NAME) ?? "[]");
  return all
    .filter(({ discardedAtMs }) => wallMs - discardedAtMs < EXPIRES_AFTER_MS)
    .map((report) => renumbered(report, shardCount));
}

/** Returns `report` with the shards that hold its keys after a split or merge to `shardCount`. */
export function renumbered(report: DiscardedWrites, shardCount: number | undefined): DiscardedWrites {
  const formerCount = report.shardCount;
  if (formerCount === undefined || shardCount === undefined || formerCount === shardCount) return report;
  const shards = shardsIn(report).flatMap((shard) => holdersOf(shardId(shard), formerCount, shardCount));
  return { ...report, shards: rangesOf(shards), shardCount };
}

/**
 * Returns the change that adds `report`, replacing an earlier report of the same node. If there are too many reports, the oldest
 * is dropped and its shards are added to the second oldest.
 */
export function addDiscardReport(
  settings: SharedSettings,
  report: DiscardedWrites,
  wallMs: number,
): SettingChange {
  const all = [...discardReports(settings, wallMs).filter(({ nodeId }) => nodeId !== report.nodeId), report];
  const [oldest, next, ...rest] = all;
  if (all.length <= REPORTS_MAX || oldest === undefined || next === undefined)
    return restoreSetting(NAME, JSON.stringify(all));
  const shards = rangesOf([...shardsIn(renumbered(oldest, next.shardCount)), ...shardsIn(next)]);
  return restoreSetting(NAME, JSON.stringify([{ ...next, shards }, ...rest]));
}

export const ACKNOWLEDGE_DISCARDS: SettingChange = restoreSetting(NAME, null);

/** A report has at most this many ranges. If more are needed, the last range is widened to cover all remaining shards. */
const RANGES_MAX = 32;

/** Returns `shards` as ascending, inclusive ranges. */
export function rangesOf(shards: readonly number[]): DiscardedWrites["shards"] {
  const ranges: [number, number][] = [];
  for (const shard of shards.toSorted((left, right) => left - right)) {
    const last = ranges.at(-1);
    if (last !== undefined && (shard <= last[1] + 1 || ranges.length === RANGES_MAX)) last[1] = shard;
    else ranges.push([shard, shard]);
  }
  return ranges;
}

export function shardsIn({ shards }: Pick<DiscardedWrites, "shards">): readonly number[] {
  return shards.flatMap(([first, last]) => Array.from({ length: last - first + 1 }, (_, at) => first + at));
}
