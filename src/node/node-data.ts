/**
 * What holds the data of a node, limits it and moves it between nodes.
 */

import { SINCE, type VersionGate } from "../base/cluster-version.ts";
import { groupOfShard, type ShardId } from "../base/ids.ts";
import type { Watches } from "../changes/watches.ts";
import { SHARD_COMMANDS } from "../commands/command-table.ts";
import type { Member } from "../contracts/member.ts";
import type { Eventual } from "../eventual/eventual.ts";
import { SnapshotTransfer } from "../host/snapshot-transfer.ts";
import { Backups } from "../replica/backups.ts";
import { Capacity } from "../replica/capacity/capacity.ts";
import type { ShardClocks } from "../replica/clocks/shard-clocks.ts";
import { ShardMachine } from "../replica/shard-machine.ts";
import type { ShardService } from "../replica/shard-service.ts";
import type { Router } from "../routing/router.ts";
import type { Background } from "../scheduler/background.ts";
import type { TurnWatch } from "../scheduler/turn-watch.ts";
import type { ScriptRunner } from "../shard/scripts/script-runner.ts";
import type { ShardState } from "../shard/shard-state.ts";
import type { Bulk } from "../transport/bulk.ts";
import type { Rpc } from "../transport/rpc.ts";
import type { NodePorts } from "./node-ports.ts";

/** It may still be in the making: what these parts ask of it they ask later. */
export interface DataNode extends Member {
  readonly eventual: Eventual;
  readonly version: VersionGate;
  readonly turns: TurnWatch;
  readonly shards: ShardService;
  readonly scripts: ScriptRunner<ShardState>;
  readonly capacity: Capacity;
  readonly shardClocks: ShardClocks;
  readonly watches: Watches;
  readonly router: Router;
  readonly bulk: Bulk;
}

export function openShardMachine(node: DataNode, shard: ShardId): ShardMachine {
  const machine = new ShardMachine(node.capacity.meter, node.turns, node.scripts, SHARD_COMMANDS);
  machine.onChange = (change) => node.watches.onLocalChange(shard, change);
  machine.onNote = (key, note) => node.watches.onLocalNote(shard, key, note);
  machine.onReplaced = () => node.watches.onReplicaChanged(shard);
  machine.onHolding = () => node.capacity.changed(shard, machine.cache);
  machine.limitsOf = (pendingBytes) =>
    node.version.allows(SINCE.meteredEntries)
      ? node.capacity.gate.limitsOf(shard, machine.cache, pendingBytes)
      : null;
  machine.marksOf = () => node.shardClocks.marksFor(shard);
  machine.onLeading = () => node.shardClocks.beginLeading(shard);
  return machine;
}

export function openCapacity(
  node: DataNode,
  calls: Rpc,
  ports: Pick<NodePorts, "memory" | "processMemory">,
): Capacity {
  const { clock, options, shards } = node;
  const capacity = new Capacity({
    self: node.nodeId,
    clock,
    options,
    memory: ports.memory ?? null,
    processMemory: ports.processMemory ?? null,
    beside: node.eventual.replica,
    shards,
    calls: calls,
    commands: SHARD_COMMANDS,
    groups: () => node.groups.groups(),
    leaderOf: (shard) => node.leaderOf(groupOfShard(shard)),
    emit: (event) => node.events.emit(event),
  });
  shards.gate = capacity.gate;
  shards.onLocalRead = (shard, query) => capacity.readHere(shard, query);
  return capacity;
}

export function openTransfers(node: DataNode, background: Background): SnapshotTransfer {
  return new SnapshotTransfer({
    groups: node.groups,
    bulk: node.bulk,
    background: background,
    addressOf: (peer) => node.links.addressOf(peer),
    admit: (group) => {
      if (node.groups.get(group) === undefined) node.control.openFor(group, { type: "install-snapshot" });
      return node.groups.get(group) ?? null;
    },
    onFailed: (group, peer, error) =>
      node.log("warn", `snapshot of group ${group} to ${peer} failed: ${String(error)}`),
    onPostponed: (group, peer, { message }) =>
      node.log("debug", `snapshot of group ${group} to ${peer} is postponed: ${message}`),
  });
}

/** After the transfers of snapshots, whose streams it tells from its own. */
export function openBackups(node: DataNode, calls: Rpc, background: Background): Backups {
  const backups = new Backups({
    self: node.nodeId,
    clock: node.clock,
    background: background,
    shards: node.shards,
    calls: calls,
    bulk: node.bulk,
    leaderOf: (group) => node.leaderOf(group),
    shardMap: () => node.router.shardMap,
    clusterId: () => node.clusterId,
    onFailed: (shard, peer, error) =>
      node.log("warn", `backup of shard ${shard} for ${peer} failed: ${String(error)}`),
  });
  const snapshots = node.bulk.onIncoming;
  node.bulk.onIncoming = (header, from) => backups.incoming(header, from) ?? snapshots(header, from);
  return backups;
}
