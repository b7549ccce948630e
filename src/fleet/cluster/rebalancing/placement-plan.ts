/** Asks the planner about a cluster map. The planner sees machines; this file translates from members and back to their workers. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { Machines } from "../../placement/machines.ts";
import {
  type FleetPlan,
  planFleet,
  type Resharding,
  type ReshardPolicy,
  type ShardLimits,
} from "../../placement/planner.ts";
import { planSystemVoters } from "../../placement/system-voters.ts";
import type { FleetSizes } from "../../placement/usage.ts";
import type { FleetTrends } from "../capacity/member-usage.ts";
import { type ClusterMap, isWantedAnywhere, type MapMember } from "../cluster-map.ts";
import { holdersIn } from "../holders.ts";
import { hostOf, machineCount, machineOf } from "../machine-members.ts";
import { shardModeOf } from "../settings/shard-mode.ts";
import { fewestShardsOf } from "../split-commands.ts";
import { isPair } from "./electorate.ts";
import { withLeader } from "./replica-lists.ts";

/** The planner's result for a cluster map. */
export interface PlacementPlan extends Omit<FleetPlan, "rows"> {
  /** Nodes per shard, the preferred leader first. */
  readonly shards: readonly (readonly NodeId[])[];
  readonly systemVoters: readonly NodeId[];
}

/** Limits with which only a lack of memory causes a split. */
const MEMORY_ONLY: ShardLimits = Object.freeze({
  shardsMin: 1,
  shardsMax: Number.POSITIVE_INFINITY,
  splitSizeBytes: Number.POSITIVE_INFINITY,
  splitAfterMs: 1,
  mergeAfterMs: 1,
});

/**
 * Caches the latest plan for each map and set of sizes, because many callers need the same plan. `trends` is a cache key for the
 * trends from which the plan was computed.
 */
const plans = new WeakMap<
  ClusterMap,
  WeakMap<object, { readonly trends: string; readonly plan: PlacementPlan }>
>();
const roomSplits = new WeakMap<PlacementPlan, readonly Resharding[]>();

/**
 * Returns the plan for the members of `map`, whether or not rebalancing is paused. Without `sizes`, every node has room for
 * everything.
 */
export function placementPlan(
  map: ClusterMap,
  sizes?: FleetSizes,
  trends: Partial<FleetTrends> = {},
): PlacementPlan {
  const { slow = [], isGrowing } = trends;
  const distrusted = [...(trends.distrusted ?? [])].filter((node) => !isWantedAnywhere(map, node));
  const text = `${distrusted} ${[...slow]} ${isGrowing === true}`;
  const bySizes = plans.get(map) ?? new WeakMap();
  plans.set(map, bySizes);
  const cached = bySizes.get(sizes ?? map);
  if (cached?.trends === text) return cached.plan;

  const trusted = holdersIn(map).filter(({ nodeId }) => !distrusted.includes(nodeId));
  const suffice =
    machineCount(trusted.filter(({ state }) => state === "alive")) >= Math.max(3, map.replicationFactor);
  let plan = distrusted.length > 0 && suffice ? planFor(map, trusted, sizes, trends) : null;
  if (plan === null || plan.fit.missing.length > 0 || plan.overfilling.size > 0)
    plan = planFor(map, holdersIn(map), sizes, trends);
  bySizes.set(sizes ?? map, { trends: text, plan });
  return plan;
}

/** Whether the cluster chooses its number of shards, and no operator has paused that. */
export function mayReshard(map: ClusterMap): boolean {
  return shardModeOf(map) === "auto" && !map.settings.rebalancePaused && map.split?.isPaused !== true;
}

/** The keys at which a shard splits before `SINCE.largeShards`. It then holds at most four times as many. */
const FORMER_SPLIT_KEYS = 2_000_000;

/** Returns the policy for splits and merges, which combines `limits` with the history of the shards in the cluster map. */
export function policyOf(map: ClusterMap, limits: ShardLimits): ReshardPolicy {
  const hasRelapsed = map.shards.some(({ generation }) => generation !== undefined);
  const policy = { ...limits, fewestShards: fewestShardsOf(map), hasRelapsed };
  return map.clusterVersion >= SINCE.largeShards ? policy : { ...policy, splitKeys: FORMER_SPLIT_KEYS };
}

/** Returns the splits that `--shards auto` would make to gain memory. */
export function splitsForRoom({ shardCount }: ClusterMap, plan: PlacementPlan): readonly Resharding[] {
  const splits =
    roomSplits.get(plan) ??
    plan
      .reshardings({ ...MEMORY_ONLY, fewestShards: shardCount })
      .filter(({ cause }) => cause === "memory" || cause === "loss");
  roomSplits.set(plan, splits);
  return splits;
}

function planFor(
  map: ClusterMap,
  holders: readonly MapMember[],
  sizes: FleetSizes | undefined,
  { slow, isGrowing = false }: Partial<FleetTrends>,
): PlacementPlan {
  const machines = new Machines(
    holders.map((member) => {
      const { nodeId: id, zone, weight, state } = member;
      const isReluctant = member.avoidsLeadership === true || slow?.has(id) === true;
      return { id, zone, host: hostOf(member), weight, state, isReluctant, machine: machineOf(member) };
    }),
  );
  const { members } = machines;
  const current = map.shards.map(({ wanted }) => wanted);
  const voters = planSystemVoters(members, machines.of(map.systemVoters));
  const { rows, ...plan } = planFleet({
    sizes: sizes ?? { shards: [], machines: new Map() },
    isGrowing,
    shards: map.shardCount,
    replicationFactor: map.replicationFactor,
    members,
    current: current.map((row) => machines.of(row)),
  });
  const living = members.filter(({ state }) => state === "alive").map(({ id }) => id);
  const led = rows.map((row) => withPairLeader(row, voters, living));
  const [systemVoters = []] = machines.assign([voters], [map.systemVoters]);
  return { ...plan, shards: machines.assign(led, current), systemVoters };
}

/**
 * In a cluster of two live machines, makes the leader of the system group the preferred leader of this shard too. The other
 * machine can then fail without an outage. If each machine led some shards, the failure of either would stop those shards.
 *
 * @see electorate.ts
 */
function withPairLeader(
  row: readonly NodeId[],
  [first]: readonly NodeId[],
  living: readonly NodeId[],
): readonly NodeId[] {
  const isShared = isPair(living) && living.every((node) => row.includes(node));
  return isShared && first !== undefined && living.includes(first) ? withLeader(row, first) : row;
}
