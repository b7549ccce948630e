/** Whether more shards would give the data more memory. */

import type { NodeId } from "../../base/ids.ts";
import { betterCount, type Fleet, GAIN_MIN, headroomOf, SPLIT_FILL } from "../../placement/headroom.ts";
import { addUsage, NO_USAGE, scaleUsage, type Usage } from "../../placement/usage.ts";
import type { ClusterMap, MapMember } from "../cluster-map.ts";
import { holdersIn } from "../holders.ts";
import { machineCount, machineOf, workersWith } from "../machine-members.ts";
import { isRestoring } from "../settings/restore-state.ts";
import { shardModeOf } from "../settings/shard-mode.ts";
import type { FleetUsage } from "./fleet-usage.ts";

/** A split for memory aims at this fill. */
const AIMED_FILL = 0.4;

/** A number of shards that the cluster should have, and why. */
export interface SplitNeed {
  readonly wanted: number;
  readonly reason: string;
}

/** What automatic splits can do for one node, as far as the cluster map tells. */
export interface Relief {
  /** Its machine holds more of the shards than an even spread would give it. */
  readonly hasSpareMachines: boolean;
  /** Changes with the number of shards and of machines. */
  readonly layout: string;
}

/** `replicas`: of shards on `self`, also those that are moving away. null: the cluster does not split by itself now. */
export function splitRelief(map: ClusterMap | null, self: NodeId, replicas: number): Relief | null {
  if (map === null || shardModeOf(map) !== "auto") return null;
  if (map.settings.rebalancePaused || map.split?.isPaused === true || isRestoring(map)) return null;
  const machines = machineCount(aliveIn(map));
  const assignedTo = (nodes: readonly NodeId[]): number =>
    map.shards.filter(({ wanted }) => nodes.some((node) => wanted.includes(node))).length;
  const movingAway = Math.max(0, replicas - assignedTo([self]));
  const share = (assignedTo(workersWith(map, self)) + movingAway) / map.shardCount;
  return {
    hasSpareMachines: share * machines >= GAIN_MIN * map.replicationFactor,
    layout: `${map.shardCount} ${machines}`,
  };
}

/** The machines that placement may use and that have reported. */
export function fleetOf(map: ClusterMap, usage: FleetUsage): Fleet {
  const workers = new Map<NodeId, MapMember[]>();
  for (const member of aliveIn(map))
    workers.set(machineOf(member), [...(workers.get(machineOf(member)) ?? []), member]);
  const machines = [...workers].flatMap(([machine, members]) => {
    const capacity = usage.machines.get(machine);
    if (capacity === undefined) return [];
    const free = addUsage(capacity.limit, scaleUsage(capacity.reserved, -1));
    return {
      zone: members[0]?.zone ?? "",
      limit: { ...free, bytes: Math.max(0, free.bytes), heapBytes: Math.max(0, free.heapBytes) },
      heapLimits: members.flatMap(({ nodeId }) => usage.members.get(nodeId)?.limit.heapBytes ?? []),
    };
  });
  return { replicationFactor: map.replicationFactor, machines };
}

/** The median in each unit. A split cannot divide one large key or hash tag, and hashing spreads all other data evenly. */
export function medianShard(sizes: readonly Usage[]): Usage {
  const median = (unit: keyof Usage): number =>
    sizes.map((size) => size[unit]).sort((left, right) => right - left)[Math.floor(sizes.length / 2)] ?? 0;
  return sizes.length === 0
    ? NO_USAGE
    : { bytes: median("bytes"), entries: median("entries"), heapBytes: median("heapBytes") };
}

/** null unless the shards, of `sizes`, fill their machines half, and more shards could use other memory. */
export function memoryNeed(fleet: Fleet, sizes: readonly Usage[]): SplitNeed | null {
  const total = scaleUsage(medianShard(sizes), sizes.length);
  const fill = 1 / headroomOf(fleet, total, sizes.length);
  const wanted = fill < SPLIT_FILL ? null : betterCount(fleet, total, sizes.length, 1 / AIMED_FILL);
  if (wanted === null) return null;
  const shards = sizes.length === 1 ? "one shard" : `${sizes.length} shards`;
  const used = `${Math.round(100 * fill)} % of the memory that ${shards} can use`;
  return { wanted, reason: `the data takes ${used}, and the fleet has more` };
}

function aliveIn(map: ClusterMap): readonly MapMember[] {
  return holdersIn(map).filter(({ state }) => state === "alive");
}
