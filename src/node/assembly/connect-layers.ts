/**
 * The listeners through which lower layers of a node reach the layers above them.
 * They are created when all layers exist, so none of them can see a part that is not built yet.
 */

import { formatAddress } from "../../base/address.ts";
import { SINCE } from "../../base/cluster-version.ts";
import type { ShardId } from "../../base/ids.ts";
import { SYSTEM_GROUP, shardOfGroup } from "../../base/ids.ts";
import { SHARD_COMMANDS } from "../../commands/command-table.ts";
import { restoreCheckpoint } from "../../host/group-beginning.ts";
import { ShardMachine } from "../../replica/shard-machine.ts";
import { onGossipEvent } from "../membership/gossip-listener.ts";
import type { NodePorts } from "../node-ports.ts";
import { servePeers } from "../peer-services.ts";
import type { BaseLayer, BaseListener } from "./base-layer.ts";
import type { ConsensusLayer, ConsensusListener } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import type { MembershipLayer } from "./membership-layer.ts";
import type { RequestLayer, RequestListener } from "./request-layer.ts";

export type NodeLayers = BaseLayer & ConsensusLayer & DataLayer & RequestLayer & MembershipLayer;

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
    routeChanged: (group) => node.router.routeChanged(group),
  });
  slots.requests.connect({ requestUndecided: (shard) => node.outages.requestFailed(shard) });
  servePeers(node);
}

function baseListener(node: NodeLayers): BaseListener {
  return {
    clusterId: () => node.control.clusterId,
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
      node.groups.setStanding(standing);
      node.gossip.updateMeta({ reluctant: standing !== "leads" });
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
  };
}

function controlListener(node: NodeLayers, initial: InitialShards): ConsensusListener["control"] {
  const { membership, control } = node;
  return {
    formerBoots: () => membership.formerBoots,
    shardMachine: (group) => createShardMachine(node, shardOfGroup(group), initial),
    onMap: (map, previous) => {
      node.automaticBackups.mapChanged();
      node.hooks.onMap();
      if (control.isListed) node.lifecycle.joined();
      membership.mapChanged(map, previous);
      node.messages.membersChanged();
    },
    onCluster: (clusterId, founded) => membership.entered(clusterId, founded),
    onRemoved: () => membership.outcast((control.map?.members ?? []).map(({ address }) => address)),
    onReplicaClosed: (group) => {
      if (group === SYSTEM_GROUP) return;
      node.watches.onReplicaChanged(shardOfGroup(group));
      node.changeServer.replicaClosed(shardOfGroup(group));
    },
    refusesMembers: () => node.otherClusters.refusal,
  };
}

/** The state machine of a new replica of `shard`, connected to the node's watches, limits and clocks. */
function createShardMachine(node: NodeLayers, shard: ShardId, initial: InitialShards): ShardMachine {
  const { capacity, watches, shardClocks, version } = node;
  const machine = new ShardMachine(capacity.meter, node.turns, node.scripts, SHARD_COMMANDS, {
    // The boot nonce is random, and only members of the cluster know it.
    hashSeed: [Number.parseInt(node.boot.slice(0, 8), 16), Number.parseInt(node.boot.slice(8), 16)],
  });
  machine.onChange = (change) => watches.onLocalChange(shard, change);
  machine.isWatched = () => watches.isListening;
  machine.countsLoggedReads = () => {
    const replica = node.shards.group(shard);
    return replica?.isLeader === true && !replica.isReplayingLeader;
  };
  machine.onNote = (key, note) => watches.onLocalNote(shard, key, note);
  machine.onReplaced = () => watches.onReplicaChanged(shard);
  machine.onHolding = () => capacity.changed(shard, machine.cache);
  machine.limitsOf = (pendingBytes) =>
    version.allows(SINCE.meteredEntries) ? capacity.gate.limitsOf(shard, machine.cache, pendingBytes) : null;
  machine.allowsKeyBlocks = () => version.allows(SINCE.keyBlocks) && node.storeVersion.has(SINCE.keyBlocks);
  machine.marksOf = () => shardClocks.marksFor(shard);
  machine.tap = node.changeServer.createTap(shard, machine);
  machine.onLeading = () => {
    shardClocks.beginLeading(shard);
    node.shards.beganLeading(shard);
  };
  const state = initial?.get(shard);
  if (state !== undefined) {
    initial?.delete(shard);
    restoreCheckpoint(machine, state.slices);
    machine.foundingCheckpoint = state.checkpoint;
  }
  return machine;
}
