/**
 * One node of a cluster, whole, on ports: what the simulator runs and what `src/run` plugs sockets into.
 * It connects the rooms; what each does is in the room.
 */

import { CacheApi } from "../api/cache-api.ts";
import { MessageApi } from "../api/message-api.ts";
import { type Address, formatAddress } from "../base/address.ts";
import { ClusterVersion } from "../base/cluster-version.ts";
import { CremaError } from "../base/errors.ts";
import {
  type BootNonce,
  type ClusterId,
  type GroupId,
  type NodeId,
  randomBootNonce,
  randomNodeId,
  SYSTEM_GROUP,
} from "../base/ids.ts";
import { Feeds } from "../changes/redis-feed/feeds.ts";
import type { Watches } from "../changes/watches.ts";
import type { MemberIdentity } from "../cluster/cluster-map.ts";
import type { ControlPlane } from "../cluster/control-plane.ts";
import { Listening } from "../cluster/founding/listening.ts";
import { LeaderTable } from "../cluster/leader-table.ts";
import { StoreVersion } from "../cluster/store-version.ts";
import type { NodeOptions } from "../config/options.ts";
import type { LogLevel } from "../contracts/node-events.ts";
import { NodeEvents } from "../contracts/node-events.ts";
import type { Eventual } from "../eventual/eventual.ts";
import { Replica } from "../eventual/replica.ts";
import type { Gossip } from "../host/gossip.ts";
import type { MultiRaft } from "../host/multi-raft.ts";
import type { SnapshotTransfer } from "../host/snapshot-transfer.ts";
import type { Standing } from "../host/standing.ts";
import type { Clock } from "../ports/clock.ts";
import type { PubSub } from "../pubsub/pubsub.ts";
import type { Leadership } from "../raft/ready.ts";
import type { Backups } from "../replica/backups.ts";
import type { Capacity } from "../replica/capacity/capacity.ts";
import { ShardClocks } from "../replica/clocks/shard-clocks.ts";
import { ExpirySweep } from "../replica/expiry-sweep.ts";
import { Quarantines } from "../replica/quarantine/quarantines.ts";
import { ShardService } from "../replica/shard-service.ts";
import { Forwarding } from "../routing/forwarding.ts";
import { KnownLeaders } from "../routing/known-leaders.ts";
import type { LeaderGossip } from "../routing/leader-gossip.ts";
import type { Router } from "../routing/router.ts";
import { Background } from "../scheduler/background.ts";
import { TurnWatch } from "../scheduler/turn-watch.ts";
import { LuaScripts } from "../scripts/lua-scripts.ts";
import { Bulk } from "../transport/bulk.ts";
import type { PeerLinks } from "../transport/peer-links.ts";
import type { Rpc } from "../transport/rpc.ts";
import type { LeaveManner } from "./lifecycle/drain.ts";
import type { Patience } from "./lifecycle/drain-policy.ts";
import { Leaving } from "./lifecycle/leaving.ts";
import { NodeStanding } from "./lifecycle/standing.ts";
import { ClusterProbe, listenMs } from "./membership/cluster-probe.ts";
import { Neighbours } from "./membership/cluster-switch.ts";
import { MemberAddresses } from "./membership/member-addresses.ts";
import { Membership } from "./membership/membership.ts";
import { type Encounter, OtherClusters } from "./membership/other-clusters.ts";
import type { OwnAddress } from "./membership/own-address.ts";
import { ownStart, SeedlessStarts } from "./membership/seedless-starts.ts";
import { openControl } from "./node-control.ts";
import { openBackups, openCapacity, openTransfers } from "./node-data.ts";
import { openEventual } from "./node-eventual.ts";
import { openGossip } from "./node-gossip.ts";
import { openGroups } from "./node-groups.ts";
import { linkIdentity, memberIdentity, openLinks, openOwnAddress } from "./node-links.ts";
import type { NodePorts } from "./node-ports.ts";
import { openMessages, openRouter, openWatches } from "./node-requests.ts";
import { NodeSweep } from "./node-sweep.ts";
import { servePeers } from "./peer-services.ts";
import { ServiceRegistry } from "./services/service-registry.ts";
import { ClusterView } from "./status/cluster-view.ts";
import { MemberMetrics } from "./status/member-metrics.ts";
import { MemberReleases } from "./status/member-releases.ts";
import { collectMetrics } from "./status/node-metrics.ts";
import { PortWatch } from "./status/port-watch.ts";
import { notReadyReason } from "./status/readiness.ts";
import { Rebalancing } from "./status/rebalancing.ts";
import { ShardMoves } from "./status/shard-moves.ts";
import { waitFor } from "./wait-for.ts";

export class ClusterNode {
  readonly nodeId: NodeId;
  readonly boot: BootNonce;
  readonly options: NodeOptions;
  readonly clock: Clock;
  readonly turns: TurnWatch;
  readonly router: Router;
  readonly cache: CacheApi;
  readonly watches: Watches;
  readonly messages: PubSub;
  readonly messageApi: MessageApi;
  readonly eventual: Eventual;
  readonly services: ServiceRegistry;
  readonly events: NodeEvents;
  /** What all members may use: `version.allows(SINCE.provenMembers)`. */
  readonly version: ClusterVersion;
  readonly releases = new MemberReleases();
  readonly neighbours: Neighbours;
  readonly figures: MemberMetrics;
  readonly groups: MultiRaft;
  readonly shards: ShardService;
  readonly shardClocks: ShardClocks;
  readonly scripts: LuaScripts;
  readonly capacity: Capacity;
  readonly control: ControlPlane;
  readonly gossip: Gossip;
  readonly links: PeerLinks;
  readonly leaders: LeaderTable;
  readonly forwarding: Forwarding;
  readonly bulk: Bulk;
  readonly transfers: SnapshotTransfer;
  readonly quarantines: Quarantines;
  readonly backups: Backups;
  readonly feeds: Feeds;
  readonly view: ClusterView;
  readonly moves = new ShardMoves(this);
  readonly lookout: ClusterProbe;
  readonly loneStarts: SeedlessStarts;
  readonly otherClusters: OtherClusters;
  readonly rebalancing: Rebalancing;
  readonly portWatch: PortWatch;
  readonly sweep: NodeSweep;
  /** For people; set by whoever runs the node. */
  readonly log: (level: LogLevel, message: string) => void;
  /** What this node must remember of itself could not be kept: it has to be started again, when its store can write. */
  storeFailure: Error | null = null;
  readonly standing = new NodeStanding(
    (standing) => this.#stand(standing),
    (event) => this.events.emit(event),
  );
  /** A member of another cluster was met, and this node's own is empty: it should be given up for theirs. */
  onGiveUp: (address: Address) => void = () => {};
  /** The cluster went on without this node, under whose id nothing may happen any more. Its members are at `addresses`. */
  onRemoved: (addresses: readonly Address[]) => void = () => {};
  /**
   * The cluster map says that another process is this node now, one that is no earlier life of it: their disks are copies of each
   * other, or this one is an old state. This node has closed itself, for two that vote under one id can undo each other's word.
   */
  onDisplaced: (reason: string) => void = () => {};
  /** The cluster map says that this node is to leave, and it was not this node's own idea. */
  onDrainAsked: () => void = () => {};
  /** Gossip has said this node's farewell often enough. */
  farewellSpread = false;
  readonly #ports: NodePorts;
  readonly #background: Background;
  readonly #calls: Rpc;
  readonly #storeVersion: StoreVersion;
  readonly #membership: Membership;
  readonly #listening: Listening;
  readonly #known: KnownLeaders;
  readonly #leaving: Leaving;
  readonly #own: OwnAddress;
  readonly #places = new MemberAddresses(this);
  #respPort = 0;
  #httpPort = 0;
  #closed = false;

  constructor(ports: NodePorts, options: NodeOptions, log: (level: LogLevel, message: string) => void) {
    const { clock, random } = ports;
    this.#ports = ports;
    this.log = log;
    this.options = options;
    this.clock = clock;
    this.turns = ports.turns ?? new TurnWatch(clock, 0, () => {});
    const past = ports.past?.node ?? null;
    this.nodeId = past?.nodeId ?? randomNodeId(random);
    this.boot = randomBootNonce(random);
    ports.store.onFailed = (error) => {
      this.storeFailure = error;
      log("error", `log store failed; writes are refused until restart: ${error.message}`);
    };
    this.version = new ClusterVersion(ports.speaks);
    this.#storeVersion = new StoreVersion(ports.format ?? null, clock, (message) => log("warn", message));
    this.#own = openOwnAddress(this, ports, (previous) => this.#moved(previous));
    this.events =
      ports.events ?? new NodeEvents((error) => log("error", `event listener failed: ${String(error)}`));
    const { links, calls } = openLinks(this, ports, random.fork());
    this.links = links;
    this.#calls = calls;
    this.#background = new Background(clock, this.turns);
    this.bulk = new Bulk(this.links, this.#background);
    if (options.snapshotBytesPerSecondMax > 0)
      this.bulk.bytesPerSecondMax = options.snapshotBytesPerSecondMax;
    this.groups = openGroups(this, ports, this.#background, random.fork());
    this.neighbours = new Neighbours(this.#calls, this.nodeId);
    this.figures = new MemberMetrics(this.nodeId, this.#calls);
    this.#leaving = new Leaving({
      node: this,
      calls: this.#calls,
      onLeave: () => {
        this.#background.hurry();
        this.#membership.leaves();
      },
    });
    this.scripts = new LuaScripts(ports.keyHash.modulo);
    this.shards = new ShardService(this.groups, clock, this.turns, this.version);
    this.shardClocks = new ShardClocks(this, this.#calls);
    const expiry = new ExpirySweep(this.groups, this.shards, this.#background);
    this.eventual = openEventual(this, ports.replica ?? new Replica(this.boot));
    this.capacity = openCapacity(this, this.#calls, ports);
    this.leaders = new LeaderTable((group) => {
      this.router.routeChanged(group);
      if (group === SYSTEM_GROUP) this.control.systemLeaderChanged();
    });
    this.forwarding = new Forwarding(this.shards, this.leaders, clock);
    this.gossip = openGossip(this, ports, this.#calls, random.fork());
    this.#known = new KnownLeaders(this);
    this.lookout = new ClusterProbe({
      self: this.nodeId,
      preset: options.gossip,
      clock,
      random: random.fork(),
      gossip: this.gossip,
      clusterId: () => this.clusterId,
    });
    this.control = openControl({
      node: this,
      calls: this.#calls,
      storeVersion: this.#storeVersion,
      membership: () => this.#membership,
      random: random.fork(),
    });
    this.view = new ClusterView(this, this.#calls);
    this.rebalancing = new Rebalancing(this, this.#calls);
    this.loneStarts = new SeedlessStarts({
      gossip: this.gossip,
      own: () => ownStart(this),
      onChange: () => this.#places.watch(),
    });
    this.#listening = new Listening(clock, listenMs(options.port, options.gossip));
    this.otherClusters = new OtherClusters(this, this.#listening, random.fork(), (reason) => {
      this.router.bar(reason);
      this.watches.bar(reason);
    });
    this.portWatch = new PortWatch({
      clock,
      gossip: this.gossip,
      links: this.links,
      own: () => this.address,
      emit: (event) => this.events.emit(event),
    });
    this.router = openRouter(this, ports.keyHash, this.#known, random.fork());
    this.cache = new CacheApi(this.router, options);
    this.watches = openWatches(this);
    this.messages = openMessages(this, ports.listeners);
    this.messageApi = new MessageApi(this.messages, this.version, clock);
    this.transfers = openTransfers(this, this.#background);
    this.quarantines = new Quarantines(this, ports.store, this.#background);
    this.backups = openBackups(this, this.#calls, this.#background);
    this.feeds = new Feeds(this, this.#calls, this.#background);
    this.#membership = new Membership({
      node: this,
      ports,
      calls: this.#calls,
      places: this.#places,
      listening: this.#listening,
      storeVersion: this.#storeVersion,
      speaks: this.version.speaks.max,
      random,
    });
    this.sweep = new NodeSweep(this, expiry, this.#known);
    this.services = ports.services ?? new ServiceRegistry(clock);
    servePeers(this);
    this.releases.met(linkIdentity(this), ports.release ?? "");
  }

  /** Begins, unless this node lives elsewhere already. */
  start(): void {
    this.#membership.checkFormerSelf(() => this.#begin());
  }

  /** What an earlier life left, ticks, gossip, and the way into a cluster or back into it. */
  #begin(): void {
    const born = this.#membership.born();
    if (this.#ports.past !== undefined) this.control.resume(this.#ports.past);
    if (this.#closed) return;
    this.#ports.store.onStall = (reason, takesWrites = false) => {
      if (!this.#closed) this.standing.spaceChanged(reason, takesWrites);
    };
    for (const { group, what } of this.#ports.past?.damaged ?? [])
      this.events.emit({ type: "store-damaged", group, reason: what });
    const isBack = this.clusterId !== null;
    if (isBack) this.otherClusters.returns();
    this.groups.start();
    if (isBack) this.gossip.join(this.#places.all());
    // The next life must know of this one before anybody else does, or it would be taken for a stranger with our id.
    if (this.durable) void born.then(() => this.#enter(isBack));
    else this.#enter(isBack);
    this.sweep.start();
  }

  /** Seeks a cluster, or tells the one it belongs to that it is back. */
  #enter(isBack: boolean): void {
    if (this.#closed) return;
    this.#own.start();
    this.portWatch.start();
    this.#membership.enter(isBack);
  }

  get calls(): Rpc {
    return this.#calls;
  }

  get address(): Address {
    return this.#own.value;
  }

  /** The port of the cluster address on this machine. */
  get boundPort(): number {
    return this.#ports.streams.local.port;
  }

  get clusterId(): ClusterId | null {
    return this.control.clusterId;
  }

  get leaving(): boolean {
    return this.#leaving.begun;
  }

  /** What it is told outlives the process. */
  get durable(): boolean {
    return this.#ports.store.durable;
  }

  get isBack(): boolean {
    return this.#ports.past?.node != null;
  }

  get leaderHints(): LeaderGossip {
    return this.#known.hints;
  }

  get leavesForGood(): boolean {
    return this.#leaving.isForGood;
  }

  /** The cluster map listed this node once and does not any more, though it did not leave. */
  get removed(): boolean {
    return this.#membership.removed;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** When this process became part of its cluster, on the monotonic clock: before that nobody minded what it believed of others. */
  get enteredAtMs(): number {
    return this.#membership.enteredAtMs;
  }

  /** What the store has done; empty in memory mode. */
  storeCounters(): Readonly<Record<string, number>> {
    return this.#ports.store.counters();
  }

  identity(): MemberIdentity {
    return memberIdentity(this, this.#respPort, this.#httpPort);
  }

  /** The doors for users are open at these ports (0 = closed). Before `start`. */
  serversOpened(respPort: number, httpPort: number): void {
    this.#respPort = respPort;
    this.#httpPort = httpPort;
    this.gossip.updateMeta({ respPort, httpPort });
  }

  /** What stands between this node and a cluster, for people. */
  get waitingFor(): string {
    return this.#membership.waitingFor;
  }

  /** Why this node cannot serve now, for people; null when it can. */
  notReadyReason(): string | null {
    return notReadyReason(this);
  }

  /** What is wrong with this node's address and network although it may serve, for people. */
  problems(): readonly string[] {
    const { problem } = this.#own;
    return problem === null ? this.portWatch.problems() : [problem, ...this.portWatch.problems()];
  }

  leaderOf(group: GroupId): NodeId | null {
    return this.#known.leaderOf(group);
  }

  /** A member of `clusterId` at `from` speaks to this node, which has no cluster. */
  clusterHeard(from: Address, clusterId: ClusterId): void {
    if (!this.#closed) this.#membership.spokenTo(from, clusterId);
  }

  foreignClusterMet(encounter: Encounter): void {
    if (this.#closed) return;
    const successor = this.otherClusters.met(encounter);
    if (successor !== null && !this.#leaving.isForGood) this.onGiveUp(successor);
  }

  /** Resolves when `condition` holds; false when time ran out: that is the caller's to word. */
  waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    return waitFor(this.clock, condition, timeoutMs);
  }

  /** Adds seeds and tries them at once; resolves when this node belongs to a cluster. */
  async join(seeds: readonly Address[], timeoutMs: number): Promise<void> {
    this.#membership.addSeeds(seeds);
    if (await this.waitFor(() => this.control.isListed || this.#closed, timeoutMs)) return;
    throw new CremaError("CREMA_TIMEOUT", `failed to join a cluster: ${this.#membership.waitingFor}`, {
      retryable: true,
    });
  }

  /** @see Leaving.leave */
  leave(closeServers: () => Promise<void>, manner: LeaveManner = {}): Promise<void> {
    return this.#leaving.leave(closeServers, manner);
  }

  /** @see Leaving.hurry */
  hurry(patience: Patience): void {
    this.#leaving.hurry(patience);
  }

  /** @see Leaving.acceptLossOf */
  acceptLossOf(target: NodeId): Promise<void> {
    return this.#leaving.acceptLossOf(target);
  }

  /** @see Leaving.stop */
  stop(closeServers: () => Promise<void>): Promise<void> {
    return this.#leaving.stop(closeServers);
  }

  /** Stops at once. What waits fails with CREMA_CLOSED. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.sweep.close();
    this.#listening.close();
    this.#membership.close();
    this.#storeVersion.close();
    this.#own.close();
    this.lookout.close();
    this.portWatch.close();
    this.router.close();
    this.watches.close();
    this.feeds.close();
    this.messageApi.close();
    this.messages.close();
    this.eventual.close();
    this.control.close();
    this.#known.close();
    this.gossip.close();
    this.shards.close();
    this.groups.close();
    this.#calls.close();
    this.bulk.close();
    this.links.close();
    await this.#ports.streams.close();
    await this.#ports.datagrams.close();
    await this.#ports.store.close();
  }

  metrics(): ReturnType<typeof collectMetrics> {
    return collectMetrics(this);
  }

  /** What this node does as a leader, and what the others need to know of that. */
  #stand(standing: Standing): void {
    this.groups.setStanding(standing);
    this.gossip.updateMeta({ reluctant: standing !== "leads" });
    // Of two machines the one that decides hands that over by a change of voters.
    this.control.driver.lookAtAll();
  }

  leadershipChanged(group: GroupId, leadership: Leadership): void {
    this.#known.changed(group, leadership);
    this.control.leadershipChanged(group);
    this.moves.leadershipChanged(group);
    const { leader, term } = leadership;
    this.events.emit({ type: "leader-changed", group, leader, term });
  }

  /**
   * This machine has another address. Gossip tells whoever is heard and moves their links; the map follows once it has a leader. Should
   * all have moved, nobody is where the others think, and only the names of the seeds lead on.
   */
  #moved(previous: Address): void {
    const { address, name } = this.identity();
    this.events.emit({ type: "address-changed", address, previous });
    this.links.restart(
      `this node's address changed from ${formatAddress(previous)} to ${formatAddress(address)}`,
    );
    this.gossip.updateMeta({ address, name });
    this.loneStarts.tell();
    this.#membership.moved();
  }
}
