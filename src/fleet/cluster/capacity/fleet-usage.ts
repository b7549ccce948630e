/** The reports of the members, combined into the sizes of shards and the limits of machines. */
import { type NodeId, shardId } from "../../../foundation/base/ids.ts";
import {
  addUsage,
  type FleetSizes,
  type MachineCapacity,
  NO_USAGE,
  type ShardSample,
  scaleUsage,
} from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { machineOf, workersWith } from "../machine-members.ts";
import type { MemberUsage } from "./member-usage.ts";

/** Immutable, so that plans can be cached by it. */
export interface FleetUsage extends FleetSizes {
  /** The members that have reported. */
  readonly members: ReadonlyMap<NodeId, MemberUsage>;
}

const NONE = Number.POSITIVE_INFINITY;
const UNLIMITED: MachineCapacity = Object.freeze({
  limit: { bytes: NONE, entries: NONE, heapBytes: NONE },
  reserved: NO_USAGE,
  fatalBytes: NONE,
});

/** A shard has the size of its largest replica. A member whose release `cannotReport` counts as unlimited. */
export function fleetUsage(
  map: ClusterMap,
  members: ReadonlyMap<NodeId, MemberUsage>,
  cannotReport: (node: NodeId) => boolean = () => false,
): FleetUsage {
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
    const usage = members.get(member.nodeId);
    if (usage === undefined) {
      if (cannotReport(member.nodeId)) machines.set(machineOf(member), UNLIMITED);
      continue;
    }
    const own = usage.machine ?? estimatedCapacity(map, member.nodeId, usage);
    const siblings = machines.get(machineOf(member));
    machines.set(machineOf(member), {
      limit: { ...own.limit, heapBytes: own.limit.heapBytes + (siblings?.limit.heapBytes ?? 0) },
      reserved: addUsage(own.reserved, siblings?.reserved),
      fatalBytes: own.fatalBytes,
      workers: 1 + (siblings === undefined ? 0 : (siblings.workers ?? 1)),
    });
  }
  const isCache = [...members.values()].some((usage) =>
    [...usage.shards.values()].some(({ evictions }) => evictions > 0),
  );
  return { shards, machines, samples, members, isCache };
}

/** A worker of release 0.3.0 reports only its part of the limits, which follows its part of the machine's shards. */
function estimatedCapacity(map: ClusterMap, node: NodeId, { limit }: MemberUsage): MachineCapacity {
  const countOn = (nodes: readonly NodeId[]): number =>
    Math.max(1, map.shards.filter(({ wanted }) => wanted.some((holder) => nodes.includes(holder))).length);
  const workers = workersWith(map, node);
  const factor = workers.length === 1 ? 1 : countOn(workers) / countOn([node]);
  return { ...UNLIMITED, limit: { ...limit, bytes: limit.bytes * factor, entries: limit.entries * factor } };
}
