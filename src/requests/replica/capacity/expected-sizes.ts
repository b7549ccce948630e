/**
 * Lets a full cache evict before further replicas have arrived, as when its fleet shrinks. If it began only after installing them, it would
 * exceed its limit by their whole size, refuse writes, and might run out of memory.
 */
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { type GroupId, type ShardId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { CapacityLimits, Holding } from "./capacity-limits.ts";
import { fairShare } from "./fair-share.ts";

/**
 * Returns the bytes of each replica once the `arriving` snapshots are installed. The result is empty if none arrives, or if the node may
 * get room without eviction: a replica is about to move away, or may hold keys that belong to another shard.
 */
export function expectedSizes(
  map: ClusterMap | null,
  groups: Iterable<RaftGroup<unknown>>,
  arriving: ReadonlyMap<GroupId, number>,
): ReadonlyMap<ShardId, number> {
  const sizes = new Map<ShardId, number>();
  if (arriving.size === 0 || map === null || map.split !== undefined) return sizes;
  for (const { id, machine, raft } of groups) {
    const bytes = arriving.get(id) ?? machine.sizeBytes;
    if (id === SYSTEM_GROUP || bytes === 0) continue;
    const shard = shardOfGroup(id);
    const shardCount = machine.splitCount || (map.foundingShards ?? map.shardCount);
    const hasLayout = arriving.has(id) || shardCount === map.shardCount;
    if (!hasLayout || map.shards[shard]?.wanted.includes(raft.self) !== true) return new Map();
    sizes.set(shard, bytes);
  }
  return sizes;
}

/** Returns the shards that must shrink now, with their targets. An excess of up to a quarter of the way to the ceiling can wait. */
export function earlyTargets(
  sizes: ReadonlyMap<ShardId, number>,
  { limit, target, ceiling }: CapacityLimits,
): readonly (readonly [ShardId, Holding])[] {
  const amounts = [...sizes.values()];
  const excess = amounts.reduce((sum, bytes) => sum + bytes, -limit.bytes);
  if (excess <= 0 || 4 * excess <= ceiling.bytes - limit.bytes) return [];
  const level = fairShare(amounts, target.bytes);
  return [...sizes].flatMap(([shard, bytes]) =>
    bytes > level ? [[shard, { bytes: level, entries: Number.POSITIVE_INFINITY }] as const] : [],
  );
}
