/** The eventual keyspaces of a node. */
import { type ClusterVersion, SINCE } from "../base/cluster-version.ts";
import type { NodeId } from "../base/ids.ts";
import type { MapMember } from "../cluster/cluster-map.ts";
import { Eventual } from "../eventual/eventual.ts";
import type { EventualMember } from "../eventual/owners.ts";
import type { Replica } from "../eventual/replica.ts";
import type { Member } from "../contracts/member.ts";

/** It may still be in the making. */
export interface EventualNode extends Member {
  readonly version: ClusterVersion;
}

export function openEventual(node: EventualNode, replica: Replica): Eventual {
  const { zone, weight } = node.options;
  const own: EventualMember = { id: node.nodeId, zone, weight, isLiving: true };
  const alone: readonly EventualMember[] = [own];
  let known: { readonly of: readonly MapMember[]; readonly members: readonly EventualMember[] } | null = null;
  const members = (): readonly EventualMember[] => {
    const listed = node.control.map?.members;
    if (listed === undefined || !node.version.allows(SINCE.eventual)) return alone;
    if (known?.of !== listed) {
      const all = listed.map((member) => asEventualMember(member, node.nodeId));
      known = {
        of: listed,
        members: all.some(({ id }) => id === own.id) ? all : [{ ...own, weight: 0 }, ...all],
      };
    }
    return known.members;
  };
  return new Eventual(
    {
      clock: node.clock,
      self: node.nodeId,
      members,
      knowsMembers: () => node.control.isListed && node.version.allows(SINCE.eventual),
      whenUp: (peer, waiter) => node.links.whenUp(peer, waiter),
      redial: (peer) => node.links.redial(peer),
      flush: () => node.links.flush(),
    },
    replica,
  );
}

function asEventualMember({ nodeId, zone, weight, state }: MapMember, self: NodeId): EventualMember {
  // Who is leaving gets nothing new, and gives away what others can hold.
  return {
    id: nodeId,
    zone,
    weight: state === "draining" ? 0 : weight,
    isLiving: state !== "dead" || nodeId === self,
  };
}
