/** The cluster map as a client may see it. */
import { SINCE } from "../base/cluster-version.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { settingsForClients } from "./settings/rule-state.ts";

/** Whether {@link mapForClient} differs from `map`. */
export function needsClientCopy(map: ClusterMap, speaks: number): boolean {
  return speaks < map.clusterVersion || map.shared !== undefined || map.raisedFrom !== undefined;
}

/** A client must not see password hashes, and refuses a map with a field or cluster version that it does not know. */
export function mapForClient(map: ClusterMap, speaks: number): ClusterMap {
  const { shared, raisedFrom: _, ...forClients } = map;
  const hasRules = shared !== undefined && shared.placement.size > 0 && speaks >= SINCE.placementRules;
  return {
    ...(speaks >= SINCE.shardSplits ? forClients : withoutSplits(forClients)),
    ...(hasRules ? { shared: settingsForClients(shared) } : {}),
    ...(speaks >= SINCE.workers ? {} : { members: map.members.map(({ worker: _, ...member }) => member) }),
    clusterVersion: Math.min(speaks, map.clusterVersion),
  };
}

/**
 * The number of shards by which a client of release 0.2.0 routes. That release numbers slot ranges in ascending order, which a split
 * does not. So with crc16 it gets one shard, whose leader relays its requests. That must wait for the end of the first doubling, because
 * a shard that has never split accepts any key.
 */
export function shardCountForOldClients({ shardCount, foundingShards, keyHash, split }: ClusterMap): number {
  if (keyHash !== "crc16" || foundingShards === undefined) return shardCount;
  return split?.isDoubling === true && shardCount === 2 * foundingShards ? foundingShards : 1;
}

function withoutSplits(map: ClusterMap): ClusterMap {
  const { foundingShards: _, split: __, ...unsplit } = map;
  const shardCount = shardCountForOldClients(map);
  return { ...unsplit, shardCount, shards: map.shards.slice(0, shardCount) };
}
