/** The cluster map for clients of releases that know no merges, or no splits either. */
import type { ClusterMap } from "../cluster-map.ts";
import { servingLayout, withShards } from "../split-commands.ts";

/**
 * Returns the number of shards by which a client of release 0.2.0 routes. That release numbers slot ranges in ascending order, which a split
 * does not. So with crc16 it gets one shard, whose leader relays its requests. That must wait for the end of the first doubling, because
 * a shard that has never split accepts any key.
 */
function shardCountForOldClients({ shardCount, foundingShards, keyHash, split }: ClusterMap): number {
  if (keyHash !== "crc16" || foundingShards === undefined) return shardCount;
  return split?.isDoubling === true && shardCount === 2 * foundingShards ? foundingShards : 1;
}

/** Returns `map` with the shards that a client of release 0.2.0 can route to. */
export function withoutSplits(map: ClusterMap): ClusterMap {
  const { foundingShards: _, split: __, ...unsplit } = map;
  const shardCount = shardCountForOldClients(map);
  return { ...unsplit, shardCount, shards: map.shards.slice(0, shardCount) };
}

/** Returns `map` as if the cluster had been founded with its fewest shards, for clients of releases before 0.5.0. */
export function withoutMerges(map: ClusterMap): ClusterMap {
  const { halvings: _, split, ...serving } = withShards(map, servingLayout(map).shardCount);
  const { target = 0, isPaused = false, isDoubling = false } = split ?? {};
  const isSplit = split?.mergePhase === undefined && (isDoubling || target > serving.shardCount);
  return {
    ...serving,
    ...(isSplit ? { split: { target: Math.max(target, serving.shardCount), isPaused, isDoubling } } : {}),
    placementVersion: map.placementVersion,
    shards: serving.shards.map(({ founding, wanted }) => ({ founding, wanted })),
  };
}
