/** Describes the copies that a drain costs the cluster, although it loses no data and no majority. */
import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { groupOfShard, type NodeId, shardId } from "../../../foundation/base/ids.ts";

/** Returns the warning for a node that gives up its votes now, or null if none of its shards is still being copied. */
export function overrunWarning({ control, groups, nodeId }: Member): string | null {
  const shards = control.map?.shards ?? [];
  const { length } = shards.filter(({ wanted }, shard) => {
    const voters = groups.get(groupOfShard(shardId(shard)))?.raft.configuration.voters ?? [];
    return voters.includes(nodeId) && wanted.some((node) => !voters.includes(node));
  });
  if (length === 0) return null;
  return `the drain is about to time out: ${length} of ${shards.length} shards will lack a copy until their transfers end; raise --drain-timeout`;
}

/** Returns the warning for a node that has left, or null if its shards of the map `before` have all their copies in the map `after`. */
export function fewerCopiesWarning(self: NodeId, before: ClusterMap, after: ClusterMap): string | null {
  const { replicationFactor, shardCount } = after;
  const stays = (node: NodeId): boolean => findMember(after, node)?.state === "alive";
  // Shards may have split or merged during the drain.
  const common = Math.min(before.shardCount, shardCount);
  const held = new Set(
    before.shards.flatMap(({ wanted }, shard) => (wanted.includes(self) ? shard % common : [])),
  );
  const counts = after.shards
    .flatMap(({ wanted }, shard) => (held.has(shard % common) ? wanted.filter(stays).length : []))
    .filter((copies) => copies < replicationFactor);
  if (counts.length === 0) return null;
  const fewest = Math.min(...counts);
  const machines = machineCount(holdersIn(after).filter(({ state }) => state === "alive"));
  const advice = machines > fewest ? "check the free memory of the other machines" : "add a machine";
  return `${counts.length} of ${shardCount} shards are left with as few as ${fewest} of ${replicationFactor} copies; ${advice}`;
}
