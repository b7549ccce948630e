/**
 * A worker's part of its machine's memory limits follows its part of the machine's shards. With equal parts, a worker would evict
 * keys while it still holds shards that a new worker is about to take, or holds more because the shards do not divide evenly.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";

/** Above 0, and 1 for a member that is alone on its machine. `held`: the shards that have a replica on `self` now. */
export function workerShare(map: ClusterMap | null, self: NodeId, held: Iterable<ShardId>): number {
  const workers = map === null ? [] : workersWith(map, self);
  if (map === null || workers.length < 2) return 1;
  const own = new Set<number>(held);
  const all = new Set<number>(own);
  for (const [shard, { wanted }] of map.shards.entries()) {
    if (wanted.includes(self)) own.add(shard);
    if (wanted.some((node) => workers.includes(node))) all.add(shard);
  }
  return all.size === 0 ? 1 : Math.max(1, own.size) / all.size;
}
