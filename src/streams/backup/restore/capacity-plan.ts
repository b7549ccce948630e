/** Whether the members can hold the shards of a backup, and which keys a partial restore keeps. */

import { fleetUsage } from "../../../fleet/cluster/capacity/fleet-usage.ts";
import type { MemberUsage } from "../../../fleet/cluster/capacity/member-usage.ts";
import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../../fleet/cluster/fleet-snapshot.ts";
import { addUsage } from "../../../fleet/placement/usage.ts";
import { type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { isTagRecord } from "../../../storage/store/computed-index.ts";
import { entryBytes, type MemoryCosts } from "../../../storage/store/memory-cost.ts";
import { bytesOf, isString } from "../../../storage/store/value-table.ts";
import type { BackupEntry } from "../format/backup-codec.ts";

const UNITS = ["bytes", "entries"] as const;
/** A partial restore fills this much of the free capacity. */
const PARTIAL_FILL = 0.95;

export type Usages = ReadonlyMap<NodeId, MemberUsage>;
/** The size of data in bytes and entries, as memory limits count them. */
export type Size = Record<(typeof UNITS)[number], number>;

const NOTHING: Readonly<Size> = Object.freeze({ bytes: 0, entries: 0 });

export interface CapacityPlan {
  /** A description of the missing capacity, or null if everything fits. */
  readonly shortage: string | null;
  /** For each shard that does not fit, the share of it that does. */
  readonly shares: ReadonlyMap<ShardId, number>;
}

/**
 * `sizes` replace the present contents of their shards. A member counts with the replicas that it has and those that it is about to get,
 * because it may hold all of them during a rebalance.
 */
export function planCapacity(
  map: ClusterMap,
  usages: Usages,
  sizes: ReadonlyMap<ShardId, Size>,
): CapacityPlan {
  const fleet = new FleetSnapshot({ map, usage: fleetUsage(map, usages) });
  const planned = map.settings.rebalancePaused ? [] : fleet.plan.shards;
  const heldBy = (node: NodeId): readonly ShardId[] =>
    map.shards.flatMap((_, at) =>
      fleet.shardsOn(node).has(at) || planned[at]?.includes(node) ? shardId(at) : [],
    );
  // A backup does not say how much of its data will be on the heap.
  const restored = map.shards.map((_, at) => ({ ...(sizes.get(shardId(at)) ?? NOTHING), heapBytes: 0 }));
  const change = (node: NodeId) => {
    const before = fleet.sizeOf(heldBy(node).filter((shard) => !sizes.has(shard)));
    return { before, after: addUsage(before, fleet.sizeOf(heldBy(node), restored)) };
  };
  const shortages: string[] = [];
  const shares = new Map<ShardId, number>();
  for (const { node, unit, needed, limit } of fleet.shortages(change)) {
    const held = heldBy(node);
    const missing = Math.ceil(needed - limit);
    const what = unit === "bytes" ? "bytes of memory" : "keys";
    shortages.push(
      `node ${node} lacks capacity for ${missing} of the ${needed} ${what} that its ${held.length} shards need`,
    );
    const share = Math.max(0, 1 - missing / fleet.sizeOf(held, restored)[unit]) * PARTIAL_FILL;
    for (const shard of held) shares.set(shard, Math.min(share, shares.get(shard) ?? 1));
  }
  const [first, ...others] = shortages.sort();
  return {
    shortage: others.length > 0 ? `${first} (${shortages.length} limits are exceeded)` : (first ?? null),
    shares,
  };
}

/** The size of each shard's largest replica. */
export function presentSizes(usages: Usages): Map<ShardId, Size> {
  const sizes = new Map<ShardId, Size>();
  for (const { shards } of usages.values())
    for (const [shard, size] of shards)
      if (size.bytes >= (sizes.get(shard)?.bytes ?? 0)) sizes.set(shard, size);
  return sizes;
}

/** @see RestoreCapacity.evictions */
export function evictionsOf(usages: Usages, includes: (shard: ShardId) => boolean): Record<string, number> {
  const found: Record<string, number> = {};
  for (const [node, { shards }] of usages)
    for (const [shard, { evictions }] of shards)
      if (evictions > 0 && includes(shard)) found[`${node}/${shard}`] = evictions;
  return found;
}

/** The size of a backup in the shards of this cluster. */
export class BackupSize {
  readonly shards = new Map<ShardId, Size>();
  hasExpiries = false;
  /** The size of each shard's tag records. They are always restored, or values would outlive their invalidation. */
  readonly #pinned = new Map<ShardId, Size>();
  /** By key, the bytes of a large collection after its first piece. */
  readonly #furtherBytes = new Map<string, number>();
  readonly #costs: MemoryCosts;

  constructor(costs: MemoryCosts) {
    this.#costs = costs;
  }

  add(shard: ShardId, entry: BackupEntry): void {
    const { key, from, remainingMs } = entry;
    const size = sizeOf(this.#costs, entry);
    this.hasExpiries ||= remainingMs !== null;
    grow(this.shards, shard, size);
    if (isPinned(entry)) grow(this.#pinned, shard, size);
    if (from !== undefined) this.#furtherBytes.set(key, (this.#furtherBytes.get(key) ?? 0) + size.bytes);
  }

  /** A filter for the same entries that keeps whole keys up to the `shares` of their shards. */
  selection(shares: CapacityPlan["shares"]): (shard: ShardId, entry: BackupEntry) => boolean {
    const taken = new Map(this.#pinned);
    const omitted = new Set<string>();
    return (shard, entry) => {
      const share = shares.get(shard);
      if (share === undefined || isPinned(entry)) return true;
      if (entry.from !== undefined) return !omitted.has(entry.key);
      const size = sizeOf(this.#costs, entry);
      size.bytes += this.#furtherBytes.get(entry.key) ?? 0;
      const [used = NOTHING, whole = NOTHING] = [taken.get(shard), this.shards.get(shard)];
      const fits = UNITS.every((unit) => used[unit] + size[unit] <= share * whole[unit]);
      if (fits) grow(taken, shard, size);
      else if (this.#furtherBytes.has(entry.key)) omitted.add(entry.key);
      return fits;
    };
  }
}

function isPinned({ key, value }: BackupEntry): boolean {
  return !isString(value) && isTagRecord(key, { isString: false, valueBytes: 0, value });
}

function sizeOf(costs: MemoryCosts, { key, value, from, remainingMs }: BackupEntry): Size {
  if (from !== undefined) return { bytes: bytesOf(value), entries: 0 };
  return { bytes: entryBytes(costs, key, bytesOf(value), remainingMs !== null), entries: 1 };
}

function grow(sizes: Map<ShardId, Size>, shard: ShardId, by: Size): void {
  const { bytes, entries } = sizes.get(shard) ?? NOTHING;
  sizes.set(shard, { bytes: bytes + by.bytes, entries: entries + by.entries });
}
