import type { NodeId } from "../base/ids.ts";
import type { MapMember } from "../cluster/cluster-map.ts";
import type { Member } from "../contracts/member.ts";

/** The members of the cluster but this node, as its map tells: all, or those that are `wanted`. */
export function otherMembers(
  { control, nodeId }: Pick<Member, "control" | "nodeId">,
  wanted: (member: MapMember) => boolean = () => true,
): readonly NodeId[] {
  const members = control.map?.members ?? [];
  return members.flatMap((member) => (member.nodeId === nodeId || !wanted(member) ? [] : [member.nodeId]));
}
