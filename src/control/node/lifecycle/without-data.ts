/** Decides whether a node can stop at any moment because it holds no replicas. */

import { isWantedAnywhere } from "../../../fleet/cluster/cluster-map.ts";
import type { Member } from "../../../fleet/member/member.ts";

/** True for a node of weight 0, unless it still has replicas from a time when it had a weight. */
export function holdsNothing({ control, groups, nodeId, options }: Member): boolean {
  if (options.weight > 0 || [...groups.groups()].length > 0) return false;
  return control.map === null || !isWantedAnywhere(control.map, nodeId);
}
