/** The cluster map for clients of release 0.2.0, which know no splits. */
import type { ClusterMap } from "../cluster-map.ts";

/**
 * The number of shards by which a client of release 0.2.0 routes. That release numbers slot ranges in ascending order, which a split
 * does not. So with crc16 it gets one shard, whose leader relays its requests. That must wait for the end of the first doubling, because
 * a shard that has never split accepts any key.
 */
function shardCountForOldClients({ shardCount, foundingShards, keyHash, split }: ClusterMap): number {
  if (keyHash !== "crc16" || foundingShards === undefined) return shardCount;
  return split?.isDoubling === true && shardCount === 2 * foundingShards ? foundingShards : 1;
}

/** `map` with the shards that such a client can route to. */
export function withoutSplits(map: ClusterMap): ClusterMap {
  const { foundingShards: _, split: __, ...unsplit } = map;
  const shardCount = shardCountForOldClients(map);
  return { ...unsplit, shardCount, shards: map.shards.slice(0, shardCount) };
}
