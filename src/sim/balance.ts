/** Whether a fleet has finished rebalancing: no split is in progress, and every shard has its planned replicas and leader. */

import { leaderOrder } from "../fleet/cluster/leader-order.ts";
import { placementPlan } from "../fleet/cluster/rebalancing/placement-plan.ts";
import { sameSet } from "../fleet/cluster/rebalancing/replica-lists.ts";
import { groupOfShard, shardId } from "../foundation/base/ids.ts";
import { whatIsMissing } from "./calm.ts";
import type { Fleet } from "./fleet.ts";

/** Describes the rebalancing that remains, or returns null if there is none. */
export function findImbalance(fleet: Fleet): string | null {
  const missing = whatIsMissing(fleet);
  const map = fleet.lives[0]?.node.control.map;
  if (missing !== null || map == null) return missing;
  if (map.split !== undefined) return "shards are splitting or merging";
  const nodes = new Map(fleet.lives.map(({ node }) => [node.nodeId, node]));
  for (const [shard, planned] of placementPlan(map).shards.entries()) {
    const [leader] = leaderOrder(map, planned);
    const replica =
      leader === undefined ? undefined : nodes.get(leader)?.groups.get(groupOfShard(shardId(shard)));
    if (replica?.isReadyLeader !== true) return `shard ${shard} lacks its planned leader`;
    const { voters, learners } = replica.raft.configuration;
    if (!sameSet([...voters, ...learners], planned)) return `shard ${shard} lacks its planned replicas`;
  }
  return null;
}
