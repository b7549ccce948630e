/**
 * Determines which members of the cluster map hold data. A member of weight 0 has no replica and no vote, and counts in no
 * majority. If it had replicas before its weight became 0, placement treats it as draining until others have them, and it then
 * stays a member.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import {
  type ClusterMap,
  findMember,
  isWantedAnywhere,
  type MapMember,
  type MapMemberState,
} from "./cluster-map.ts";

const holders = new WeakMap<ClusterMap, readonly MapMember[]>();

/** Returns the state that placement assumes for `member`. A live member of weight 0 counts as draining. */
export function placementState({ state, weight }: MapMember): MapMemberState {
  return weight === 0 && state === "alive" ? "draining" : state;
}

/** The members that have replicas or may get some, each in its {@link placementState}. */
export function holdersIn(map: ClusterMap | null): readonly MapMember[] {
  if (map === null) return [];
  let found = holders.get(map);
  if (found === undefined) {
    found = map.members
      .filter(({ nodeId }) => !isWithoutData(map, nodeId))
      .map((member) => (member.weight > 0 ? member : { ...member, state: placementState(member) }));
    holders.set(map, found);
  }
  return found;
}

/** Whether `node` is a member of weight 0 to which `map` assigns nothing. */
export function isWithoutData(map: ClusterMap | null, node: NodeId): boolean {
  return map !== null && findMember(map, node)?.weight === 0 && !isWantedAnywhere(map, node);
}
