/** Ranges of Redis Cluster's slots, and whom clients that think in them are to ask. Any node takes any key. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import { SLOTS } from "../../../foundation/base/slots.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";

export interface SlotRange<Owner> {
  readonly first: number;
  readonly last: number;
  readonly owner: Owner;
}

/** Gives each of `owners` as many slots as the others, in order. */
export function spreadSlots<Owner>(owners: readonly Owner[]): readonly SlotRange<Owner>[] {
  const start = (at: number): number => Math.floor((at * SLOTS) / owners.length);
  return owners.map((owner, at) => ({ first: start(at), last: start(at + 1) - 1, owner }));
}

/** Gives each shard's slots to its owner. Neighbours of one owner are one range. */
export function rangesOfShards<Owner>(
  shards: ShardMap,
  ownerOf: (shard: ShardId) => Owner,
): readonly SlotRange<Owner>[] {
  const ranges: SlotRange<Owner>[] = [];
  for (const shard of shards.ordered) {
    const owner = ownerOf(shard);
    const before = ranges.at(-1);
    const { first, last } = shards.slotsOf(shard);
    if (before?.owner === owner) ranges[ranges.length - 1] = { ...before, last };
    else ranges.push({ first, last, owner });
  }
  return ranges;
}
