/** What members report of the splits of their replicas, and what follows from all reports together. */
import { SHARDS_MAX, type ShardId, shardId } from "../base/ids.ts";
import type { ClusterMap } from "../cluster/cluster-map.ts";
import { WireError } from "../wire/wire-error.ts";

const KEY_STATES = ["whole", "dividing", "divided"] as const;

export interface ReplicaSplit {
  readonly shard: ShardId;
  /** It leads and has committed an entry of its term, and no slow transaction would hold up its next split. */
  readonly leads: boolean;
  /** @see ShardState.splitCount */
  readonly shardCount: number;
  /** How far its keys are divided for its next split. */
  readonly keys: (typeof KEY_STATES)[number];
}

export interface SplitReport {
  readonly replicas: readonly ReplicaSplit[];
  /** A client that does not speak `SINCE.shardSplits` is connected, and may not know the number of shards yet. */
  readonly awaitsClients: boolean;
}

/** The shards that are ready for the next step: for the end of the doubling if one is under way, and otherwise for the next doubling. */
export function readyShards({ shardCount, split }: ClusterMap, reports: readonly SplitReport[]): number {
  const ready = new Set<ShardId>();
  const replicas = reports.flatMap((report) => report.replicas).filter(({ shard }) => shard < shardCount);
  for (const replica of replicas)
    if (replica.leads && (split?.isDoubling ? replica.shardCount >= shardCount : replica.keys === "divided"))
      ready.add(replica.shard);
  // A follower that is still dividing would have to finish before it applies the split.
  if (split?.isDoubling !== true)
    for (const { shard, keys } of replicas) if (keys === "dividing") ready.delete(shard);
  return ready.size;
}

export function encodeSplitReport({ replicas, awaitsClients }: SplitReport): unknown {
  const rows = replicas.map(({ shard, leads, shardCount, keys }) => [shard, leads, shardCount, keys]);
  return [rows, awaitsClients];
}

/** Throws `WireError`. */
export function decodeSplitReport(value: unknown): SplitReport {
  const [rows, awaitsClients] = listOf(value);
  const replicas = listOf(rows).map((row): ReplicaSplit => {
    const [shard, leads, shardCount, state] = listOf(row);
    const keys = KEY_STATES.find((each) => each === state);
    if (keys === undefined || !isCount(shard) || shard === SHARDS_MAX || !isCount(shardCount))
      throw new WireError("malformed split report: invalid replica", 0);
    return { shard: shardId(shard), leads: leads === true, shardCount, keys };
  });
  return { replicas, awaitsClients: awaitsClients === true };
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new WireError("malformed split report: expected a list", 0);
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= SHARDS_MAX;
}
