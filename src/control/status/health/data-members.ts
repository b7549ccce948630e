/** Describes what a node of weight 0 reports about the members that hold the data. */

import { isWantedAnywhere } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn, isWithoutData } from "../../../fleet/cluster/holders.ts";
import type { Member } from "../../../fleet/member/member.ts";

/** The error of a request to a node of weight 0 that has no cluster. */
export const NOT_JOINED_WITHOUT_DATA =
  "this node has not joined a cluster yet: it has weight 0, and needs a member that holds data";

/** Returns the reason why a member without data cannot serve if it knows of no running member with data, and otherwise null. */
export function missingDataMembers(node: Member): string | null {
  const { map } = node.control;
  if (node.options.weight > 0 || !isWithoutData(map, node.nodeId)) return null;
  const mayRun = holdersIn(map).some(({ nodeId }) => {
    const state = node.gossip.member(nodeId)?.state ?? node.presumedState(nodeId);
    return state === "alive" || state === "suspect";
  });
  return mayRun
    ? null
    : "no member that holds data is reachable, and this node has weight 0: start or reconnect a node with a weight above 0";
}

/** Returns why a node that was restarted with weight 0 cannot hand over its replicas; null if it can, or has none. */
export function weightProblem({ control: { map }, nodeId, options }: Member): string | null {
  if (options.weight > 0 || map === null || !isWantedAnywhere(map, nodeId)) return null;
  return holdersIn(map).some(({ state }) => state === "alive")
    ? null
    : "this node has weight 0, but keeps its replicas until a member with a weight above 0 can take them";
}
