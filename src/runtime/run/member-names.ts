/** Puts the names of members in place of their ids, in everything that a running node writes for people. */

import {
  type LabelledMember,
  mentionsId,
  type NamedText,
  NodeLabels,
} from "../../fleet/status/node-labels.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import type { Member } from "../../requests/contracts/member.ts";

export class MemberNames {
  /** The present instance of the node; null before the first. */
  node: Pick<Member, "control" | "gossip"> | null = null;

  within(text: string): NamedText {
    if (this.node === null || !mentionsId(text)) return { message: text, nodes: {} };
    const members = new Map<string, LabelledMember>();
    // Gossip remembers former members. Their names count only where they are mentioned, so that a successor has its name to itself.
    for (const { id, state, address, meta } of this.node.gossip.members())
      if (state === "alive" || state === "suspect" || text.includes(id))
        members.set(id, { nodeId: id, name: meta.name, address: formatAddress(address) });
    for (const member of this.node.control.map?.members ?? [])
      members.set(member.nodeId, { ...member, address: formatAddress(member.address) });
    return new NodeLabels(members.keys(), [...members.values()]).within(text);
  }
}
