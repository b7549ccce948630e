/**
 * Computes what a change of the shards or of the replication factor would copy and remove, and why the cluster cannot take it. A pure function
 * of the cluster map and of what the members report.
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { FleetSnapshot } from "../../fleet/cluster/fleet-snapshot.ts";
import { holdersIn } from "../../fleet/cluster/holders.ts";
import { sizeText } from "../../fleet/cluster/loss.ts";
import { machineCount } from "../../fleet/cluster/machine-members.ts";
import { isRestoring } from "../../fleet/cluster/settings/restore-state.ts";
import { fewestShardsOf, splitOf, withShards } from "../../fleet/cluster/split-commands.ts";
import { sizesAt } from "../../fleet/placement/shard-sizes.ts";
import { NO_USAGE, type Usage } from "../../fleet/placement/usage.ts";
import { type NodeId, SHARDS_MAX } from "../../foundation/base/ids.ts";
import { isDoubled } from "../../foundation/sharding/shard-tree.ts";
import type { ReshardPlan, ReshardTarget } from "../../servers/admin/reshard-api.ts";
import type { ClusterStatus, MemberStatus } from "../../servers/admin/status.ts";
import { memoryShortages } from "./merge-obstacles.ts";

/** The number of obstacles of one kind that are listed. The others are only counted. */
const LISTED_MAX = 3;

export interface ReshardSituation {
  readonly fleet: FleetSnapshot;
  readonly status: Pick<ClusterStatus, "members" | "shards">;
}

export function planReshard(situation: ReshardSituation, target: ReshardTarget): ReshardPlan {
  const { fleet, status } = situation;
  const { map, usage } = fleet;
  const { replicationFactor = map.replicationFactor } = target;
  const shards = typeof target.shards === "number" ? target.shards : splitOf(map).target;
  const impossible = impossibleCount(map, shards);
  const shardCount = impossible.length === 0 ? shards : map.shardCount;
  const parentOf = <Item>(items: readonly Item[], shard: number): Item =>
    items[shard % map.shardCount] as Item;
  const all = Array.from({ length: shardCount }, (_, shard) => shard);
  const placements = all.map((shard) => parentOf(map.shards, shard));
  const sizes = sizesAt(usage, shardCount).map(roundedDown);
  const startsMerge =
    shardCount < Math.min(map.shardCount, splitOf(map).target) && map.split?.mergePhase === undefined;
  const changed = { ...withShards(map, shardCount), replicationFactor, shardCount, shards: placements };
  const limited = fleet.planWith(sizes, changed);
  // If copies do not fit, a plan for empty shards shows which members lack the memory.
  const planned = (limited.unmet.copies === 0 ? limited : fleet.planWith([], changed)).shards;
  const add = { replicas: 0, bytes: 0 };
  const remove = { replicas: 0, bytes: 0 };
  for (const shard of all) {
    const voters = status.shards[shard % map.shardCount]?.voters ?? [];
    const current = voters.length > 0 ? voters : parentOf(map.shards, shard).wanted;
    const next = planned[shard] ?? [];
    const { bytes } = sizes[shard] ?? NO_USAGE;
    for (const [amount, nodes, others] of [
      [add, next, current],
      [remove, current, next],
    ] as const) {
      const replicas = nodes.filter((node) => !others.includes(node)).length;
      amount.replicas += replicas;
      amount.bytes += replicas * bytes;
    }
  }
  // A split alone adds no data. If its plan overfills a member, the cause is a repair, which the split makes easier.
  const onlySplits = replicationFactor === map.replicationFactor && shardCount > map.shardCount;
  const exceeded = onlySplits ? [] : exceededLimits(situation, planned, sizes);
  const lacksCopies =
    replicationFactor > map.replicationFactor &&
    limited.unmet.copies > 0 &&
    exceeded.length + fleet.unreported.length === 0;
  const risks = [
    ...(lacksCopies ? [`the copies of ${limited.unmet.copies} shards would leave no memory for writes`] : []),
    ...truncated(unhealthyMembers(situation), "members are not healthy"),
    ...truncated(unhealthyShards(situation), "shards are not healthy"),
    ...truncated(exceeded, "members would exceed their limits"),
    ...truncated(startsMerge ? memoryShortages(fleet) : [], "members lack memory for the copies"),
  ];
  // A split or a merge can be waited for or cancelled in any state of the cluster.
  const ends = [map.shardCount, splitOf(map).target];
  const startsNothing =
    target.replicationFactor === undefined && shards <= Math.max(...ends) && shards >= Math.min(...ends);
  const obstacles = [
    ...impossible,
    ...(target.replicationFactor === undefined ? [] : memberShortage(map, replicationFactor)),
    ...(startsNothing ? [] : risks),
  ];
  return {
    from: { shards: map.shardCount, replicationFactor: map.replicationFactor },
    to: { shards, replicationFactor },
    add,
    remove,
    obstacles,
    paused: map.settings.rebalancePaused,
    mapVersion: map.version,
  };
}

/** Counts the members that placement may use. The workers of a machine count as one. */
export function eligibleCount(map: ClusterMap): number {
  return machineCount(holdersIn(map).filter(({ state }) => state === "alive"));
}

/** Rounds a usage down, so that the parts never exceed the whole. */
function roundedDown({ bytes, entries, heapBytes }: Usage): Usage {
  return { bytes: Math.floor(bytes), entries: Math.floor(entries), heapBytes: Math.floor(heapBytes) };
}

function impossibleCount(map: ClusterMap, shards: number): readonly string[] {
  const { shardCount } = map;
  if (isDoubled(shardCount, shards)) return [];
  if (shards < shardCount) return impossibleMerge(map, shards);
  const possible = [2, 4, 8].map((factor) => factor * shardCount).filter((count) => count <= SHARDS_MAX);
  const advice =
    possible.length === 0 ? `${SHARDS_MAX} is the limit` : `for example to ${possible.join(", ")}`;
  return [`${shardCount} shards can only be doubled: ${advice}`];
}

function impossibleMerge(map: ClusterMap, shards: number): readonly string[] {
  const { shardCount } = map;
  const fewest = fewestShardsOf(map);
  if (isDoubled(fewest, shards)) return [];
  if (isDoubled(shards, shardCount))
    return [`with crc16, shards cannot merge below the ${fewest} of the founding`];
  const possible = [2, 4, 8].map((factor) => shardCount / factor).filter((count) => count >= fewest);
  return [
    `${shardCount} shards can only be halved${possible.length === 0 ? ", which is not possible here" : `: for example to ${possible.join(", ")}`}`,
  ];
}

function memberShortage(map: ClusterMap, factor: number): readonly string[] {
  const count = eligibleCount(map);
  if (count >= factor) return [];
  return [
    `${factor} replicas need ${factor} members that are neither dead nor leaving; the cluster has ${count}`,
  ];
}

/** Describes the unhealthy members. Members that the map lists as dead or draining are omitted: the plan does not use them. */
function unhealthyMembers({ fleet: { map, usage }, status }: ReshardSituation): readonly string[] {
  const eligible = new Set(holdersIn(map).flatMap(({ nodeId, state }) => (state === "alive" ? nodeId : [])));
  return status.members.flatMap((member) => {
    if (!eligible.has(member.nodeId)) return [];
    if (!usage.members.has(member.nodeId)) return `${label(member)} does not respond`;
    // No member is ready during a restore, which may need the split in order to fit.
    return member.trouble === undefined || member.trouble.kind.startsWith("slow-") || isRestoring(map)
      ? []
      : `${label(member)}: ${member.trouble.reason}`;
  });
}

function unhealthyShards({ fleet: { usage }, status }: ReshardSituation): readonly string[] {
  return status.shards.flatMap(({ shard, leader, quarantined }) => {
    if (quarantined !== undefined) return `shard ${shard} has quarantined replicas`;
    return leader !== null && usage.members.has(leader) ? [] : `shard ${shard} has no leader`;
  });
}

/** Describes the members that would exceed a limit, and so evict keys or refuse writes. Omits full members that do not grow. */
function exceededLimits(
  { fleet, status }: ReshardSituation,
  planned: readonly (readonly NodeId[])[],
  sizes: readonly Usage[],
): readonly string[] {
  const plannedShards = new Map<NodeId, number[]>(status.members.map(({ nodeId }) => [nodeId, []]));
  for (const [shard, nodes] of planned.entries())
    for (const node of nodes) plannedShards.get(node)?.push(shard);
  const shortages = fleet.shortages((node, held) => ({
    before: fleet.sizeOf(held),
    after: fleet.sizeOf(plannedShards.get(node) ?? [], sizes),
  }));
  return status.members.flatMap((member) => {
    const shortage = shortages.find(({ node }) => node === member.nodeId);
    if (shortage === undefined) return [];
    const { unit, needed, limit } = shortage;
    if (unit === "entries") return `${label(member)} would hold ${needed} keys, but its limit is ${limit}`;
    const memory = unit === "bytes" ? "memory" : "heap";
    return `${label(member)} would need ${sizeText(needed)} of ${memory}, but its limit is ${sizeText(limit)}`;
  });
}

function label({ name, address }: MemberStatus): string {
  return `member ${name === "" ? address : name}`;
}

function truncated(reasons: readonly string[], rest: string): readonly string[] {
  if (reasons.length <= LISTED_MAX + 1) return reasons;
  return [...reasons.slice(0, LISTED_MAX), `${reasons.length - LISTED_MAX} more ${rest}`];
}
