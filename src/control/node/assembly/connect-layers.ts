/**
 * The listeners through which lower layers of a node reach the layers above them.
 * They are created when all layers exist, so none of them can see a part that is not built yet.
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { timelineOf } from "../../../fleet/cluster/recovery/timeline.ts";
import { servingVersion } from "../../../fleet/cluster/split-commands.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import { SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { serveKeyspaces } from "../../../library/eventual-api/keyspace-calls.ts";
import type { EventualSource } from "../../../library/eventual-api/local-keyspaces.ts";
import { serveServices } from "../../../library/services/service.ts";
import type { ServiceRegistry } from "../../../library/services/service-registry.ts";
import { NOT_RAISED_YET } from "../../../network/transport/handshake.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { type ExpiringMember, serveExpirySwitch } from "../../../requests/replica/expiry-switch.ts";
import { type ServingNode, serveClients } from "../../../servers/client-access/serve-clients.ts";
import { serveEventualPages } from "../../../streams/backup/eventual-pages.ts";
import { missingDataMembers } from "../../status/health/data-members.ts";
import { lostSystemMajority } from "../../status/loss-advice.ts";
import { dispatchFrames, type LinkedMember } from "../frame-dispatch.ts";
import { onGossipEvent } from "../membership/gossip-listener.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BackupLayer } from "./backup-layer.ts";
import type { BaseLayer, BaseListener } from "./base-layer.ts";
import type { ClientLayer } from "./client-layer.ts";
import type { ConsensusLayer, ConsensusListener } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import type { MembershipLayer } from "./membership-layer.ts";
import type { RequestLayer, RequestListener } from "./request-layer.ts";
import type { ReshardingLayer } from "./resharding-layer.ts";
import { createShardMachine, followRepairs } from "./shard-machines.ts";
import type { StatusLayer } from "./status-layer.ts";
import type { SupervisionLayer } from "./supervision-layer.ts";

export type NodeLayers = BaseLayer &
  ConsensusLayer &
  DataLayer &
  RequestLayer &
  MembershipLayer &
  BackupLayer &
  StatusLayer &
  ClientLayer &
  ReshardingLayer &
  SupervisionLayer;

type InitialShards = NodePorts["initialShards"];

export interface ListenerSlots {
  readonly base: ListenerSlot<BaseListener>;
  readonly consensus: ListenerSlot<ConsensusListener>;
  readonly requests: ListenerSlot<RequestListener>;
}

export function connectLayers(node: NodeLayers, slots: ListenerSlots, initial: InitialShards): void {
  slots.base.connect(baseListener(node));
  slots.consensus.connect({
    raft: raftListener(node),
    control: controlListener(node, initial),
    gossipEvent: (event) => onGossipEvent(node, node.knownLeaders.hints, event),
    identityChanged: () => node.membership.identityChanged(),
    routeChanged: (group) => {
      node.tasks.wake();
      node.router.routeChanged(group);
      if (group !== SYSTEM_GROUP) node.messages.logged?.leaderChanged(shardOfGroup(group));
    },
  });
  slots.requests.connect({ requestUndecided: (shard) => node.outages.requestFailed(shard) });
  servePeers(node);
}

function baseListener(node: NodeLayers): BaseListener {
  return {
    clusterId: () => node.control.clusterId,
    timeline: () => timelineOf(node.control.map ?? {}),
    // Gossip moves the peers' links, and the map follows once it has a leader. If all members moved, only seed names help.
    addressChanged: (previous) => {
      const { address, name } = node.identity();
      node.events.emit({ type: "address-changed", address, previous });
      node.links.restart(
        `this node's address changed from ${formatAddress(previous)} to ${formatAddress(address)}`,
      );
      node.gossip.updateMeta({ address, name });
      node.loneStarts.tell();
      node.membership.moved();
    },
    standingChanged: (standing) => {
      node.tasks.wake();
      node.groups.setStanding(standing);
      node.gossip.updateMeta({ reluctant: standing !== "leads" });
      // A leader that gossip missed would keep this node as a voter, and try to hand leadership back to it.
      for (const peer of node.groups.coReplicas()) node.gossip.exchangeWith(peer);
      // In a cluster of two, leadership is handed over by a change of voters.
      node.control.driver.lookAtAll();
    },
  };
}

function raftListener(node: NodeLayers): ConsensusListener["raft"] {
  return {
    onLeadership: (group, leadership) => {
      node.knownLeaders.changed(group, leadership);
      node.control.leadershipChanged(group);
      node.moves.leadershipChanged(group);
      const { leader, term } = leadership;
      node.events.emit({ type: "leader-changed", group, leader, term });
    },
    onConfiguration: (group, configuration) => {
      node.control.configurationChanged(group, configuration);
      node.moves.configurationChanged(group);
      if (group !== SYSTEM_GROUP) node.watches.onConfiguration(shardOfGroup(group));
      const { voters, votersOutgoing, learners } = configuration;
      node.events.emit({ type: "configuration-changed", group, voters, votersOutgoing, learners });
    },
    onSnapshotWanted: (group, peer) => node.transfers.send(group, peer),
    onUnknownGroup: (group, _from, message) => node.control.openFor(group, message),
    onSilent: (peer) => {
      node.log("debug", `no messages from ${peer}`);
      node.links.doubt(peer);
      node.gossip.probeNow(peer);
    },
    onHalt: (group, error) => node.quarantines.halted(group, error),
    onTick: (tickMs) => node.responsiveness.tick(tickMs),
    onWriteTimed: (tookMs) => node.responsiveness.meter.writeConfirmed(tookMs),
  };
}

function controlListener(node: NodeLayers, initial: InitialShards): ConsensusListener["control"] {
  const { membership, control } = node;
  return {
    formerBoots: () => membership.memory.formerBoots,
    shardMachine: (group) => createShardMachine(node, shardOfGroup(group), initial),
    onMap: (map, previous) => {
      node.liveOptions.follow(map);
      node.otherClusters.bar("version", node.version.isOutdated ? NOT_RAISED_YET.message : null);
      node.tasks.wake();
      followRepairs(node);
      if (map.halvings !== undefined)
        node.shards.newestLayout = Math.max(node.shards.newestLayout, servingVersion(map));
      node.memberEvents.mapChanged();
      node.splitWatch.mapChanged(map, previous);
      if (map.split?.mergePhase !== previous?.split?.mergePhase) node.splits.mapChanged();
      node.router.followLayout();
      node.splits.replicas.reconcile();
      node.automaticBackups.mapChanged();
      node.shutdown.mapChanged(map, previous);
      node.repairs.mapChanged();
      node.hooks.onMap();
      if (control.isListed) node.lifecycle.joined();
      membership.mapChanged(map, previous);
      node.messages.membersChanged();
      if (control.isListed) node.watches.joined(map.clusterId);
    },
    onCluster: (clusterId, founded) => membership.entered(clusterId, founded),
    onRemoved: () => membership.outcast((control.map?.members ?? []).map(({ address }) => address)),
    onSuperseded: (successor) => membership.timelines.superseded(successor),
    onReplicaClosed: (group) => {
      node.tasks.wake();
      if (group === SYSTEM_GROUP) return;
      node.watches.onReplicaChanged(shardOfGroup(group));
      node.messages.logged?.backlog.reset(shardOfGroup(group));
      node.changeServer.replicaClosed(shardOfGroup(group));
    },
    refusesMembers: ({ nodeId, weight }) => {
      if (weight > 0 && control.map !== null && findMember(control.map, nodeId) === null)
        node.orphanWatch.replacementSighted();
      return node.shutdown.refusal ?? node.otherClusters.refusal ?? missingDataMembers(node);
    },
    lostMajority: () => lostSystemMajority(node),
  };
}

type ServingMember = LinkedMember &
  ServingNode &
  ExpiringMember &
  EventualSource & { readonly calls: Rpc; readonly services: ServiceRegistry };

/** Registers the handlers of the cluster port, which serve other members, clients, and programs that make service calls. */
function servePeers(node: ServingMember): void {
  const { calls, services } = node;
  dispatchFrames(node);
  serveClients(node);
  serveServices(calls, services);
  serveExpirySwitch(node);
  serveKeyspaces(calls, node);
  serveEventualPages(node);
}
