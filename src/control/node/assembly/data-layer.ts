/** Layer 3 of a node: the components that store its data, limit its size, and copy it between nodes. */

import { SnapshotTransfer } from "../../../consensus/host/snapshot-transfer.ts";
import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import { LuaScripts } from "../../../execution/scripts/lua-scripts.ts";
import type { MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { hostOf } from "../../../fleet/cluster/machine-members.ts";
import { lacksCopy } from "../../../fleet/cluster/rebalancing/group-movement.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { generationOf } from "../../../foundation/base/generations.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { groupOfShard, SHARDS_MAX, term } from "../../../foundation/base/ids.ts";
import { TransitBudget } from "../../../foundation/scheduler/transit-budget.ts";
import { Eventual } from "../../../keyspaces/eventual/eventual.ts";
import type { EventualMember } from "../../../keyspaces/eventual/owners.ts";
import { Replica } from "../../../keyspaces/eventual/replica.ts";
import { BlockedClientSweep } from "../../../requests/replica/blocked-client-sweep.ts";
import { Capacity } from "../../../requests/replica/capacity/capacity.ts";
import { expectedSizes } from "../../../requests/replica/capacity/expected-sizes.ts";
import { layoutToRelieve } from "../../../requests/replica/capacity/growth-pace.ts";
import { OwnUsage } from "../../../requests/replica/capacity/own-usage.ts";
import { workerShare } from "../../../requests/replica/capacity/worker-share.ts";
import { ShardClocks } from "../../../requests/replica/clocks/shard-clocks.ts";
import { ExpirySweep } from "../../../requests/replica/expiry-sweep.ts";
import { LockSweep } from "../../../requests/replica/lock-sweep.ts";
import { sweepPins } from "../../../requests/replica/pin-sweep.ts";
import { Quarantines } from "../../../requests/replica/quarantine/quarantines.ts";
import { limitScaleOf } from "../../../storage/shard/limit-scale.ts";
import { OwnDigests } from "../../replica-check/own-digests.ts";
import { membersLeavingWith } from "../lifecycle/going-together.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";

export interface DataLayer {
  readonly scripts: LuaScripts;
  readonly shardClocks: ShardClocks;
  readonly eventual: Eventual;
  readonly capacity: Capacity;
  readonly transit: TransitBudget;
  readonly transfers: SnapshotTransfer;
  readonly quarantines: Quarantines;
  readonly digests: OwnDigests;
  /** Whether the node has a part of the eventual keyspaces. */
  holdsKeyspaces(): boolean;
}

export interface DataLayerDeps {
  readonly node: Member &
    Pick<BaseLayer, "version" | "calls" | "liveOptions" | "bulk" | "background" | "turns"> &
    Pick<ConsensusLayer, "shards">;
  readonly ports: Pick<NodePorts, "keyHash" | "replica" | "memory" | "processMemory" | "store" | "transit">;
  readonly resources: CloseStack;
}

export function createDataLayer({ node, ports, resources }: DataLayerDeps): DataLayer {
  const { clock, tasks, options, groups, shards, calls, background } = node;
  const eventual = resources.add(createEventual(node, ports.replica ?? new Replica(node.boot)));
  const capacity = new Capacity({
    self: node.nodeId,
    clock,
    tasks,
    options,
    memory: ports.memory ?? null,
    processMemory: ports.processMemory ?? null,
    share: (held) => (node.worker === undefined ? 1 : workerShare(node.control.map, node.nodeId, held)),
    layoutToRelieve: (replicas, evicts) => layoutToRelieve(node.control.map, node.nodeId, replicas, evicts),
    log: node.log,
    limitScale: () => limitScaleOf(node.control.map?.shardCount ?? SHARDS_MAX),
    commands: SHARD_COMMANDS,
    expectedSizes: () => expectedSizes(node.control.map, groups.groups(), transfers.arriving()),
    beside: eventual.replica,
    shards,
    calls,
    groups: () => groups.groups(),
    leaderOf: (shard) => node.leaderOf(groupOfShard(shard)),
    emit: (event) => node.events.emit(event),
  });
  node.liveOptions.watch(["idleTtlMs"], () => capacity.followIdleTtl());
  const transit = ports.transit ?? new TransitBudget(clock);
  transit.dataBytesMax = () => capacity.ofMachine.limit.bytes;
  shards.longReads.hasReplyRoom = () => transit.hasReplyRoom;
  const expiry = new ExpirySweep(groups, shards, background);
  tasks.add(() => expiry.look());
  for (const sweep of [new BlockedClientSweep(groups, shards), new LockSweep(groups, shards)])
    tasks.add(() => sweep.run());
  tasks.add(() => sweepPins(groups, transit, capacity.gate));
  const usage = new OwnUsage(groups, capacity, ports.keyHash.modulo);
  node.control.usage.serve(() => usage.report(node.control.map, clock.nowMs()));
  shards.gate = capacity.gate;
  shards.reportsLocalReads = () => capacity.meter.isNeeded;
  shards.onLocalRead = (shard, query) => capacity.readHere(shard, query);
  groups.memory.usage = () => ({
    heldBytes: capacity.counts
      ? capacity.held.bytes
      : [...groups.groups()].reduce((sum, { machine }) => sum + machine.sizeBytes, 0),
    limitBytes: capacity.shardLimit.bytes,
  });
  const transfers: SnapshotTransfer = new SnapshotTransfer({
    clock,
    groups,
    bulk: node.bulk,
    calls,
    background,
    addressOf: (peer) => node.links.addressOf(peer),
    admit: (group, leaderTerm) => {
      if (!groups.enterGeneration(group, generationOf(leaderTerm))) return null;
      if (groups.get(group) === undefined)
        node.control.openFor(group, { type: "install-snapshot", term: term(leaderTerm) });
      return groups.get(group) ?? null;
    },
    isUrgent: (voters, receiver) =>
      capacity.needsRelief || lacksCopy(node.control.map, voters, receiver ?? node.nodeId),
    onArriving: () => tasks.wake(),
    onFailed: (group, peer, error) =>
      node.log("warn", `snapshot of group ${group} to ${peer} failed: ${String(error)}`),
    onPostponed: (group, peer, { message }) =>
      node.log("debug", `snapshot of group ${group} to ${peer} is postponed: ${message}`),
  });
  resources.add(transfers);
  return {
    scripts: new LuaScripts(ports.keyHash.modulo, node.turns.progress),
    shardClocks: new ShardClocks(node, calls),
    eventual,
    capacity,
    transit,
    transfers,
    holdsKeyspaces: () =>
      options.weight > 0 || holdersIn(node.control.map).some(({ nodeId }) => nodeId === node.nodeId),
    quarantines: new Quarantines({ ...node, transfers }, ports.store, background),
    digests: new OwnDigests(node),
  };
}

function createEventual(node: DataLayerDeps["node"], replica: Replica): Eventual {
  const { zone, weight } = node.options;
  const own: EventualMember = { id: node.nodeId, zone, weight, isLiving: true };
  const alone: readonly EventualMember[] = [own];
  let known: { readonly of: readonly MapMember[]; readonly members: readonly EventualMember[] } | null = null;
  const members = (): readonly EventualMember[] => {
    if (node.control.map === null) return alone;
    const listed = holdersIn(node.control.map);
    if (known?.of !== listed) {
      const all = listed.map((member) => asEventualMember(member, node.nodeId));
      known = {
        of: listed,
        members: weight === 0 || all.some(({ id }) => id === own.id) ? all : [{ ...own, weight: 0 }, ...all],
      };
    }
    return known.members;
  };
  return new Eventual(
    {
      clock: node.clock,
      self: node.nodeId,
      members,
      going: () => membersLeavingWith(node),
      knowsMembers: () => node.control.isListed,
      whenUp: (peer, waiter) => node.links.whenUp(peer, waiter),
      redial: (peer) => node.links.redial(peer),
      flush: () => node.links.flush(),
    },
    replica,
  );
}

function asEventualMember(member: MapMember, self: NodeId): EventualMember {
  const { nodeId, zone, weight, state, worker, slowness } = member;
  // A draining member gets no new records, and hands over those that others can hold.
  return {
    id: nodeId,
    ...(worker === undefined ? {} : { machine: worker.machine }),
    zone,
    host: hostOf(member),
    weight: state === "draining" ? 0 : weight,
    isLiving: state !== "dead" || nodeId === self,
    isSlow: slowness !== undefined,
  };
}
