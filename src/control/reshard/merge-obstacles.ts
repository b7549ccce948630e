/** Finds the reasons why the next halving of the shards cannot begin or continue. */

import { fleetUsage } from "../../fleet/cluster/capacity/fleet-usage.ts";
import type { MemberUsage } from "../../fleet/cluster/capacity/member-usage.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { sizeText } from "../../fleet/cluster/loss.ts";
import { mayHalve } from "../../fleet/cluster/split-commands.ts";
import { USAGE_UNITS } from "../../fleet/placement/usage.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { DEFAULT_CACHE_OPTIONS } from "../../storage/shard/options.ts";
import type { SplitReport } from "./split-reports.ts";

/**
 * The fraction of its memory limits that a member may use, including the copies of the children. It is lower before copying
 * begins than during it.
 */
const FILL_MAX = Object.freeze({ beginning: 0.9, copying: 0.95 });

export function mergeObstacles(
  map: ClusterMap,
  usages: ReadonlyMap<NodeId, MemberUsage>,
  reports: readonly SplitReport[],
): readonly string[] {
  const clients = new Set(reports.flatMap(({ olderClients }) => olderClients));
  return [
    ...(mayHalve(map) ? [] : ["a restore, a repair or a change of the placement rules is in progress"]),
    ...[...clients].map((client) => `${client} is connected`),
    ...memoryShortages(map, usages),
  ];
}

/**
 * Describes the members and shards that lack the memory for a merge. Each replica of a parent temporarily holds a copy of the
 * child too, and a member that exceeded its limit that way would evict keys.
 */
export function memoryShortages(
  map: ClusterMap,
  usages: ReadonlyMap<NodeId, MemberUsage>,
): readonly string[] {
  const half = map.shardCount / 2;
  const fillMax = map.split?.mergePhase === undefined ? FILL_MAX.beginning : FILL_MAX.copying;
  const sizes = fleetUsage(map, usages).shards;
  const isTooLarge = (parent: number): boolean =>
    (sizes[parent]?.entries ?? 0) + (sizes[parent + half]?.entries ?? 0) >
    fillMax * DEFAULT_CACHE_OPTIONS.keysMax;
  const large = sizes.findIndex((_, shard) => shard < half && isTooLarge(shard));
  if (large >= 0) return [`shard ${large} would have too many keys`];
  return map.members.flatMap(({ nodeId }) => {
    const { shards, limit } = usages.get(nodeId) ?? {};
    if (shards === undefined || limit === undefined) return [];
    for (const unit of USAGE_UNITS) {
      const copied = [...shards.keys()].reduce<number>(
        (sum, shard) => sum + (shard < half ? (sizes[shard + half]?.[unit] ?? 0) : 0),
        0,
      );
      const needed = [...shards.values()].reduce((sum, size) => sum + size[unit], copied);
      if (copied === 0 || needed <= fillMax * limit[unit]) continue;
      const text = (amount: number): string => (unit === "entries" ? `${amount} keys` : sizeText(amount));
      const what = unit === "heapBytes" ? " of heap" : "";
      return `member ${nodeId} would hold ${text(needed)}${what} with the copies, and its limit is ${text(limit[unit])}`;
    }
    return [];
  });
}
