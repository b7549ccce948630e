/**
 * Whether a node may be told to leave: not where that would lose data or a majority, unless the loss is accepted.
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { GroupReport } from "../../../fleet/cluster/group-report.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import {
  type Loss,
  type LossSituation,
  lossByGoing,
  lossByLeaving,
  lossText,
} from "../../../fleet/cluster/loss.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import {
  type GroupId,
  groupOfShard,
  type NodeId,
  SYSTEM_GROUP,
  shardId,
  shardOfGroup,
} from "../../../foundation/base/ids.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import { quorumLossAdvice } from "../../status/loss-advice.ts";
import { membersLeavingWith } from "./going-together.ts";
import { isWholeStop } from "./whole-stop.ts";
import { holdsNothing } from "./without-data.ts";

/**
 * Rejects with CREMA_LEAVE_REFUSED when `target` could not hand over what it holds. `node` is the one that is asked, and may be the
 * target itself.
 */
export async function refuseLoss(node: Member, target: NodeId): Promise<void> {
  if (target === node.nodeId && holdsNothing(node)) return;
  const heirs = heirsOf(node, target);
  // What is on its disk stays there.
  if (
    target === node.nodeId &&
    node.durable &&
    holdersIn(node.control.map).length === membersLeavingWith(node).length
  )
    return;
  const loss = await lossOf(node, target, (situation) =>
    lossByLeaving(heirs.length > 0 ? situation : withoutLeaving(situation, node), heirs.length),
  );
  if (loss === null) return;
  // With somebody to take over, only what can decide nothing is lost.
  const isStuck =
    heirs.length > 0 ||
    [...loss.halted, ...loss.lastCopies].some((group) => quorumLoss(node, group) !== null);
  const wayOut = isStuck
    ? `Required machines are unreachable: ${quorumLossAdvice(node)}`
    : "Start another machine first to take over";
  throw new CremaError(
    "CREMA_LEAVE_REFUSED",
    `node ${target} cannot leave: the cluster would lose ${lossText(loss)}. ${wayOut}. Use force to accept the loss`,
    { retryable: true },
  );
}

/** As {@link refuseLoss}, for a program that ends: where all others end as well, or there are none, there is nothing to wait for. */
export async function refuseLossAtEnd(node: Member): Promise<void> {
  if (!isWholeStop(node)) await refuseLoss(node, node.nodeId);
}

/** Whether enough other machines are alive to hold every copy without the machine of `node`. */
export function canBeSpared(node: Member): boolean {
  const { map } = node.control;
  if (map === null) return false;
  const heirs = heirsOf(node, node.nodeId);
  return machineCount(holdersIn(map).filter(({ nodeId }) => heirs.includes(nodeId))) >= map.replicationFactor;
}

/** What is lost when `node` goes now; null: nothing. */
export function lossNow(node: Member): Promise<Loss | null> {
  return lossOf(node, node.nodeId, (situation) => lossByGoing(withoutLeaving(situation, node)));
}

/** What others hold who are leaving as well counts for nothing. */
function withoutLeaving(situation: LossSituation, { control }: Member): LossSituation {
  const living = new Set(situation.living);
  for (const { nodeId, state } of holdersIn(control.map)) if (state === "draining") living.delete(nodeId);
  return { ...situation, living };
}

/** Other members that live and stay: they can take over. */
function heirsOf(node: Member, target: NodeId): readonly NodeId[] {
  const members = holdersIn(node.control.map);
  const going = membersLeavingWith(node, target);
  const staying = members.filter(({ nodeId, state }) => {
    if (going.includes(nodeId) || state === "draining") return false;
    return nodeId === node.nodeId || node.gossip.member(nodeId)?.state === "alive";
  });
  return staying.map(({ nodeId }) => nodeId);
}

async function lossOf(
  node: Member,
  target: NodeId,
  judge: (situation: LossSituation) => Loss | null,
): Promise<Loss | null> {
  const { map } = node.control;
  if (map === null || findMember(map, target) === null) return null;
  const { reports, answered } = await node.control.askMembers();
  // Gossip notices a death after seconds: only who has just answered can be trusted with a last copy.
  const living = new Set([node.nodeId, ...answered]);
  const going = membersLeavingWith(node, target);
  const others = going.filter((member) => member !== node.nodeId);
  const unheard = [...new Set(others.flatMap((member) => unheardOf(map, reports, member)))];
  return judge({
    reports,
    living,
    node: target,
    siblings: going.filter((member) => member !== target),
    unheard,
  });
}

/** Groups that should have a replica on `target`, and of which no member that answers has one. */
function unheardOf(
  map: ClusterMap,
  reports: ReadonlyMap<GroupId, GroupReport>,
  target: NodeId,
): readonly GroupId[] {
  const placed = new Map<GroupId, readonly NodeId[]>([[SYSTEM_GROUP, map.systemVoters]]);
  for (const [shard, { wanted }] of map.shards.entries()) placed.set(groupOfShard(shardId(shard)), wanted);
  // The keys of a shard that a split has not created yet are still in its parent.
  const isInParent = (group: GroupId): boolean => {
    const parent = group === SYSTEM_GROUP ? -1 : shardOfGroup(group) - map.shardCount / 2;
    return map.split?.isDoubling === true && parent >= 0 && reports.has(groupOfShard(shardId(parent)));
  };
  return [...placed]
    .filter(([group, wanted]) => wanted.includes(target) && !reports.has(group) && !isInParent(group))
    .map(([group]) => group);
}
