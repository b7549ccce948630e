/** Decides which replicas of a group should lead it, given the members that are slow or configured to avoid leadership. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type ClusterMap, findMember } from "./cluster-map.ts";

/**
 * Returns 0 for an ordinary member, 1 for a slow one, and 2 for one that avoids leadership. A member leads only if no voter with
 * a lower rank can.
 */
export function leaderRank(map: ClusterMap, node: NodeId): number {
  const member = findMember(map, node);
  if (member?.avoidsLeadership === true) return 2;
  return member?.slowness === undefined ? 0 : 1;
}

/** Returns `wanted` with the preferred leader first. Members of equal rank keep their order, so nothing moves when all are slow. */
export function leaderOrder(map: ClusterMap, wanted: readonly NodeId[]): readonly NodeId[] {
  if (wanted.every((node) => leaderRank(map, node) === 0)) return wanted;
  return [...wanted].sort((left, right) => leaderRank(map, left) - leaderRank(map, right));
}
