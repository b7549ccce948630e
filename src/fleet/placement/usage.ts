/** The sizes of shards and the limits of machines, as placement needs them. */
// @public
import type { NodeId } from "../../foundation/base/ids.ts";
import type { PlacementMember } from "./placement-member.ts";

/** Moves fill a machine to this share of its limit. The rest is for the writes that arrive meanwhile. */
export const FILL_MAX = 0.9;
/** A fuller machine evicts keys or refuses writes, or is about to. */
export const FULL = 0.95;
/** If the fleet lacks the memory for all copies, third copies fill a node only this far. The rest stays free for writes. */
export const PARTIAL_REPAIR_FILL = 0.8;

export const USAGE_UNITS = ["bytes", "entries", "heapBytes"] as const;

/** Accounted bytes, keys, and the bytes that are on V8's heap. */
export type Usage = Readonly<Record<(typeof USAGE_UNITS)[number], number>>;

export const NO_USAGE: Usage = Object.freeze({ bytes: 0, entries: 0, heapBytes: 0 });

/** The limits of a machine. Infinity means no limit. */
export interface MachineCapacity {
  /** The usage beyond which the machine evicts keys or refuses writes. */
  readonly limit: Usage;
  /** The part of the limit that data outside the shards takes. */
  readonly reserved: Usage;
  /** The size beyond which the machine would run out of memory. */
  readonly fatalBytes: number;
  /** Whether the machine's current policy makes room by evicting keys. Otherwise it refuses writes at its limit. */
  readonly evicts: boolean;
  /** The number of processes that share the limit of the heap. Default 1. */
  readonly workers?: number;
}

/** Keys that no split divides. */
export interface KeyGroup {
  /** The keys' shard in the layout with the most shards that doubling can reach. Among `count` shards they are in `position % count`. */
  readonly position: number;
  /** The keys' share of the shard's bytes. */
  readonly share: number;
}

/** The distribution of a shard's data, as estimated from a sample of its keys. */
export interface ShardSample {
  readonly groups: readonly KeyGroup[];
  /** The size of the shard as extrapolated from the sample, in relation to its real size; at most 1. */
  readonly explained: number;
}

/** The input of a plan that respects memory. */
export interface FleetSizes {
  /** The size of each shard. A missing shard counts as empty. */
  readonly shards: readonly Usage[];
  /** The capacity of each machine. A missing machine has not reported, and has room for no data. */
  readonly machines: ReadonlyMap<NodeId, MachineCapacity>;
  /** The key sample of each shard, which shows how a split would divide it. */
  readonly samples?: ReadonlyMap<number, ShardSample>;
  /** Whether being full and evicting keys is the normal state of this cluster. */
  readonly isCache?: boolean;
  /** Whether most data is on members that are full, or were until machines were added. */
  readonly wasFull?: boolean;
}

/** Limits within this ratio count as equal: machines of one type differ a little in their memory. */
export const SIMILAR_RATIO = 0.9;

/** Returns the limit of `machine` as a share of that of `other`, in the unit in which it is lowest. It is at most 1, and 0 if one is unknown. */
export function sizeRatio(machine: MachineCapacity | undefined, other: MachineCapacity | undefined): number {
  if (machine === undefined || other === undefined) return 0;
  const ratio = (unit: keyof Usage): number =>
    machine.limit[unit] >= other.limit[unit] ? 1 : machine.limit[unit] / other.limit[unit];
  return Math.min(ratio("bytes"), ratio("entries"));
}

export function addUsage(left: Usage, right: Usage = NO_USAGE): Usage {
  return {
    bytes: left.bytes + right.bytes,
    entries: left.entries + right.entries,
    heapBytes: left.heapBytes + right.heapBytes,
  };
}

export function scaleUsage({ bytes, entries, heapBytes }: Usage, factor: number): Usage {
  return { bytes: bytes * factor, entries: entries * factor, heapBytes: heapBytes * factor };
}

/** Returns the share of the nearest limit that `used` takes, together with `more`. */
export function fillOf(used: Usage, limit: Usage = NO_USAGE, more: Usage = NO_USAGE): number {
  return Math.max(
    shareOf(used.bytes + more.bytes, limit.bytes),
    shareOf(used.entries + more.entries, limit.entries),
    shareOf(used.heapBytes + more.heapBytes, limit.heapBytes),
  );
}

function shareOf(amount: number, limit: number): number {
  return amount > 0 ? amount / limit : 0;
}

/**
 * Returns `members` with weights in proportion to their limits. One without a known limit counts like the largest. Weights that differ
 * already are an operator's choice, and stay.
 */
export function weightedByLimit(
  members: readonly PlacementMember[],
  { machines }: FleetSizes,
): readonly PlacementMember[] {
  if (members.some(({ weight }) => weight !== members[0]?.weight)) return members;
  const ratios = (["bytes", "entries"] as const).map((unit) => {
    const limits = members.map(({ id }) => machines.get(id)?.limit[unit] ?? Number.POSITIVE_INFINITY);
    const largest = Math.max(1, ...limits.filter(Number.isFinite));
    return limits.map((limit) => (limit >= largest * SIMILAR_RATIO ? 1 : Math.max(1, limit) / largest));
  });
  return members.map((member, at) => ({
    ...member,
    weight: member.weight * Math.min(...ratios.map((ofUnit) => ofUnit[at] ?? 1)),
  }));
}
