/** A machine stops and leaves as a whole, so its workers cannot count on each other. Only a surplus worker leaves alone. */
import type { NodeId } from "../../base/ids.ts";
import { workersWith } from "../../cluster/machine-members.ts";
import type { Member } from "../../contracts/member.ts";

/** `target` and the members that stop or leave with it. */
export function goingWith(
  { control, nodeId, worker }: Pick<Member, "control" | "nodeId" | "worker">,
  target: NodeId = nodeId,
): readonly NodeId[] {
  const isSurplus = target === nodeId && worker !== undefined && worker.number > worker.count;
  return control.map === null || isSurplus ? [target] : workersWith(control.map, target);
}
