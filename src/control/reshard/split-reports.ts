/** The members' reports on the splits and merges of their replicas, and the progress that follows from them. */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";

const KEY_STATES = ["whole", "dividing", "divided"] as const;

export interface ReplicaSplit {
  readonly shard: ShardId;
  /** The replica leads and has committed an entry of its term, and no slow transaction would hold up its next split or merge. */
  readonly leads: boolean;
  /** @see ShardState.splitCount */
  readonly shardCount: number;
  /** How far the replica's keys are divided for its next split. */
  readonly keys: (typeof KEY_STATES)[number];
  /** @see ReplicaMerges.isReady */
  readonly isMergeReady: boolean;
}

export interface SplitReport {
  readonly replicas: readonly ReplicaSplit[];
}

/** Counts the shards that are ready for the next step: the end of the doubling if one is under way, and otherwise the next doubling. */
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

/** Counts the pairs that are ready for the next step of a merge. A child that its parent has absorbed needs no leader. */
export function readyPairs({ shardCount, split }: ClusterMap, reports: readonly SplitReport[]): number {
  const leaders = reports.flatMap((report) => report.replicas).filter(({ leads }) => leads);
  const ready = new Set<number>(leaders.flatMap(({ shard, isMergeReady }) => (isMergeReady ? shard : [])));
  const led = new Set<number>(leaders.map(({ shard }) => shard));
  const isChildReady = (child: number): boolean =>
    ready.has(child) || (split?.mergePhase === "halving" && !led.has(child));
  return [...ready].filter((shard) => 2 * shard < shardCount && isChildReady(shard + shardCount / 2)).length;
}

const REPLICA = wire.row({
  shard: wire.shardId,
  leads: wire.flag,
  shardCount: wire.shardCount,
  keys: wire.oneOf(KEY_STATES),
  isMergeReady: wire.flag,
});

/** Returns the {@link SplitReport} of a member. */
export const SPLITS = defineQuery("node.splits", {
  response: wire.row({ replicas: wire.list(REPLICA) }),
});
