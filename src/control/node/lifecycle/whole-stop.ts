/**
 * Whether a node that leaves can hand anything to anybody. Not in a cluster that stops as a whole, where everybody who lives is leaving and
 * nobody waits; nor where the others have died.
 */

import type { MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import type { Loss } from "../../../fleet/cluster/loss.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import { membersLeavingWith } from "./going-together.ts";

/** Also when there is no other member. Not when all others have died: one of them, or a new one, may still come. */
export function isWholeStop(node: Member): boolean {
  const states = otherMembers(node).map((member) => stateOf(member, node));
  return !states.includes("stays") && (states.length === 0 || states.includes("leaves"));
}

/** Nobody else lives, as far as this node has heard of them. */
export function isSurvivor(node: Member): boolean {
  return otherMembers(node).every((member) => stateOf(member, node) === "dead");
}

/** Nobody else lives, and what is decided is decided here: nobody is missed, and nobody can take over. */
export function decidesAlone(node: Member): boolean {
  return isSurvivor(node) && quorumLoss(node, SYSTEM_GROUP) === null;
}

/** Whether anything that this node holds can move to others now: somebody lives, and not every group here has lost its majority. */
export function canHandOver(node: Member): boolean {
  if (isSurvivor(node) || quorumLoss(node, SYSTEM_GROUP) !== null) return false;
  const held = [...node.groups.groups()].filter(({ id }) => id !== SYSTEM_GROUP);
  return held.length === 0 || held.some(({ id }) => quorumLoss(node, id) === null);
}

/** Whether a healthy member stays, and some group of `loss` has the majority that it needs to move there. */
export function canPrevent(node: Member, { lastCopies, halted }: Loss): boolean {
  const hasSuccessor = otherMembers(node).some((member) => {
    const isReluctant = node.gossip.member(member.nodeId)?.meta.reluctant ?? true;
    return stateOf(member, node) === "stays" && !isReluctant && node.links.isUp(member.nodeId);
  });
  if (!hasSuccessor || !canHandOver(node)) return false;
  return [...lastCopies, ...halted].some((group) => quorumLoss(node, group) === null);
}

/** The members with data that do not go together with `node`. */
export function otherMembers(node: Member): readonly MapMember[] {
  const going = membersLeavingWith(node);
  return holdersIn(node.control.map).filter(({ nodeId }) => !going.includes(nodeId));
}

function stateOf(
  { nodeId, state }: MapMember,
  { gossip, clock, options }: Member,
): "leaves" | "dead" | "stays" {
  const member = gossip.member(nodeId);
  const heard = member?.state;
  // Who died long ago does not take part in a stop, though it was told to leave.
  const isLongDead =
    heard === "dead" && clock.nowMs() - (member?.stateChangedAtMs ?? 0) >= options.deadGraceMs;
  if (heard === "left" || (state === "draining" && !isLongDead)) return "leaves";
  return heard === "dead" || state === "dead" ? "dead" : "stays";
}
