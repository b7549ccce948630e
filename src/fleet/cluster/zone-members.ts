/** Finds out which members share a zone with a node or client. Traffic between zones is slower, and often billed. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type ClusterMap, findMember } from "./cluster-map.ts";

const NONE: readonly NodeId[] = Object.freeze([]);

/** Returns those of `nodes` that are in `zone`, and neither dead nor slow. The empty zone has no members. */
export function inZone(map: ClusterMap | null, zone: string, nodes: readonly NodeId[]): readonly NodeId[] {
  if (map === null || zone === "") return NONE;
  return nodes.filter((node) => {
    const member = findMember(map, node);
    return member?.zone === zone && member.state !== "dead" && member.slowness === undefined;
  });
}

/** Returns `nodes`, beginning with those in `zone` and ending with the slow ones. The order is otherwise kept. */
export function zoneFirst(map: ClusterMap | null, zone: string, nodes: readonly NodeId[]): readonly NodeId[] {
  const fast = nodes.filter((node) => map === null || findMember(map, node)?.slowness === undefined);
  return [...new Set([...inZone(map, zone, nodes), ...fast, ...nodes])];
}
