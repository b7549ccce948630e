/**
 * The control plane of a node, and who hears of its decisions.
 */
import type { ClusterVersion } from "../base/cluster-version.ts";
import { SYSTEM_GROUP, shardOfGroup } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import type { MemberIdentity } from "../cluster/cluster-map.ts";
import { ControlPlane } from "../cluster/control-plane.ts";
import { DEFAULT_CONTROL_OPTIONS } from "../cluster/control-situation.ts";
import type { StoreVersion } from "../cluster/store-version.ts";
import type { PubSub } from "../pubsub/pubsub.ts";
import type { Rpc } from "../transport/rpc.ts";
import type { Membership } from "./membership/membership.ts";
import type { OtherClusters } from "./membership/other-clusters.ts";
import { type DataNode, openShardMachine } from "./node-data.ts";

/** It may still be in the making: nothing is decided before it starts. */
export interface ControlledNode extends DataNode {
  readonly version: ClusterVersion;
  readonly otherClusters: OtherClusters;
  readonly messages: PubSub;
  identity(): MemberIdentity;
}

export interface ControlDeps {
  readonly node: ControlledNode;
  readonly calls: Rpc;
  readonly storeVersion: StoreVersion;
  readonly membership: () => Membership;
  readonly random: Random;
}

export function openControl({ node, calls, storeVersion, membership, random }: ControlDeps): ControlPlane {
  return new ControlPlane({
    identity: () => node.identity(),
    formerBoots: () => membership().formerBoots,
    clock: node.clock,
    random,
    groups: node.groups,
    links: node.links,
    calls: calls,
    gossip: node.gossip,
    options: {
      ...DEFAULT_CONTROL_OPTIONS,
      deadGraceMs: node.options.deadGraceMs,
      movesMax: node.options.rebalanceMovesMax,
    },
    version: node.version,
    storeVersion,
    shardMachine: (group) => openShardMachine(node, shardOfGroup(group)),
    leaderHint: (group) => node.leaderOf(group),
    onMap: (map, previous) => {
      membership().mapChanged(map, previous);
      node.messages.membersChanged();
    },
    onCluster: (clusterId, founded) => membership().entered(clusterId, founded),
    onRemoved: () => membership().outcast((node.control.map?.members ?? []).map(({ address }) => address)),
    onReplicaClosed: (group) => {
      if (group !== SYSTEM_GROUP) node.watches.onReplicaChanged(shardOfGroup(group));
    },
    refusesMembers: () => node.otherClusters.refusal,
    log: (text) => node.log("debug", text),
  });
}
