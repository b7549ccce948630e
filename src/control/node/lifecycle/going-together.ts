/** A machine stops and leaves as a whole, so its workers cannot count on each other. Only a surplus worker leaves alone, and a dead one
 * can be removed from a machine that lives. */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";

/** Returns `target` and the members that stop or leave with it. */
export function membersLeavingWith(
  { control, gossip, nodeId, worker }: Pick<Member, "control" | "gossip" | "nodeId" | "worker">,
  target: NodeId = nodeId,
): readonly NodeId[] {
  const isSurplus = target === nodeId && worker !== undefined && worker.number > worker.count;
  const { map } = control;
  if (map === null || isSurplus) return [target];
  const workers = workersWith(map, target);
  const isDead = (node: NodeId): boolean =>
    node !== nodeId && (findMember(map, node)?.state === "dead" || gossip.member(node)?.state === "dead");
  return isDead(target) && !workers.every(isDead) ? [target] : workers;
}
