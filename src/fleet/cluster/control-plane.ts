/**
 * The control plane of one node, put together: the map it knows, its share in the system group, the replicas it opens
 * and closes as the map says, what it tells others and what it does for the groups it leads.
 *
 * Gossip suggests, Raft decides: nothing here changes who may vote except through a committed configuration entry.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { StateMachine } from "../../consensus/host/state-machine.ts";
import type { StoredPast } from "../../consensus/log-store/log-store.ts";
import { type Configuration, isMember } from "../../consensus/raft/configuration.ts";
import type { RaftMessage } from "../../consensus/raft/messages.ts";
import type { Address } from "../../foundation/base/address.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  type BootNonce,
  type ClusterId,
  type GroupId,
  type NodeId,
  SYSTEM_GROUP,
} from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import type { Tasks } from "../../foundation/scheduler/tasks.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { Admission } from "./admission.ts";
import { FleetHistory } from "./capacity/fleet-history.ts";
import { UsagePoll } from "./capacity/usage-poll.ts";
import { decodeMap } from "./cluster-codec.ts";
import { type ClusterMap, findMember, type MapMember, type MemberIdentity } from "./cluster-map.ts";
import { type ControlOptions, gossipView } from "./control-situation.ts";
import { type FleetFacts, FleetSnapshot } from "./fleet-snapshot.ts";
import { foundingMap } from "./founding/initial-map.ts";
import type { FoundingValue } from "./founding/messages.ts";
import { GroupLinks } from "./group-links.ts";
import type { GroupReport } from "./group-report.ts";
import { MapConfirmation } from "./map-confirmation.ts";
import { MapSpread } from "./map-spread.ts";
import { MapStore } from "./map-store.ts";
import { OwnReplicas, refuseDamage } from "./own-replicas.ts";
import type { VoterSets } from "./quorum.ts";
import { isPair } from "./rebalancing/electorate.ts";
import { type GroupGoal, groupGoal } from "./rebalancing/group-goal.ts";
import { type RebalanceProgress, rebalanceProgress } from "./rebalancing/rebalance-progress.ts";
import { ReplicaCleanup } from "./rebalancing/replica-cleanup.ts";
import { ReplicaDriver } from "./rebalancing/replica-driver.ts";
import { Recovery, type RecoveryParts } from "./recovery/recovery.ts";
import { descendsFrom, isSuperseded, timelineOf } from "./recovery/timeline.ts";
import { ReportBoard } from "./report-board.ts";
import { type GatheredReports, ReportGathering } from "./report-gathering.ts";
import { SettingsWriter } from "./settings/settings-writer.ts";
import { serveUsers } from "./settings/users-call.ts";
import type { StoreVersion } from "./store-version.ts";
import { SystemGroup } from "./system-group.ts";
import { SystemLeader } from "./system-leader.ts";
import { Upgrade } from "./upgrade.ts";

export interface ControlPlaneParts {
  readonly identity: () => MemberIdentity;
  /** The earlier lives of this node id; empty in memory mode. */
  readonly formerBoots: () => readonly BootNonce[];
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly random: Random;
  readonly groups: MultiRaft;
  readonly links: PeerLinks;
  readonly calls: Rpc;
  readonly gossip: Gossip;
  readonly options: ControlOptions;
  readonly version: ClusterVersion;
  readonly storeVersion: StoreVersion;
  /** The machine of a new replica of a shard. */
  readonly shardMachine: (group: GroupId) => StateMachine<unknown>;
  /** Who leads `group` as far as this node has heard. */
  readonly leaderHint: (group: GroupId) => NodeId | null;
  readonly onMap: (map: ClusterMap, previous: ClusterMap | null) => void;
  /** This node belongs to a cluster now. */
  readonly onCluster: (clusterId: ClusterId, founded: boolean) => void;
  /** The map no longer lists this node although it did not leave. */
  readonly onRemoved: () => void;
  /** The timeline of `successor` has left this node behind. The node may close in this call. */
  readonly onSuperseded: (successor: ClusterMap) => void;
  readonly onRecovered: RecoveryParts["onRecovered"];
  readonly onReplicaClosed: (group: GroupId) => void;
  /** Why nobody may join through this node, for people; null when everybody may. */
  readonly refusesMembers: (applicant: MemberIdentity) => string | null;
  /** @see AdmissionParts.lostMajority */
  readonly lostMajority: () => string | null;
  readonly log: (text: string) => void;
  readonly warn: (text: string) => void;
}

export class ControlPlane {
  readonly #parts: ControlPlaneParts;
  readonly #self: NodeId;
  readonly store: MapStore;
  readonly system: SystemGroup;
  readonly driver: ReplicaDriver;
  readonly board: ReportBoard;
  readonly usage: UsagePoll;
  readonly history: FleetHistory;
  readonly recovery: Recovery;
  readonly upgrade: Upgrade;
  readonly settings: SettingsWriter;
  readonly confirmation: MapConfirmation;
  readonly #replicas: OwnReplicas;
  readonly #spread: MapSpread;
  readonly #leader: SystemLeader;
  readonly #admission: Admission;
  readonly #gathering: ReportGathering;
  readonly #groupLinks: GroupLinks;
  /** When this process entered its cluster, on the monotonic clock. */
  enteredAtMs = Number.NEGATIVE_INFINITY;
  /** Whether this instance of the node has founded its cluster. */
  hasFounded = false;
  #clusterId: ClusterId | null = null;
  /** The map with which this node enters its cluster, until the store has one. */
  #firstMap: ClusterMap | null = null;
  #removed: ReadonlySet<NodeId> = new Set();
  #listed = false;
  #leaving = false;
  #closed = false;

  constructor(parts: ControlPlaneParts) {
    this.#parts = parts;
    this.#self = parts.identity().nodeId;
    const { groups, calls, clock, tasks } = parts;
    const self = this.#self;
    this.store = new MapStore((map, previous) => this.#mapChanged(map, previous));
    this.store.onFork = (map, previous) => {
      if (isSuperseded(self, previous, map)) parts.onSuperseded(map);
      return !this.#closed && descendsFrom(map, timelineOf(previous));
    };
    // Leaders and map versions of a superseded timeline may be higher than those of this one, and would displace them.
    parts.gossip.trustsRumoursOf = (sender) => {
      const map = this.map ?? this.#firstMap;
      return map?.recoveries === undefined || (sender !== null && findMember(map, sender) !== null);
    };
    this.system = new SystemGroup({
      self,
      groups,
      calls,
      clock,
      version: parts.version,
      candidates: () => this.#systemCandidates(),
    });
    this.driver = new ReplicaDriver({
      self,
      groups,
      clock,
      tasks,
      calls,
      situation: (group) => this.#situation(group),
      bootOf: (node) => parts.gossip.member(node)?.meta.nonce,
      onStep: (group, text) => parts.log(`group ${group}: ${text}`),
    });
    this.board = new ReportBoard({
      self,
      groups,
      calls,
      clock,
      systemLeader: () => parts.leaderHint(SYSTEM_GROUP),
      mapVersion: () => this.map?.version ?? 0,
      onReport: () => this.#leader.reportArrived(),
    });
    this.#replicas = new OwnReplicas({
      self,
      groups,
      clock,
      shardMachine: parts.shardMachine,
      map: () => this.map,
      onMapDecided: (map) => this.#mapDecided(map),
    });
    this.#spread = new MapSpread({
      hasReadLeases: () => parts.groups.leases.isConfigured,
      self,
      store: this.store,
      calls,
      clock,
      random: parts.random,
      gossip: parts.gossip,
    });
    this.usage = new UsagePoll(self, {
      clock,
      calls,
      gossip: parts.gossip,
      trends: () => (this.system.isLeader ? this.history.latest : undefined),
    });
    this.history = new FleetHistory(parts.options);
    this.#leader = new SystemLeader({
      self,
      clock,
      system: this.system,
      map: () => this.store.map,
      gossip: () => gossipView(this.#parts.gossip),
      reports: () => this.board.reports,
      usage: this.usage,
      history: this.history,
      warn: parts.warn,
      options: parts.options,
      onCommand: (text) => parts.log(`cluster map: ${text}`),
    });
    this.#admission = new Admission({
      calls,
      links: parts.links,
      clock,
      store: this.store,
      system: this.system,
      version: parts.version,
      refusal: parts.refusesMembers,
      lostMajority: parts.lostMajority,
    });
    this.#gathering = new ReportGathering(groups, calls, () => this.map?.version ?? 0);
    new ReplicaCleanup({
      self,
      groups,
      calls,
      tasks,
      map: () => this.map,
      leaderHint: (group) => parts.leaderHint(group),
      onClosed: (group) => {
        parts.log(`group ${group}: this replica is no longer needed and was closed`);
        parts.onReplicaClosed(group);
      },
    });
    this.recovery = new Recovery({
      self,
      clock,
      calls,
      groups,
      gossip: parts.gossip,
      system: this.system,
      map: () => this.map,
      spread: this.#spread,
      random: parts.random,
      force: (group, ballot, first) => this.#replicas.force(group, ballot, first),
      settings: () => this.settings,
      onRecovered: parts.onRecovered,
      log: parts.log,
    });
    this.upgrade = new Upgrade({
      clock,
      gossip: parts.gossip,
      system: this.system,
      version: parts.version,
      map: () => this.map,
    });
    this.settings = new SettingsWriter({
      clock,
      system: this.system,
      spread: this.#spread,
      map: () => this.#knownMap(),
    });
    this.confirmation = new MapConfirmation({
      self,
      clock,
      tasks,
      calls,
      store: this.store,
      voters: () => this.#systemVoters(),
    });
    serveUsers(calls, this.store, this.confirmation);
    this.#groupLinks = new GroupLinks({ self, groups, links: parts.links, tasks });
  }

  get map(): ClusterMap | null {
    return this.store.map;
  }

  get clusterId(): ClusterId | null {
    return this.#clusterId;
  }

  /** This node as the map should list it. */
  get identity(): MemberIdentity {
    return this.#parts.identity();
  }

  /** The map lists this node as a member. */
  get isListed(): boolean {
    return this.#listed;
  }

  /**
   * `node` was a member and is none any more. What it says of groups is of no interest: before it was removed nobody counted on it,
   * or it was lost for good, and then it may believe in votes that count no more.
   */
  isRemoved(node: NodeId): boolean {
    return this.#removed.has(node);
  }

  /** A founding was decided, and this node is one of its voters. */
  found(value: FoundingValue): void {
    const map = foundingMap({
      clusterId: value.clusterId,
      founders: value.voters,
      shardCount: value.shardCount,
      ...(value.keyHash === undefined ? {} : { keyHash: value.keyHash }),
      restores: value.restores === true,
      replicationFactor: value.replicationFactor,
      clusterVersion: value.clusterVersion,
      systemVoters: value.voters.map(({ nodeId }) => nodeId).slice(0, 5),
    });
    this.#enterCluster(value.clusterId, true);
    for (const voter of value.voters) this.#parts.links.setPeer(voter.nodeId, voter.address);
    if (map.systemVoters.includes(this.#self)) this.#replicas.openSystem(map, map.systemVoters);
    this.store.offer(map);
  }

  /**
   * Takes up an earlier life of this node id: its cluster, the replicas it held, the map it knew. Before the start, and
   * before anything else is opened: what is stored must never be founded a second time.
   */
  resume(past: StoredPast): void {
    const clusterId = past.node?.clusterId ?? null;
    if (clusterId === null) return;
    const known = past.node?.map == null ? null : decodeMap(past.node.map);
    refuseDamage(past.damaged, known, this.#self);
    this.#parts.groups.recall(past.tombstones);
    for (const damaged of past.damaged) this.#parts.groups.bury(damaged);
    this.#firstMap = known;
    this.#enterCluster(clusterId, false);
    const machine = this.#replicas.reopen(past.groups, known);
    if (known !== null) this.store.offer(known);
    if (machine?.map != null) this.store.offer(machine.map);
  }

  /**
   * Tells the cluster that this node is back, in person or through the node at `address`, and learns the map that says so.
   * CREMA_REMOVED: the cluster went on without this node.
   */
  async comeBack(address: Address | null): Promise<void> {
    const identity = this.identity;
    const formerBoots = this.#parts.formerBoots();
    if (address === null) await this.#admission.add(identity, formerBoots, this.#parts.version.speaks.max);
    else this.store.offer(await this.#admission.ask(address, identity, formerBoots));
  }

  /** Another node is joining through this one. */
  get isAdmitting(): boolean {
    return this.#admission.pending > 0;
  }

  /** Asks the node at `address` to have this one admitted; resolves when the map lists it. If `check` throws, the node does not enter. */
  async join(address: Address, check: (map: ClusterMap) => void): Promise<void> {
    const map = await this.#admission.ask(address, this.#parts.identity(), this.#parts.formerBoots());
    check(map);
    // What is written from here on belongs to that cluster.
    if (!this.#parts.storeVersion.has(map.clusterVersion))
      await this.#parts.storeVersion.reach(map.clusterVersion);
    if (this.#closed) return;
    this.#firstMap = map;
    this.#enterCluster(map.clusterId, false);
    this.store.offer(map);
  }

  /** Marks `node` as draining; the rest follows from the map. CREMA_NO_LEADER, CREMA_ID_CONFLICT. */
  async drain(node: NodeId, timeoutMs: number): Promise<void> {
    try {
      await this.#markDraining(node, timeoutMs);
    } catch (error) {
      // It stays after all, and should the cluster go on without it, it has to hear that.
      if (node === this.#self) this.#leaving = false;
      throw error;
    }
    this.driver.lookAtAll();
  }

  /** Ends the grace of `member`, which does not respond. The leader of the system group undoes it if its gossip disagrees. */
  async declareDead({ nodeId, boot }: MapMember, timeoutMs: number): Promise<void> {
    await this.system.propose({ type: "set-member-state", nodeId, boot, state: "dead" }, timeoutMs);
  }

  /** Whoever waits to be removed asks for the map now and then. */
  askForMap(): void {
    this.#spread.ask();
  }

  async #markDraining(node: NodeId, timeoutMs: number): Promise<void> {
    const { clock } = this.#parts;
    const deadlineMs = clock.nowMs() + timeoutMs;
    for (;;) {
      const member = this.map === null ? null : findMember(this.map, node);
      if (member === null) return;
      if (node === this.#self) this.#leaving = true;
      const result = await this.system.propose(
        { type: "set-member-state", nodeId: node, boot: member.boot, state: "draining" },
        Math.max(1, deadlineMs - clock.nowMs()),
      );
      if (result.type === "applied" || result.reason === "unknown-member") return;
      // It restarted a moment ago, and the map that knows its new life is on its way here.
      if (result.reason !== "stale-boot" || clock.nowMs() >= deadlineMs) {
        throw new CremaError("CREMA_ID_CONFLICT", `node ${node} cannot be drained: ${result.message}`);
      }
      await sleep(clock, RETRY_MS.urgent);
    }
  }

  /**
   * Pauses or resumes moving replicas for the sake of balance; resolves with the version of the map that says so, once it is
   * committed. CREMA_NOT_READY, CREMA_NO_LEADER.
   */
  async setRebalancePaused(paused: boolean, timeoutMs: number): Promise<number> {
    const settings = { ...this.#knownMap().settings, rebalancePaused: paused };
    const result = await this.system.propose({ type: "set-settings", settings }, timeoutMs);
    if (result.type === "applied") return result.version;
    throw new CremaError("CREMA_NOT_READY", result.message, { retryable: true });
  }

  /** Asks the members for their sizes and limits, and returns the fleet as the leader of the system group sees it. CREMA_NOT_READY. */
  async snapshot(known: Partial<Pick<FleetFacts, "map" | "reports" | "isUp">> = {}): Promise<FleetSnapshot> {
    const map = known.map ?? this.#knownMap();
    return new FleetSnapshot({ ...known, map, usage: await this.usage.gather(map) });
  }

  /** How far the replicas are from where they should be, as the whole cluster sees it now. CREMA_NOT_READY. */
  async rebalanceProgress(): Promise<RebalanceProgress> {
    const [usage, reports] = await Promise.all([this.usage.gather(this.#knownMap()), this.gatherReports()]);
    return rebalanceProgress({
      map: this.#knownMap(),
      gossip: gossipView(this.#parts.gossip),
      reports,
      usage,
    });
  }

  /** Says what changed about this node: its address, ports or weight. */
  async updateIdentity(timeoutMs: number): Promise<void> {
    await this.system.propose({ type: "update-member", member: this.identity }, timeoutMs);
  }

  leadershipChanged(group: GroupId): void {
    this.driver.look(group);
    this.board.changed(group);
    if (group === SYSTEM_GROUP) {
      this.#leader.elected();
      // Not only once it is ready: whoever led before may have told nobody, and what it has not applied yet it tells when it has.
      if (this.system.group?.isLeader === true && this.map !== null) this.#spread.announce(this.map, null);
    }
  }

  /** Somebody new leads the system group, here or elsewhere: it plans with what the other leaders tell it. */
  systemLeaderChanged(): void {
    this.board.repeatAll();
  }

  configurationChanged(group: GroupId, configuration: Configuration): void {
    const { voters, votersOutgoing, learners } = configuration;
    for (const node of [...voters, ...votersOutgoing, ...learners]) {
      const member = this.map === null ? null : findMember(this.map, node);
      if (member !== null) this.#parts.links.setPeer(node, this.#whereabouts(member));
    }
    this.#groupLinks.look(group);
    this.driver.look(group);
    this.board.changed(group);
  }

  /** Gossip said something about some member. */
  gossipChanged(): void {
    this.#leader.look();
    this.driver.lookAtAll();
  }

  /** `node` speaks from `address`, perhaps sooner than the map can say so: the map may need that very node to change. */
  heardFrom(node: NodeId, address: Address, clusterId: ClusterId | null): void {
    if (clusterId === null || clusterId !== this.#clusterId || this.map?.removed.includes(node)) return;
    this.#parts.links.setPeer(node, address);
  }

  heardOfMap(version: number): void {
    if (this.#clusterId !== null) this.#spread.heardOf(version);
  }

  /** @see OwnReplicas.followMerges */
  followMerges(): void {
    this.#replicas.followMerges();
  }

  /** A raft message for a group that is not open here. Only a leader may bring a replica into being. */
  openFor(group: GroupId, message: Pick<RaftMessage, "type" | "term">): boolean {
    return this.#clusterId !== null && !this.#closed && this.#replicas.openFor(group, message);
  }

  /** What every living member says of the groups it holds: the best report of each. */
  async gatherReports(): Promise<ReadonlyMap<GroupId, GroupReport>> {
    return (await this.askMembers()).reports;
  }

  /** What every member holds, or `only` some, and who has answered. */
  askMembers(only?: ReadonlySet<NodeId>): Promise<GatheredReports> {
    const members = (this.map?.members ?? []).filter(({ nodeId }) => only?.has(nodeId) !== false);
    const others = members.filter(({ nodeId }) => nodeId !== this.#self && this.#isLiving(nodeId));
    return this.#gathering.gather(others.map(({ nodeId }) => nodeId));
  }

  close(): void {
    this.#closed = true;
    this.#replicas.close();
    this.board.close();
    this.#spread.close();
    this.#leader.close();
  }

  #enterCluster(clusterId: ClusterId, founded: boolean): void {
    if (this.#clusterId === clusterId) return;
    if (this.#clusterId !== null) {
      throw new CremaError(
        "CREMA_CLUSTER_MISMATCH",
        `this node belongs to ${this.#clusterId}, not to ${clusterId}`,
      );
    }
    this.#clusterId = clusterId;
    this.enteredAtMs = this.#parts.clock.nowMs();
    this.hasFounded = founded;
    this.#parts.onCluster(clusterId, founded);
  }

  #mapDecided(map: ClusterMap): void {
    const previous = this.map;
    if (this.store.offer(map) && this.system.group?.isLeader === true) this.#spread.announce(map, previous);
  }

  #mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    const { links, gossip, version } = this.#parts;
    if (version.learn(map.clusterVersion)) links.versionRaised();
    if (map.removed !== previous?.removed) this.#removed = new Set(map.removed);
    for (const member of map.members) links.setPeer(member.nodeId, this.#whereabouts(member));
    for (const { nodeId } of previous?.members ?? []) {
      if (findMember(map, nodeId) !== null) continue;
      links.removePeer(nodeId);
      gossip.forget(nodeId);
    }
    const listed = findMember(map, this.#self) !== null;
    const lost = this.#listed && !listed;
    this.#listed = listed;
    if (listed) this.#replicas.found(map);
    if (previous !== null && map.placementVersion > previous.placementVersion) this.board.repeatAll();
    this.driver.lookAtAll();
    this.#leader.look();
    this.#parts.onMap(map, previous);
    this.#spread.catchUp();
    if (lost && !this.#leaving) this.#parts.onRemoved();
  }

  #situation(group: GroupId): GroupGoal | null {
    const { map } = this.store;
    if (map === null || this.#spread.isBehind) return null;
    return groupGoal(map, group, this.#parts.gossip, this.#parts.groups.durable);
  }

  /** Where a member is dialled: where gossip has heard it alive, else where the map says. The handshake proves who is there. */
  #whereabouts({ nodeId, address }: MemberIdentity): Address {
    const heard = this.#parts.gossip.member(nodeId);
    return heard?.state === "alive" && heard.meta.clusterId === this.#clusterId ? heard.address : address;
  }

  #knownMap(): ClusterMap {
    if (this.map !== null) return this.map;
    throw new CremaError("CREMA_NOT_READY", "this node has no cluster map yet", { retryable: true });
  }

  #isLiving(node: NodeId): boolean {
    const state = this.#parts.gossip.member(node)?.state;
    return state !== "dead" && state !== "left";
  }

  /** Of a pair only one votes, and a node without a replica knows it only as the leader. */
  #systemVoters(): VoterSets<NodeId> {
    const configuration = this.system.group?.raft.configuration;
    if (configuration !== undefined && isMember(configuration, this.#self)) return configuration;
    const wanted = this.map?.systemVoters ?? [];
    const leader = this.#parts.leaderHint(SYSTEM_GROUP);
    return { voters: isPair(wanted) && leader !== null ? [leader] : wanted, votersOutgoing: [] };
  }

  #systemCandidates(): readonly NodeId[] {
    const hint = this.#parts.leaderHint(SYSTEM_GROUP);
    const voters = this.map?.systemVoters ?? [];
    return hint === null ? voters : [hint, ...voters.filter((node) => node !== hint)];
  }
}
