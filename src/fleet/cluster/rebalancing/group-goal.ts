/** The voters that a group should have and the states of the members, from the cluster map and gossip. */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { type ClusterMap, findMember } from "../cluster-map.ts";
import { holdersIn, placementState } from "../holders.ts";
import { leaderOrder, leaderRank } from "../leader-order.ts";
import { machineCount, machineOfNode } from "../machine-members.ts";
import { reliesOnBackups } from "../settings/backups-expected.ts";
import { withoutLost } from "./electorate.ts";
import type { ShardMemberState, ShardSituation } from "./shard-situation.ts";

export type GroupGoal = Pick<ShardSituation, "wanted" | "memberStates" | "machineOf" | "leaderRank"> & {
  /** Whether a fit leader stays although the map prefers another voter. */
  readonly keepsLeader?: boolean;
};

/** Returns the goal of `group`, or null if the map has no such group. */
export function groupGoal(
  map: ClusterMap,
  group: GroupId,
  gossip: Gossip,
  isDurable: boolean,
): GroupGoal | null {
  const wanted = group === SYSTEM_GROUP ? map.systemVoters : map.shards[shardOfGroup(group)]?.wanted;
  if (wanted === undefined) return null;
  // If a third member is alive, it replaces the dead one: voters are exchanged, never removed first.
  const isLeftToTwo = machineCount(holdersIn(map).filter(({ state }) => state === "alive")) === 2;
  const isLost = (node: NodeId) => !isDurable && findMember(map, node)?.state === "dead";
  return {
    wanted: leaderOrder(map, isLeftToTwo ? withoutLost(wanted, isLost) : wanted),
    leaderRank: (node) => leaderRank(map, node),
    memberStates: { get: (node) => memberState(map, gossip, node) },
    machineOf: (node) => machineOfNode(map, node),
    // The preferred voter may be one that cannot write the backups, and has handed over for that reason.
    keepsLeader: group === SYSTEM_GROUP && wanted.length > 2 && reliesOnBackups(map),
  };
}

function memberState(map: ClusterMap, gossip: Gossip, node: NodeId): ShardMemberState | undefined {
  const listed = findMember(map, node);
  if (listed === null) return undefined;
  const state = placementState(listed);
  const member = gossip.member(node);
  const gossiped = member?.state;
  if (state === "dead" || gossiped === "dead" || gossiped === "left") return "dead";
  if (state === "draining") return "draining";
  if (gossiped === "suspect") return "suspect";
  return member?.meta.reluctant === true ? "reluctant" : "alive";
}
