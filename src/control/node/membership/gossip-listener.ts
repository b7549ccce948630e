/**
 * What a node does about what gossip says. Gossip suggests: here it wakes groups, offers hints and tells the control
 * plane to look; it decides nothing.
 */

import { MAP_RUMOUR } from "../../../fleet/cluster/map-spread.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import { unreachable } from "../../../foundation/base/assert.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { SwimEvent } from "../../../network/swim/output.ts";
import { memberSilent } from "../../../requests/routing/group-quorum.ts";
import type { LeaderGossip } from "../../../requests/routing/leader-gossip.ts";
import type { MemberEvents } from "../../status/events/member-events.ts";
import type { PortWatch } from "../../status/port-watch.ts";
import type { ShardMoves } from "../../status/shard-moves.ts";
import type { OtherClusters } from "../joining/other-clusters.ts";
import type { SeedlessStarts } from "../joining/seedless-starts.ts";
import type { Shutdown } from "../lifecycle/shutdown.ts";
import type { Membership } from "./membership.ts";

/** A member, and those who want to hear what gossip says. */
export interface ListeningMember extends Member {
  readonly memberEvents: MemberEvents;
  readonly moves: ShardMoves;
  readonly loneStarts: SeedlessStarts;
  readonly otherClusters: OtherClusters;
  readonly portWatch: PortWatch;
  readonly membership: Pick<Membership, "spokenTo">;
  readonly shutdown: Pick<Shutdown, "leaveGossiped" | "isClusterStopping">;
  readonly orphanWatch: { replacementSighted(): void };
}

type GossipMember = Extract<SwimEvent, { type: "member-died" }>["member"];

export function onGossipEvent(node: ListeningMember, hints: LeaderGossip, event: SwimEvent): void {
  switch (event.type) {
    case "member-suspected":
    case "member-died":
      node.groups.peerAccused(event.member.id);
      // Over a link that was idle it can answer for itself.
      if (node.links.isUp(event.member.id)) node.links.ask(event.member.id);
      memberSilent(node);
      hearOfMember(node, event.type, event.member);
      return;
    case "member-joined":
    case "member-refuted":
      hearFrom(node, event.member);
      node.links.heard(event.member.id);
      hearOfMember(node, "member-joined", event.member);
      return;
    case "member-left":
      hearOfMember(node, event.type, event.member);
      return;
    case "member-updated":
      hearFrom(node, event.member);
      node.control.gossipChanged();
      return;
    case "broadcast-received":
      if (event.key === MAP_RUMOUR) node.control.heardOfMap(event.version);
      else hearHint(node, hints, event);
      return;
    case "id-conflict": {
      // Who is the right one is for the map to say; the other one ends when it hears of that.
      const where = event.addresses.map(formatAddress).join(" and at ");
      node.log(
        "warn",
        `node ${event.id} is reported at ${where}: its address changed, or two processes use its id`,
      );
      return;
    }
    case "foreign-cluster":
      node.orphanWatch.replacementSighted();
      node.otherClusters.met({ ...event, dialled: null });
      return;
    case "cluster-heard":
      node.membership.spokenTo(event.from, event.clusterId);
      return;
    case "leave-completed":
      node.shutdown.leaveGossiped();
      return;
    case "probe-answered":
      node.portWatch.answered(event.id, event.by);
      return;
    case "self-met":
    case "exchange-completed":
      return;
    default:
      unreachable(event);
  }
}

/** Gossip has news from a member that runs. */
export function hearFrom(
  node: Member & Pick<ListeningMember, "otherClusters">,
  { id, address, meta }: GossipMember,
): void {
  node.control.heardFrom(id, address, meta.clusterId);
  if (meta.clusterId !== null && meta.clusterId === node.control.clusterId) node.otherClusters.companyMet(id);
}

function hearOfMember(
  node: ListeningMember,
  type: "member-joined" | "member-suspected" | "member-died" | "member-left",
  member: GossipMember,
): void {
  const isSilent = type === "member-suspected" || type === "member-died";
  node.memberEvents.report({
    type,
    nodeId: member.id,
    address: member.address,
    ...(isSilent && member.meta.reluctant ? { handedOver: true } : {}),
  });
  node.control.gossipChanged();
}

function hearHint(
  node: ListeningMember,
  hints: LeaderGossip,
  { key, version, payload }: Extract<SwimEvent, { type: "broadcast-received" }>,
): void {
  try {
    if (node.moves.hear(key, version, payload) || node.loneStarts.hear(key, payload)) return;
    const hint = hints.read(key, version, payload);
    if (hint !== null) node.leaders.learn(hint.group, hint.leader, hint.term);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    node.log("debug", `ignored a malformed gossip hint: ${error.message}`);
  }
}
