/** The steps of a node from `starting` to `joining`. It enters `serving` when the cluster map lists it. */

import type { Member } from "../../../fleet/member/member.ts";
import type { PortWatch } from "../../status/port-watch.ts";
import type { OtherClusters } from "../joining/other-clusters.ts";
import { hearFrom } from "../membership/gossip-listener.ts";
import type { MemberAddresses } from "../membership/member-addresses.ts";
import type { Membership } from "../membership/membership.ts";
import type { OwnAddress } from "../membership/own-address.ts";
import type { NodePorts } from "../node-ports.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { NodeStanding } from "./standing.ts";

export interface StartupDeps extends Member {
  readonly lifecycle: Lifecycle;
  readonly standing: NodeStanding;
  readonly ownAddress: OwnAddress;
  readonly membership: Membership;
  readonly memberAddresses: MemberAddresses;
  readonly otherClusters: OtherClusters;
  readonly portWatch: PortWatch;
}

/** Starts `node` once it may open its stored state. @see joining/start-decision.ts */
export function startNode(node: StartupDeps, ports: Pick<NodePorts, "past" | "store">): void {
  node.membership.startCheck.start(() => restore(node, ports));
}

/** Restores the stored state, and starts Raft ticks, gossip and the tasks. */
function restore(node: StartupDeps, ports: Pick<NodePorts, "past" | "store">): void {
  const { lifecycle, control } = node;
  const { past, store } = ports;
  const recorded = node.membership.memory.born();
  if (past !== undefined) {
    control.resume(past);
    // The ports live as long as the node, and must not keep the replayed logs in memory.
    ports.past = { ...past, groups: [] };
  }
  if (lifecycle.isClosed) return;
  store.onStall = (reason, takesWrites = false) => {
    if (!lifecycle.isClosed) node.standing.spaceChanged(reason, takesWrites);
  };
  for (const { group, what } of past?.damaged ?? [])
    node.events.emit({ type: "store-damaged", group, reason: what });
  const isReturning = control.clusterId !== null;
  // Gossip does not repeat what it has reported before the node knew its cluster.
  for (const member of node.gossip.members())
    if (member.id !== node.nodeId && member.state === "alive") hearFrom(node, member);
  node.groups.start();
  if (isReturning) node.gossip.join(node.memberAddresses.all());
  // The boot nonce must be on disk before a peer learns it, or after a restart it would look like a duplicate of this node.
  if (node.durable) void recorded.then(() => join(node, isReturning));
  else join(node, isReturning);
  node.tasks.start();
}

/** Looks for a cluster, or announces the node's return to its own. */
function join(node: StartupDeps, isReturning: boolean): void {
  if (node.lifecycle.isClosed) return;
  node.lifecycle.enter("joining");
  if (node.control.isListed) node.lifecycle.joined();
  node.ownAddress.start();
  node.portWatch.start();
  node.membership.enter(isReturning);
}
