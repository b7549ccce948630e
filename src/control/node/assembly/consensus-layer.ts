/** Layer 2 of a node: Raft groups, gossip and the control plane. With the base layer it makes a `Member`. */

import { Gossip } from "../../../consensus/host/gossip.ts";
import { LeasePolicy } from "../../../consensus/host/lease-policy.ts";
import { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { MultiRaftEvents } from "../../../consensus/host/multi-raft-events.ts";
import { DEFAULT_HOST_OPTIONS } from "../../../consensus/host/options.ts";
import { ApplyJournal } from "../../../consensus/host/quarantine/apply-journal.ts";
import { resolveRaftOptions } from "../../../consensus/raft/options.ts";
import { ClockSkew } from "../../../fleet/cluster/clock-skew.ts";
import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { ControlPlaneParts } from "../../../fleet/cluster/control-plane.ts";
import { ControlPlane } from "../../../fleet/cluster/control-plane.ts";
import { DEFAULT_CONTROL_OPTIONS } from "../../../fleet/cluster/control-situation.ts";
import { LeaderTable } from "../../../fleet/cluster/leader-table.ts";
import { machineOf } from "../../../fleet/cluster/machine-members.ts";
import { AutoRecovery } from "../../../fleet/cluster/recovery/auto-recovery.ts";
import { Responsiveness } from "../../../fleet/cluster/responsiveness/responsiveness.ts";
import { readLeasesOf } from "../../../fleet/cluster/settings/read-leases.ts";
import type { PresumedState } from "../../../fleet/member/member.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import type { GroupId, NodeId } from "../../../foundation/base/ids.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { resolveSwimOptions } from "../../../network/swim/options.ts";
import type { SwimEvent } from "../../../network/swim/output.ts";
import { ShardService } from "../../../requests/replica/shard-service.ts";
import { KnownLeaders } from "../../../requests/routing/known-leaders.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import { logRetention } from "./log-retention.ts";

export interface ConsensusLayer {
  readonly groups: MultiRaft;
  readonly shards: ShardService;
  readonly gossip: Gossip;
  readonly control: ControlPlane;
  readonly leaders: LeaderTable;
  readonly knownLeaders: KnownLeaders;
  readonly responsiveness: Responsiveness;
  readonly clockSkew: ClockSkew;
  /** Returns the leader of `group` as far as this node knows. */
  leaderOf(group: GroupId): NodeId | null;
  presumedState(member: NodeId): PresumedState;
}

export interface ConsensusListener {
  readonly raft: Required<
    Pick<
      MultiRaftEvents,
      | "onLeadership"
      | "onConfiguration"
      | "onSnapshotWanted"
      | "onUnknownGroup"
      | "onSilent"
      | "onHalt"
      | "onWriteTimed"
      | "onTick"
    >
  >;
  readonly control: Pick<
    ControlPlaneParts,
    | "formerBoots"
    | "shardMachine"
    | "onMap"
    | "onCluster"
    | "onRemoved"
    | "onSuperseded"
    | "onReplicaClosed"
    | "refusesMembers"
    | "lostMajority"
  >;
  gossipEvent(event: SwimEvent): void;
  identityChanged(): void;
  /** Requests for `group` may have a new destination. */
  routeChanged(group: GroupId): void;
}

export interface ConsensusLayerDeps {
  readonly base: BaseLayer;
  readonly ports: Pick<
    NodePorts,
    "store" | "datagrams" | "host" | "probe" | "journal" | "leaseClock" | "processorShare"
  >;
  readonly random: Readonly<Record<"groups" | "gossip" | "control", Random>>;
  readonly resources: CloseStack;
  readonly above: ListenerSlot<ConsensusListener>;
}

export function createConsensusLayer(deps: ConsensusLayerDeps): ConsensusLayer {
  const { base, random, resources, above } = deps;
  const { clock, tasks, options, links, calls, version, storeVersion, identity } = base;
  const leases = new LeasePolicy(deps.ports.leaseClock ?? clock, {
    isConfigured: (): boolean => readLeasesOf(control.map, options.readLeases),
    isSlow: () => base.standing.slowness !== undefined,
    warn: (text) => base.log("warn", text),
  });
  const groups = resources.add(createGroups(deps, leases));
  const shards = resources.add(new ShardService(groups, clock, base.turns));
  const gossip = resources.add(createGossip(deps, groups));
  links.isBusy = (peer) => groups.keepAlive.isBusy(peer);
  base.turns.onProgress = (expectedMs) => {
    if (groups.keepAlive.takeDue(expectedMs)) gossip.sendKeepAlive();
  };
  const leaderOf = (group: GroupId): NodeId | null => knownLeaders.leaderOf(group);
  const presumedState = (member: NodeId): PresumedState => knownLeaders.unheard.stateOf(member);
  const control = resources.add(
    new ControlPlane({
      identity,
      clock,
      tasks,
      random: random.control,
      groups,
      links,
      calls,
      gossip,
      options: {
        ...DEFAULT_CONTROL_OPTIONS,
        get deadGraceMs() {
          return options.deadGraceMs;
        },
        movesMax: options.rebalanceMovesMax,
      },
      version,
      storeVersion,
      leaderHint: leaderOf,
      log: (text) => base.log("debug", text),
      warn: (text) => base.log("warn", text),
      formerBoots: () => above.listener.control.formerBoots(),
      shardMachine: (group) => above.listener.control.shardMachine(group),
      onMap: (map, previous) => above.listener.control.onMap(map, previous),
      onCluster: (clusterId, founded) => above.listener.control.onCluster(clusterId, founded),
      onRemoved: () => above.listener.control.onRemoved(),
      onSuperseded: (successor) => above.listener.control.onSuperseded(successor),
      onRecovered: (shard, lastIndex) => base.events.emit({ type: "shard-recovered", shard, lastIndex }),
      onReplicaClosed: (group) => above.listener.control.onReplicaClosed(group),
      refusesMembers: (applicant) => above.listener.control.refusesMembers(applicant),
      lostMajority: () => above.listener.control.lostMajority(),
    }),
  );
  resources.add(
    base.liveOptions.keep(["autoRecoverMs"], () =>
      options.autoRecoverMs === 0
        ? null
        : new AutoRecovery({
            afterMs: options.autoRecoverMs,
            clock,
            gossip,
            system: control.system,
            recovery: control.recovery,
            map: () => control.map,
            warn: (text) => base.log("warn", text),
          }),
    ),
  );
  const routeChanged = (group: GroupId): void => above.listener.routeChanged(group);
  const leaders = new LeaderTable((group) => {
    routeChanged(group);
    if (group === SYSTEM_GROUP) control.systemLeaderChanged();
  });
  const knownLeaders: KnownLeaders = resources.add(
    new KnownLeaders({
      nodeId: base.nodeId,
      clock,
      tasks,
      links,
      groups,
      shards,
      gossip,
      control,
      leaders,
      presumedState,
      routeChanged,
    }),
  );
  const responsiveness = new Responsiveness({
    clock,
    groups,
    links,
    calls,
    processorShare: deps.ports.processorShare ?? (() => 1),
    onChange: (slowness, reason) => {
      base.standing.slownessChanged(slowness, reason);
      above.listener.identityChanged();
    },
    onError: (error) => base.log("error", `failed to compare delays with other members: ${describe(error)}`),
  });
  const clockSkew = new ClockSkew({
    clock,
    tasks,
    self: base.nodeId,
    links,
    machineOf: (node) => {
      const member = control.map === null ? null : findMember(control.map, node);
      return member === null ? null : machineOf(member);
    },
    onChange: (problem) => {
      if (problem === null)
        base.log("info", "the wall clock no longer differs from the clocks of other members");
      else base.log("warn", `${problem}, which distorts expiry times: synchronise the clocks with NTP`);
    },
  });
  links.onRoundTrip = (peer, roundTripMs, peerWallMs) => {
    responsiveness.meter.pongReceived(peer, roundTripMs);
    clockSkew.pongReceived(peer, roundTripMs, peerWallMs);
  };
  return {
    groups,
    shards,
    gossip,
    control,
    leaders,
    knownLeaders,
    responsiveness,
    clockSkew,
    leaderOf,
    presumedState,
  };
}

function createGroups({ base, ports, random, above }: ConsensusLayerDeps, leases: LeasePolicy): MultiRaft {
  const { links, options } = base;
  return new MultiRaft({
    self: base.nodeId,
    clock: base.clock,
    turns: base.turns,
    background: base.background,
    random: random.groups,
    store: ports.store,
    transport: links,
    raftOptions: resolveRaftOptions({ electionTimeoutTicks: options.electionTimeoutTicks }),
    options: {
      ...DEFAULT_HOST_OPTIONS,
      ...logRetention(options.maxMemoryBytes),
      checkpointLogBytes: options.checkpointLogBytes,
      checkpointIntervalMs: options.checkpointIntervalMs,
      ...ports.host,
      tickMs: options.tickMs,
    },
    events: {
      onLeadership: (group, leadership) => above.listener.raft.onLeadership(group, leadership),
      onConfiguration: (group, configuration) => above.listener.raft.onConfiguration(group, configuration),
      onSnapshotWanted: (group, peer) => above.listener.raft.onSnapshotWanted(group, peer),
      onUnknownGroup: (group, from, message) => above.listener.raft.onUnknownGroup(group, from, message),
      onSilent: (peer) => above.listener.raft.onSilent(peer),
      onHalt: (group, error) => above.listener.raft.onHalt(group, error),
      onGroupFailed: (group, error) =>
        base.log("error", `group ${group} stopped on this node: ${describe(error)}`),
      onOverruled: (group, error) =>
        base.log(
          "warn",
          `group ${group} lost writes in a power loss or a forced recovery; this replica will be restored from its leader: ${error.message}`,
        ),
      onOutdated: (group) => {
        base.log("info", `group ${group}: this replica was closed, because a merge has ended its shard`);
        above.listener.control.onReplicaClosed(group);
      },
      onDiscarded: (group, reason) => {
        base.log("info", `group ${group}: this replica was discarded, because ${reason}`);
        above.listener.control.onReplicaClosed(group);
      },
      onCatchUp: (group, peer, event) =>
        base.log(
          "warn",
          event === "slowing"
            ? `group ${group}: writes are slowed until the replica on ${peer} has caught up`
            : `group ${group}: the replica on ${peer} is too slow to catch up with the writes, and needs another snapshot; check that machine, its network and --snapshot-bandwidth`,
        ),
      onCheckpoint: (taken) => base.events.emit({ type: "checkpoint-taken", ...taken }),
      onCheckpointFailed: (group, error) =>
        base.log("warn", `checkpoint of group ${group} failed and will be retried: ${error.message}`),
      onWriteTimed: (tookMs) => above.listener.raft.onWriteTimed(tookMs),
      onTick: (tickMs) => above.listener.raft.onTick(tickMs),
      onStoreStalled: (stalled) => base.standing.stallChanged(stalled),
    },
    leases,
    probe: ports.probe,
    journal: ports.journal === undefined ? null : new ApplyJournal(ports.journal),
  });
}

function createGossip({ base, ports, random, above }: ConsensusLayerDeps, groups: MultiRaft): Gossip {
  const { nodeId, boot, address, respPort, httpPort, name, zone, weight } = base.identity();
  return new Gossip({
    meta: {
      id: nodeId,
      nonce: boot,
      address,
      respPort,
      httpPort,
      name,
      zone,
      weight,
      protocolMin: base.version.speaks.min,
      protocolMax: base.version.speaks.max,
      clusterId: null,
      reluctant: false,
    },
    options: resolveSwimOptions({}, base.options.gossip),
    clock: base.clock,
    random: random.gossip,
    datagrams: ports.datagrams,
    calls: base.calls,
    onEvent: (event) => above.listener.gossipEvent(event),
    onKeepAlive: (peer) => {
      // A peer whose link has broken must be replaced, even if its datagrams arrive.
      if (base.links.isUp(peer)) groups.keepAlive.received(peer);
    },
  });
}

function describe(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
