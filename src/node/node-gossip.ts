/**
 * The gossip of a node: what it says of itself, and who hears it.
 */
import type { ClusterVersion } from "../base/cluster-version.ts";
import type { Random } from "../base/random.ts";
import type { MemberIdentity } from "../cluster/cluster-map.ts";
import { Gossip } from "../host/gossip.ts";
import type { LeaderGossip } from "../routing/leader-gossip.ts";
import { resolveSwimOptions } from "../swim/options.ts";
import type { Rpc } from "../transport/rpc.ts";
import { type ListeningMember, onGossipEvent } from "./membership/gossip-listener.ts";
import type { NodePorts } from "./node-ports.ts";

/** It may still be in the making: nothing is heard before it starts. */
export interface GossipingNode extends ListeningMember {
  readonly version: ClusterVersion;
  readonly leaderHints: LeaderGossip;
  identity(): MemberIdentity;
}

export function openGossip(node: GossipingNode, ports: NodePorts, calls: Rpc, random: Random): Gossip {
  const identity = node.identity();
  return new Gossip({
    meta: {
      id: node.nodeId,
      nonce: node.boot,
      address: identity.address,
      respPort: identity.respPort,
      httpPort: identity.httpPort,
      name: identity.name,
      zone: identity.zone,
      weight: identity.weight,
      protocolMin: node.version.speaks.min,
      protocolMax: node.version.speaks.max,
      clusterId: null,
      reluctant: false,
    },
    options: resolveSwimOptions({}, node.options.gossip),
    clock: node.clock,
    random,
    datagrams: ports.datagrams,
    calls: calls,
    onEvent: (event) => onGossipEvent(node, node.leaderHints, event),
  });
}
