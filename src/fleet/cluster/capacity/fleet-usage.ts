/** The reports of the members, combined into the sizes of shards and the limits of machines. */
import { type NodeId, shardId } from "../../../foundation/base/ids.ts";
import {
  addUsage,
  type FleetSizes,
  FULL,
  fillOf,
  type MachineCapacity,
  NO_USAGE,
  type ShardSample,
  scaleUsage,
} from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { machineOf, machineOfNode } from "../machine-members.ts";
import { presetIn } from "../settings/preset.ts";
import type { FleetTrends, MemberUsage } from "./member-usage.ts";

/** The combined usage of all members. It is immutable, so that plans can be cached by it. */
export interface FleetUsage extends FleetSizes {
  /** The members that have reported. */
  readonly members: ReadonlyMap<NodeId, MemberUsage>;
  /** The trends by which the leader of the system group plans, if it has reported. */
  readonly trends?: FleetTrends | undefined;
}

/** A cluster is a full cache if more than this share of its data is being evicted from. One full member of many does not make it one. */
const CACHE_SHARE = 0.5;
const NONE = Number.POSITIVE_INFINITY;

/** Combines the reports. A shard has the size of its largest replica. */
export function fleetUsage(map: ClusterMap, members: ReadonlyMap<NodeId, MemberUsage>): FleetUsage {
  const shards = map.shards.map(() => NO_USAGE);
  const samples = new Map<number, ShardSample>();
  for (const usage of members.values())
    for (const [shard, size] of usage.shards) {
      if (size.bytes > (shards[shard]?.bytes ?? NONE)) shards[shard] = size;
      if (size.sample !== undefined) samples.set(shard, size.sample);
    }
  if (map.split?.isDoubling === true) {
    // The keys of a child that does not exist yet are still in its parent.
    const half = map.shardCount / 2;
    for (const [parent, size] of shards.slice(0, half).entries())
      if (![...members.values()].some((usage) => usage.shards.has(shardId(parent + half))))
        shards[parent] = shards[parent + half] = scaleUsage(size, 0.5);
  }
  const machines = new Map<NodeId, MachineCapacity>();
  for (const member of map.members) {
    const own = members.get(member.nodeId)?.machine;
    if (own === undefined) continue;
    const siblings = machines.get(machineOf(member));
    machines.set(machineOf(member), {
      limit: { ...own.limit, heapBytes: own.limit.heapBytes + (siblings?.limit.heapBytes ?? 0) },
      reserved: addUsage(own.reserved, siblings?.reserved),
      fatalBytes: own.fatalBytes,
      evicts: own.evicts && siblings?.evicts !== false,
      workers: 1 + (siblings === undefined ? 0 : (siblings.workers ?? 1)),
    });
  }
  const holdMostData = (holders: readonly MemberUsage[]): boolean => {
    const held = new Set(holders.flatMap((usage) => [...usage.shards.keys()]));
    const bytes = [...held].reduce((sum, shard) => sum + (shards[shard]?.bytes ?? 0), 0);
    return bytes > CACHE_SHARE * shards.reduce(addUsage, NO_USAGE).bytes;
  };
  const hasBeenFull = (usage: MemberUsage): boolean => usage.wasFull === true || isFull(usage);
  const wasFull = holdMostData([...members.values()].filter(hasBeenFull));
  const evicting = [...members].flatMap(([node, usage]) =>
    machines.get(machineOfNode(map, node))?.evicts === true ? usage : [],
  );
  // Without the preset, machines may have been added in order to keep every key.
  const hasPreset = presetIn(map.shared?.config)?.name === "cache";
  const isCache = holdMostData(evicting.filter(hasPreset ? hasBeenFull : isFull));
  const trends = [...members.values()].find((usage) => usage.trends !== undefined)?.trends;
  return { shards, machines, samples, members, isCache, wasFull, trends };
}

/** Whether a member is at its limit. One more key is counted, because eviction always frees at least one. */
export function isFull({ shards, limit }: MemberUsage): boolean {
  return fillOf([...shards.values()].reduce(addUsage, { ...NO_USAGE, entries: 1 }), limit) >= FULL;
}
