/**
 * A program that uses the cache without being a member, on ports: what the simulator can run and what `src/runtime/run` plugs sockets into. It is a
 * node's router without a node's replicas: it asks each shard's leader directly, and keeps a session in each shard that it writes to.
 */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { type ClusterMap, likelyReplicas } from "../../fleet/cluster/cluster-map.ts";
import { isWithoutData } from "../../fleet/cluster/holders.ts";
import { LeaderTable } from "../../fleet/cluster/leader-table.ts";
import { FETCH_MAP } from "../../fleet/cluster/map-spread.ts";
import { readLeasesOf } from "../../fleet/cluster/settings/read-leases.ts";
import { ancestorsOf } from "../../fleet/cluster/settings/restore-state.ts";
import { inZone, zoneFirst } from "../../fleet/cluster/zone-members.ts";
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { type Address, isLoopbackHost, sameAddress } from "../../foundation/base/address.ts";
import { CloseStack } from "../../foundation/base/close-stack.ts";
import { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { termInGeneration } from "../../foundation/base/generations.ts";
import {
  groupOfShard,
  type NodeId,
  randomBootNonce,
  randomNodeId,
  type ShardId,
  shardId,
} from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { Backlogs } from "../../foundation/scheduler/backlogs.ts";
import type { KeyHash } from "../../foundation/sharding/key-hash.ts";
import { type CallSpec, mayRepeat } from "../../network/transport/call.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FallbackConnection } from "../../network/transport/fallback-connection.ts";
import { FRAME_MESSAGES, FRAME_RESPONSES, FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import type { Identity, Proof } from "../../network/transport/format/handshake-codec.ts";
import type { Streams } from "../../network/transport/network.ts";
import { PeerLinks } from "../../network/transport/peer-links.ts";
import { Rpc } from "../../network/transport/rpc.ts";
import type { BatchSink } from "../../requests/contracts/attempt.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { MemberHeads } from "../../requests/cursor/member-heads.ts";
import { ProgressChecks } from "../../requests/cursor/progress-checks.ts";
import type { Replicas } from "../../requests/replica/shard-service.ts";
import { Forwarding } from "../../requests/routing/forwarding.ts";
import { UploadOrder } from "../../requests/routing/long-strings/upload-order.ts";
import { Router } from "../../requests/routing/router.ts";
import { CLIENT_NAME } from "../../requests/traffic/client-report.ts";
import { MeteredRequests } from "../../requests/traffic/metered-requests.ts";
import { Changes } from "../../streams/changes/stream/changes.ts";
import { CHANGES } from "../../streams/changes/stream/protocol.ts";
import { Watches } from "../../streams/changes/watches.ts";
import { CacheApi } from "../api/cache-api.ts";
import { MessageApi } from "../api/message-api.ts";
import { EventualKeyspace } from "../eventual-api/eventual-keyspace.ts";
import type { KeyspaceApi } from "../eventual-api/keyspace-api.ts";
import { Keyspaces } from "../eventual-api/keyspaces.ts";
import { meteredKeyspaces } from "../eventual-api/metered-keyspaces.ts";
import { remoteKeyspaces } from "../eventual-api/remote-keyspaces.ts";
import { isRefusal, MapFollower } from "./map-follower.ts";
import { RemoteMessages } from "./remote-messages.ts";
import { RequestReporter } from "./request-reporter.ts";
import { WaitingCalls } from "./waiting-calls.ts";
import { ZoneFinder } from "./zone-finder.ts";

/** Nobody dials a client. */
const NOWHERE: Address = Object.freeze({ host: "0.0.0.0", port: 0 });
/** How long `close` waits until the shards have forgotten its sessions. Else they do so when they need the place. */
const FAREWELL_MS = 1_000;
const ROUND_TRIP_TIMEOUT_MS = 1_000;

export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Only dials. */
  readonly streams: Streams;
  readonly keyHash: KeyHash;
  /** Default: none. */
  readonly seedProviders?: readonly SeedProvider[];
  /** Draws the ids of a client that logs in as a user, with the proof for them. Default: `streams` authenticate the client. */
  readonly login?: () => Pick<Identity, "node" | "boot"> & { readonly proof: Proof };
}

export interface ClientSettings {
  readonly nodes: readonly Address[];
  readonly requestTimeoutMs: number;
  readonly defaultTtlMs: number;
  /** Empty: no zone is preferred. Default: the nearest zone, by measurement. */
  readonly zone?: string | undefined;
  /** The name that members show for this client. Default: none. */
  readonly name?: string | undefined;
}

export class ClusterClient {
  readonly clock: Clock;
  readonly cache: CacheApi;
  readonly router: Router;
  readonly watches: Watches;
  /** The changes and messages that the program has not read. */
  readonly backlogs: Backlogs;
  readonly changes: Changes;
  readonly links: PeerLinks;
  readonly keyspaces: KeyspaceApi;
  readonly messageApi: MessageApi;
  /** The nodes reject the login, or their certificates are not trusted. */
  #isLockedOut = false;
  /** The member that last responded to {@link askAnyMember}. */
  #responder: Identity["node"] | null = null;
  readonly #version = new ClusterVersion();
  readonly #calls: Rpc;
  readonly #leaders: LeaderTable;
  readonly #forwarding: Forwarding;
  readonly #messages: RemoteMessages;
  readonly #reporter: RequestReporter;
  readonly #follower: MapFollower;
  readonly #namedZone: string | undefined;
  readonly #zoneFinder: ZoneFinder;
  /** What belongs to this cluster. The streams do not: they pass to the next client after {@link abandon}. */
  readonly #connections = new CloseStack();
  readonly #resources = new CloseStack();
  /** Called when another cluster has replaced this one. This object cannot use it; see `RejoiningClient`. */
  onSuccessor: (map: ClusterMap, previous: ClusterMap) => void = () => {};
  /** @see MapFollowerParts.onReachability */
  onReachability: (error: CremaError | null) => void = () => {};
  /** Set from {@link connectInBackground} until the first map. */
  #waiting: WaitingCalls | null = null;

  constructor(ports: ClientPorts, settings: ClientSettings) {
    const { clock, random, keyHash } = ports;
    this.#resources.add(ports.streams);
    this.#resources.add(this.#connections);
    this.clock = clock;
    const login = ports.login?.();
    const self: Identity = {
      node: login?.node ?? randomNodeId(random),
      boot: login?.boot ?? randomBootNonce(random),
      clusterId: null,
      address: NOWHERE,
    };
    this.links = new PeerLinks({
      clock,
      streams: ports.streams,
      random: random.fork(),
      identity: () => self,
      version: this.#version,
      purpose: "client",
      proof: login?.proof,
    });
    this.#connections.add(this.links);
    this.#calls = this.#connections.add(new Rpc(this.links));
    this.#leaders = new LeaderTable((group) => this.router.routeChanged(group));
    this.#forwarding = new Forwarding(NO_REPLICAS, this.#leaders, clock);
    this.#follower = new MapFollower({
      clock,
      random: random.fork(),
      links: this.links,
      calls: this.#calls,
      nodes: settings.nodes,
      providers: ports.seedProviders ?? [],
      onAnswered: (node, address) => this.#noteLocalMember(ports.streams, node, address),
      onMap: (map, previous) => {
        this.#follow(map, previous);
        const waiting = this.#waiting;
        this.#waiting = null;
        this.cache.connecting = null;
        waiting?.release();
      },
      onSuccessor: (map, previous) => this.onSuccessor(map, previous),
      onReachability: (error) => {
        if (error !== null) this.#waiting?.attemptFailed(error, isRefusal(error));
        this.onReachability(error);
      },
    });
    this.#connections.add(this.#follower);
    this.#namedZone = settings.zone;
    this.#zoneFinder = this.#connections.add(
      new ZoneFinder({
        clock,
        random,
        call: (member) =>
          this.#calls.call(member, FETCH_MAP, this.map?.version ?? 0, {
            timeoutMs: ROUND_TRIP_TIMEOUT_MS,
          }),
      }),
    );
    const surroundings = {
      self: self.node,
      clock,
      shards: NO_REPLICAS,
      replicas: (shard: ShardId) => this.#replicasOf(shard),
      zoneReplicas: (shard: ShardId) => inZone(this.map, this.zone, likelyReplicas(this.map, shard)),
      channel: (node: Identity["node"]) => this.#channel(node),
    };
    const heads = new MemberHeads({
      calls: this.#calls,
      members: () => this.#livingMembers(),
      shardCount: () => this.map?.shardCount ?? 0,
    });
    const backlogs = new Backlogs(clock);
    this.backlogs = backlogs;
    this.watches = this.#connections.add(
      new Watches({
        ...surroundings,
        isClient: true,
        backlogs: { unsent: backlogs, unread: backlogs },
        progress: new ProgressChecks(clock, heads),
        clusterId: () => this.map?.clusterId ?? null,
        refreshReplicas: () => this.#follower.doubt(),
        shardMap: () => this.router.shardMap,
      }),
    );
    this.changes = this.#connections.add(
      new Changes(
        {
          clock,
          replicas: surroundings.replicas,
          hashModulo: ports.keyHash.modulo,
          cluster: () => this.#follower.map,
          ancestors: () => ancestorsOf(this.#follower.map),
          leaderOf: (shard) => this.#leaders.get(groupOfShard(shard)).leader,
          ask: (node, request, timeoutMs) => {
            if (this.links.addressOf(node) === null) this.#follower.doubt();
            return this.#calls.call(node, CHANGES, request, { timeoutMs });
          },
        },
        self.boot,
        backlogs,
      ),
    );
    this.router = new Router(
      {
        ...surroundings,
        isClient: true,
        boot: self.boot,
        leaders: this.#leaders,
        forwarding: this.#forwarding,
        commands: SHARD_COMMANDS,
        layout: () => this.#follower.map,
        hashModulo: keyHash.modulo,
        leaderSilent: (_shard, leader) => this.links.doubt(leader),
        // Only members hear by gossip who is missing.
        quorumLoss: () => null,
        readsLeasedInZone: () => readLeasesOf(this.#follower.map, false),
        undecided: () => this.#follower.doubt(),
        misplaced: () => this.#follower.doubt(),
        beforeSending: (work) => clock.defer(work),
      },
      clock,
      random.fork(),
    );
    this.#connections.add(this.router);
    this.#reporter = this.#connections.add(
      new RequestReporter({
        clock,
        links: this.links,
        calls: this.#calls,
        members: () => this.#reportTargets(self.node),
      }),
    );
    this.cache = new CacheApi(
      new MeteredRequests(new UploadOrder(this.router, clock), this.#reporter, clock),
      settings,
      clock,
      this.#version,
    );
    const keyspaces = remoteKeyspaces({
      calls: this.#calls,
      members: () => this.#livingMembers(),
      requestTimeoutMs: settings.requestTimeoutMs,
    });
    this.keyspaces = meteredKeyspaces(keyspaces, this.#reporter, clock);
    this.#messages = this.#connections.add(
      new RemoteMessages({
        clock,
        random,
        links: this.links,
        members: () => this.#livingMembers(),
        zoneFirst: (members) => zoneFirst(this.map, this.zone, members),
        requestTimeoutMs: settings.requestTimeoutMs,
      }),
    );
    this.messageApi = this.#connections.add(
      new MessageApi(this.#messages, () => this.map !== null, clock, backlogs),
    );
    this.#dispatchFrames(settings.name);
    this.#resources.defer(() => this.#signOff());
  }

  /** The newest that is known; null before {@link connect} has resolved. */
  get map(): ClusterMap | null {
    return this.#follower.map;
  }

  /** The zone in which this client prefers to read; empty: none. */
  get zone(): string {
    return this.#namedZone ?? this.#zoneFinder.zone;
  }

  /** @see MapFollower.begin */
  connect(timeoutMs: number, signal?: AbortSignalLike): Promise<void> {
    return this.#follower.begin(timeoutMs, signal);
  }

  /** Keeps trying to connect until the client is closed. Calls wait meanwhile. */
  connectInBackground(): void {
    this.#waiting = new WaitingCalls(this.clock, this.cache.requestTimeoutMs);
    this.cache.connecting = this.#waiting;
    this.#follower.seek();
  }

  /** Connects with a map that is already known. */
  adopt(map: ClusterMap): void {
    this.#follower.adopt(map);
  }

  /**
   * Ends this client without contacting its cluster, which is gone. Calls in flight fail with the message of `reason`, as ambiguous if
   * they may have been applied, and locks are given up. The streams stay open for the next client.
   */
  abandon(reason: CremaError): void {
    this.#follower.close();
    this.router.bar(reason.message);
    const lagged = new CremaError("CREMA_WATCH_LAGGED", reason.message, { retryable: true });
    this.watches.close(lagged);
    this.messageApi.close(lagged);
    this.#messages.bar(reason);
    this.changes.close(new CremaError("CREMA_CLUSTER_MISMATCH", reason.message));
    void this.#connections.close();
  }

  /** Sends a query to one living member after the other, until one responds. Rejects with the failure of the last. */
  async askAnyMember<Request, Response>(
    spec: CallSpec<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const members = this.#livingMembers();
    let failure = new CremaError("CREMA_UNREACHABLE", "no member is reachable", { retryable: true });
    for (const member of new Set([...members.filter((each) => each === this.#responder), ...members])) {
      try {
        const response = await this.#calls.call(member, spec, request);
        this.#responder = member;
        return response;
      } catch (error) {
        if (!mayRepeat(spec, error)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  eventual(keyspace: string): EventualKeyspace {
    return new EventualKeyspace(keyspace, this.keyspaces);
  }

  get allKeyspaces(): Keyspaces {
    return new Keyspaces(this.keyspaces);
  }

  /** Has the shards forget this client, and says goodbye. What waits fails with CREMA_CLOSED. Idempotent. */
  close(): Promise<void> {
    return this.#resources.close();
  }

  /** Releases locks and sessions while the links are still open. */
  async #signOff(): Promise<void> {
    this.#waiting?.close();
    await this.router.locks.releaseAll();
    this.#follower.close();
    this.watches.finish();
    this.messageApi.finish();
    await this.router.finishPutBacks(FAREWELL_MS);
    const sessionsEnded = this.router.sessions().map(([shard, id]) => this.#endSession(shard, id));
    await Promise.all([...sessionsEnded, this.#reporter.flush()]);
  }

  async #endSession(shard: ShardId, id: number): Promise<void> {
    const end = { type: "close-session", id } as const;
    try {
      await promisedReply((sink) => this.router.write(shard, end, FAREWELL_MS, sink));
    } catch {
      // Nobody leads the shard now: it forgets sessions that are not used when it needs their place.
    }
  }

  /** A member on this machine may be unreachable at the address that it advertises, behind a NAT. It is then dialled where it was named. */
  #noteLocalMember(streams: Streams, node: NodeId, named: Address): void {
    if (!isLoopbackHost(named.host)) return;
    const { connectTimeoutMs } = this.links.options;
    this.links.detour = ({ to, expected }) =>
      expected !== node || sameAddress(to, named)
        ? null
        : new FallbackConnection(this.clock, streams.connect(to, connectTimeoutMs), () =>
            streams.connect(named, connectTimeoutMs),
          );
  }

  /** Of the members with data, those that are connected first, and among equals those in this client's zone. */
  #livingMembers(): readonly NodeId[] {
    const members = (this.map?.members ?? []).filter(
      ({ nodeId, state }) => state === "alive" && !isWithoutData(this.map, nodeId),
    );
    const ids = zoneFirst(
      this.map,
      this.zone,
      members.map(({ nodeId }) => nodeId),
    );
    return [...ids.filter((id) => this.links.isUp(id)), ...ids.filter((id) => !this.links.isUp(id))];
  }

  /** Members with an HTTP port come first, because only they are scraped. Each client starts at another member, to spread the reports. */
  #reportTargets(self: NodeId): readonly NodeId[] {
    const members = (this.map?.members ?? []).filter(({ state }) => state !== "dead");
    const start = Number.parseInt(self.slice(0, 4), 16) % Math.max(1, members.length);
    return [...members.slice(start), ...members.slice(0, start)]
      .sort((left, right) => Number(left.httpPort === 0) - Number(right.httpPort === 0))
      .map(({ nodeId }) => nodeId);
  }

  #follow(map: ClusterMap, previous: ClusterMap | null): void {
    this.#version.learn(map.clusterVersion);
    const members = new Set(map.members.filter(({ state }) => state !== "dead").map(({ nodeId }) => nodeId));
    for (const { nodeId } of previous?.members ?? []) if (!members.has(nodeId)) this.links.removePeer(nodeId);
    for (const { nodeId, address } of map.members)
      if (members.has(nodeId)) this.links.setPeer(nodeId, address);
    this.router.followLayout();
    if (this.#namedZone === undefined) this.#zoneFinder.follow(map);
    // Messages and eventual keyspaces use a member that is connected.
    const [near] = inZone(map, this.zone, this.#livingMembers());
    if (near !== undefined) this.links.channel(near);
    // Who should lead mostly does, and who does not says who does.
    for (const [shard, { wanted, generation = 0 }] of map.shards.entries())
      if (shard >= (previous?.shardCount ?? 0) || generation > (previous?.shards[shard]?.generation ?? 0))
        this.#leaders.learn(groupOfShard(shardId(shard)), wanted[0] ?? null, termInGeneration(generation, 0));
  }

  /** A shard that is not in the map yet was announced by a response, and the last fetch may have reached a member that lags. */
  #replicasOf(shard: ShardId): readonly NodeId[] {
    const { map } = this.#follower;
    if (map !== null && shard >= map.shardCount) this.#follower.doubt();
    return likelyReplicas(map, shard);
  }

  /** The link to `node`. One that is not in the map yet was named by a member that has a newer one. */
  #channel(node: Identity["node"]): Channel | null {
    if (this.links.addressOf(node) === null) this.#follower.doubt();
    return this.links.channel(node);
  }

  /** Calls fail with `error` at once instead of at their deadline, until a node accepts the client again (null). */
  #lockOut(error: CremaError | null): void {
    this.#isLockedOut = error !== null;
    this.router.bar(error);
    this.watches.bar(error);
    this.#messages.bar(error);
    if (error !== null) this.#follower.doubt();
  }

  /** Tells a member this client's name. If the call fails, so has the connection, and the next one repeats it. */
  async #introduce(member: NodeId, name: string): Promise<void> {
    try {
      await this.#calls.call(member, CLIENT_NAME, name, {
        timeoutMs: ROUND_TRIP_TIMEOUT_MS,
      });
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
    }
  }

  #dispatchFrames(name: string | undefined): void {
    const { links } = this;
    links.setRoute(FRAME_RESPONSES, (channel, body) => this.#forwarding.onResponseFrame(channel, body));
    links.setRoute(FRAME_WATCH, (channel, body) => this.watches.onFrame(channel, body));
    links.setRoute(FRAME_MESSAGES, (_channel, body) => this.#messages.onFrame(body));
    links.onDrain = () => this.#messages.flush();
    links.addCloseListener((channel) => {
      this.#forwarding.channelClosed(channel);
      this.watches.channelClosed(channel);
      this.#messages.channelClosed(channel);
      this.#follower.doubt();
    });
    links.onReplaced = (_expected, found) => {
      this.#follower.met(found);
      this.#follower.doubt();
    };
    links.onDialFailed = (error) => {
      const isRejected =
        error.code === "CREMA_NOT_AUTHENTICATED" || error.code === "CREMA_CERTIFICATE_INVALID";
      if (isRejected && this.map?.members.every(({ nodeId }) => !links.isUp(nodeId))) this.#lockOut(error);
    };
    links.onUp = (node) => {
      if (name !== undefined) void this.#introduce(node, name);
      if (this.#isLockedOut) this.#lockOut(null);
      for (const [group, { leader }] of this.#leaders.entries())
        if (leader === node) this.router.routeChanged(group);
      this.watches.linkUp();
      this.#messages.flush();
    };
  }
}

export const NO_REPLICAS: Replicas = Object.freeze({
  answers: () => {},
  appliedIndex: () => 0,
  canReadLocally: () => false,
  group: () => undefined,
  isCurrent: () => false,
  localReadIndex: () => null,
  leased: () => undefined,
  onLocalRead: null,
  machine: () => undefined,
  markOverdue: () => {},
  newestLayout: 0,
  propose: (_shard, _command, sink) => sink.dropped("not-leader"),
  proposeBatch: (_shard, { count }, sink) => refuseAll(count, sink),
  read: (_shard, _query, sink) => sink.dropped("not-leader"),
  readBatch: (_shard, queries, sink) => refuseAll(queries.length, sink),
  readNow: () => undefined,
  reportsLocalReads: () => false,
  sample: null,
  usesLeases: false,
} satisfies Replicas);

function refuseAll(count: number, sink: BatchSink): void {
  for (let left = count; left > 0; left--) sink.dropped("not-leader");
}
