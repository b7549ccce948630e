/** The cluster map for clients of releases before 0.5.0, which know no merges, recoveries, slow members or members without data. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { ClusterMap, MapMember } from "../cluster-map.ts";
import { isWithoutData } from "../holders.ts";
import { servingLayout, withShards } from "../split-commands.ts";

/** Returns `map` without what a client that `speaks` a version below 5 would refuse as unknown. */
export function mapForOlderClient(map: ClusterMap, speaks: number): ClusterMap {
  const { shared, recoveries: _, ...known } = withoutMerges(map);
  // Such a client would watch eventual keyspaces on a member that has none of their data.
  const holders = map.members.filter(({ nodeId }) => !isWithoutData(map, nodeId));
  return {
    ...(speaks >= SINCE.shardSplits ? known : withoutSplits(known)),
    ...(shared !== undefined && speaks >= SINCE.placementRules
      ? { shared: speaks >= SINCE.backupClaims ? shared : { ...shared, restore: new Map() } }
      : {}),
    members: holders.map((member) => olderMember(member, speaks)),
  };
}

function olderMember(
  { worker, avoidsLeadership: _, slowness: __, ...member }: MapMember,
  speaks: number,
): MapMember {
  return worker === undefined || speaks < SINCE.workers ? member : { ...member, worker };
}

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
function withoutSplits(map: ClusterMap): ClusterMap {
  const { foundingShards: _, split: __, ...unsplit } = map;
  const shardCount = shardCountForOldClients(map);
  return { ...unsplit, shardCount, shards: map.shards.slice(0, shardCount) };
}

/** Returns `map` as if the cluster had been founded with its fewest shards, for clients of releases before 0.5.0. */
function withoutMerges(map: ClusterMap): ClusterMap {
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
