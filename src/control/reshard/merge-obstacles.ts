/** Finds the reasons why the next halving of the shards cannot begin or continue. */

import type { FleetSnapshot } from "../../fleet/cluster/fleet-snapshot.ts";
import { sizeText } from "../../fleet/cluster/loss.ts";
import { mayHalve } from "../../fleet/cluster/split-commands.ts";
import { FILL_MAX, FULL } from "../../fleet/placement/usage.ts";
import { SEGMENTS_BYTES_MAX } from "../../storage/store/engine/segment.ts";

export function mergeObstacles(fleet: FleetSnapshot): readonly string[] {
  return [
    ...(mayHalve(fleet.map) ? [] : ["a restore, a repair or a change of the placement rules is in progress"]),
    ...(fleet.map.split?.mergePhase === undefined ? fleet.silent : []).map(
      (node) => `member ${node} has not reported its free memory`,
    ),
    ...memoryShortages(fleet),
  ];
}

/**
 * Describes the members and shards that lack the memory for a merge. Each replica of a parent temporarily holds a copy of the
 * child too, and a member that exceeded its limit that way would evict keys.
 */
export function memoryShortages(fleet: FleetSnapshot): readonly string[] {
  const { map } = fleet;
  const half = map.shardCount / 2;
  // The limit is lower before copying begins, so that a few writes do not cancel the merge.
  const fillMax = map.split?.mergePhase === undefined ? FILL_MAX : FULL;
  const sizes = fleet.usage.shards;
  const isTooLarge = (parent: number): boolean =>
    fleet.sizeOf([parent, parent + half]).bytes > fillMax * SEGMENTS_BYTES_MAX;
  const large = sizes.findIndex((_, shard) => shard < half && isTooLarge(shard));
  if (large >= 0) return [`shard ${large} would exceed the maximum size of a shard`];
  const shortages = fleet.shortages((_, held) => {
    const children = held.flatMap((shard) => (shard < half ? shard + half : []));
    return { before: fleet.sizeOf(held), after: fleet.sizeOf([...held, ...children]) };
  }, fillMax);
  return map.members.flatMap(({ nodeId }) => {
    const shortage = shortages.find(({ node }) => node === nodeId);
    if (shortage === undefined) return [];
    const { unit, needed, limit } = shortage;
    const text = (amount: number): string => (unit === "entries" ? `${amount} keys` : sizeText(amount));
    const what = unit === "heapBytes" ? " of heap" : "";
    return `member ${nodeId} would hold ${text(needed)}${what} with the copies, and its limit is ${text(limit)}`;
  });
}
