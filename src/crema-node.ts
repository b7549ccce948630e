/**
 * One node of a cluster inside a program: what it can be asked. The code that runs it is loaded when the first node is opened, so a program
 * that only might need one starts as fast as before.
 */

import { placementApi } from "./control/placement-rules/rule-changes.ts";
import type { RecoveryPlan } from "./fleet/cluster/recovery/recovery-plan.ts";
import type { DiscardedWrites } from "./fleet/cluster/settings/discard-reports.ts";
import type { UpgradePlan } from "./fleet/cluster/upgrade.ts";
import type { LogEntry, LogLevel, NodeEvent } from "./fleet/member/node-events.ts";
import type { Address } from "./foundation/base/address.ts";
import { nameArgument, numberArgument } from "./foundation/base/arguments.ts";
import { CremaError } from "./foundation/base/errors.ts";
import type { ClusterId, NodeId } from "./foundation/base/ids.ts";
import type { GivenNodeOptions } from "./foundation/config/options.ts";
import type { SeedProvider } from "./foundation/config/seed-provider.ts";
import { shardsOf } from "./foundation/sharding/shard-map.ts";
import type { EventualStorage } from "./keyspaces/eventual/storage.ts";
import type { CacheValue } from "./library/api/cache-values.ts";
import { ClusterConfiguration, ClusterUsers, PlacementRules } from "./library/api/cluster-administration.ts";
import { CremaCache } from "./library/api/crema-cache.ts";
import type { SubscribeTarget } from "./library/api/message-api.ts";
import type { SubscribeOptions, Subscription } from "./library/api/subscription.ts";
import { EventualKeyspace } from "./library/eventual-api/eventual-keyspace.ts";
import { Keyspaces } from "./library/eventual-api/keyspaces.ts";
import { Service } from "./library/services/service.ts";
import type { ServiceHandlers, UnknownHandlers } from "./library/services/service-types.ts";
import { ANY_COUNT, limitArguments } from "./requests/contracts/argument-counts.ts";
import { checkOptions } from "./requests/contracts/call-options.ts";
import type { SkipOrder, SkipPlan } from "./requests/contracts/quarantine.ts";
import type { RunningNode } from "./runtime/run/running-node.ts";
import type { JoinOptions, LeaveOptions } from "./servers/admin/admin-api.ts";
import type {
  ReshardOptions,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
} from "./servers/admin/reshard-api.ts";
import type { ClusterStatus, MemberStatus, NodeMetrics, RebalanceStatus } from "./servers/admin/status.ts";

/** Callbacks and resources for {@link CremaNode.open}. */
export interface OpenHooks {
  /** Receives every event, including those during the start, which `on` would miss. */
  readonly onEvent?: (event: NodeEvent) => void;
  /** Receives log lines. Default: nothing is logged. */
  readonly onLog?: (level: LogLevel, message: string) => void;
  /** For structured logs: receives the lines of `onLog` and a description of each event, with the ids of the members that they name. */
  readonly onLogEntry?: (entry: LogEntry) => void;
  /**
   * Called after `open` has resolved if the node cannot continue and has closed itself. CREMA_ID_CONFLICT means that
   * its data directory is a copy or an old state.
   */
  readonly onFatal?: (error: CremaError) => void;
  /** Aborts the wait for a cluster: the node closes, and `open` rejects with CREMA_ABORTED. */
  readonly signal?: AbortSignal;
  /** Stores the eventual keyspaces whose `storage` is `disk`. Default: `dataDir`, if there is one. */
  readonly eventualStorage?: EventualStorage;
  /** Whether a preset derives the memory limit from the whole container or machine. Default: the node takes a quarter of that limit. */
  readonly ownsMachine?: boolean;
}

/** The daemon also passes `spareDataDir` and `formerDirectories`. */
export const OPEN_HOOKS: Readonly<Record<keyof OpenHooks | "spareDataDir" | "formerDirectories", true>> =
  Object.freeze({
    onEvent: true,
    onLog: true,
    onLogEntry: true,
    onFatal: true,
    signal: true,
    eventualStorage: true,
    ownsMachine: true,
    spareDataDir: true,
    formerDirectories: true,
  });
/** `leave` of another node by command waits this long. */
const REMOTE_LEAVE_TIMEOUT_MS = 60_000;
const READY_TIMEOUT_MS = 30_000;
const FORCE_OPTION = Object.freeze({ force: true });

/** For the promotion of a read replica. The package does not export it. */
export let nodeOf: (running: RunningNode) => CremaNode;
/** Returns the gauges by which the daemon tunes garbage collection. The package does not export it. */
export let replicaGaugesOf: (node: CremaNode) => NodeMetrics["gauges"];
/** Returns what the daemon needs for a stop at a power-off. The package does not export it. */
export let departureOf: (node: CremaNode) => { canBeSpared(): boolean; stopForGood(): Promise<void> };

/** A cluster member that runs inside this process. */
export class CremaNode extends CremaCache {
  readonly #running: RunningNode;

  private constructor(running: RunningNode) {
    super(() => running.node);
    this.#running = running;
  }

  /**
   * Opens a node, and resolves once it is a member and knows the cluster map. Without seeds it founds a cluster, unless
   * a running cluster had a member at its address. With seeds it waits for one of them without a time limit. Without
   * `onLog`, a process warning says after 5 s what it is waiting for.
   *
   * With `dataDir` the node resumes the identity stored there. If that store can no longer be trusted, it is archived
   * and the node rejoins as a new member, which requires another member.
   *
   * Rejects with `TypeError` or `RangeError` for invalid options, and with CREMA_ADDRESS_IN_USE,
   * CREMA_ADDRESS_UNAVAILABLE, CREMA_INSECURE_HOST, CREMA_ABORTED, CREMA_CLUSTER_MISMATCH, CREMA_DATA_DIR_REQUIRED,
   * CREMA_ID_CONFLICT, CREMA_STORE_LOCKED, CREMA_STORE_FORMAT, CREMA_STORE_UNWRITABLE, CREMA_STORE_DAMAGED or CREMA_DISK_FULL.
   */
  static async open(given: GivenNodeOptions = {}, hooks: OpenHooks = {}): Promise<CremaNode> {
    checkOptions(hooks, OPEN_HOOKS);
    const { RunningNode } = await import("./runtime/run/running-node.ts");
    return new CremaNode(await RunningNode.open(given, hooks));
  }

  static {
    nodeOf = (running) => new CremaNode(running);
    replicaGaugesOf = (node) => node.#running.node.replicaGauges();
    departureOf = (node) => ({
      canBeSpared: () => node.#running.canBeSpared,
      stopForGood: () => node.#running.shutdown.stopForGood(),
    });
  }

  /** The id of this node. */
  get nodeId(): NodeId {
    return this.#running.node.nodeId;
  }

  /** The id of the cluster; null only before `open` has resolved. */
  get clusterId(): ClusterId | null {
    return this.#running.node.clusterId;
  }

  /** The address to which other nodes connect. */
  get clusterAddress(): Address {
    return this.#running.node.address;
  }

  /** The address of the Redis port, or null if it is closed. */
  get respAddress(): Address | null {
    return this.#running.servers.respAddress;
  }

  /** The address of `sentinelPort`, or null if it is closed. */
  get sentinelAddress(): Address | null {
    return this.#running.servers.sentinelAddress;
  }

  /** The address of the HTTP port, or null if it is closed. */
  get httpAddress(): Address | null {
    return this.#running.servers.httpAddress;
  }

  /** The address of `changesPort`, or null if it is closed. */
  get changesAddress(): Address | null {
    return this.#running.servers.changesAddress;
  }

  /**
   * Delivers `message` at most once to every subscriber of `channel` in the cluster, including Redis clients. Messages
   * are not stored. Returns the number of subscribers that this node knows of.
   */
  publish(channel: string, message: CacheValue): Promise<number> {
    return this.#running.node.messageApi.publish(channel, message);
  }

  /**
   * Yields the messages published to `channels` through any node, once `started` has resolved. Throws `TypeError` for a string with
   * `*`, `?`, `[` or a backslash: pass `{ channel }` or `{ pattern }`. Ends when the node closes, and fails with
   * CREMA_WATCH_LAGGED if too many messages are unread.
   */
  subscribe(
    channels: SubscribeTarget | readonly SubscribeTarget[],
    options: SubscribeOptions = {},
  ): Subscription {
    return this.#running.node.messageApi.subscribe(channels, options);
  }

  /**
   * Returns an eventually consistent keyspace, which every member can write even during a partition. Its keys are
   * separate from those of the other calls and lack their guarantees: of two concurrent writes to a key, one is lost.
   */
  eventual(keyspace: string): EventualKeyspace {
    return new EventualKeyspace(keyspace, this.#running.keyspaces);
  }

  /** Configures, lists, drops and repairs eventual keyspaces. */
  get keyspaces(): Keyspaces {
    return new Keyspaces(this.#running.keyspaces);
  }

  /**
   * Offers functions to other members under `name`. Each takes one value and returns one, or yields many as an async
   * generator. Returns a function that withdraws the service. Throws `TypeError` if this node already serves `name`.
   */
  serve(name: string, handlers: ServiceHandlers): () => void {
    return this.#running.services.serve(nameArgument("the name of a service", name), handlers);
  }

  /** Returns a client for the service `name`. `Handlers` is the type of the object passed to `serve`. */
  service<Handlers extends ServiceHandlers = UnknownHandlers>(name: string): Service<Handlers> {
    return new Service(nameArgument("the name of a service", name), () => this.#running.node);
  }

  /** Manages the users that belong to the cluster. */
  get users(): ClusterUsers {
    return new ClusterUsers(this.#running.settings);
  }

  /** Manages the configuration values that belong to the cluster. */
  get config(): ClusterConfiguration {
    return new ClusterConfiguration(this.#running.settings);
  }

  /** Manages the rules that keep keys with a common prefix on one shard. */
  get placement(): PlacementRules {
    return new PlacementRules(placementApi(() => this.#running.node));
  }

  /** Returns the members that this node knows. */
  members(): readonly MemberStatus[] {
    return this.#running.node.view.members();
  }

  /** Returns the status of all members and shards. */
  status(): Promise<ClusterStatus> {
    return this.#running.node.view.status();
  }

  /** Returns the groups that have lost their majority, and what `recover` would do about them. */
  recoveryPlan(): Promise<RecoveryPlan> {
    return this.#running.node.control.recovery.plan();
  }

  /**
   * Recovers from the permanent loss of a majority. Removes the members `lost`, which must equal those of the plan, and
   * restarts each group without a majority from its most advanced surviving replica. Writes that only the lost members
   * had are gone. CREMA_RECOVERY_REFUSED means that nothing was done.
   */
  recover(lost: readonly NodeId[]): Promise<RecoveryPlan> {
    return this.#running.recover(lost);
  }

  /** Removes the reports in `discarded` of the status, and returns them. Rejects with CREMA_NO_LEADER. */
  acknowledgeDiscarded(): Promise<readonly DiscardedWrites[]> {
    return this.#running.acknowledgeDiscarded();
  }

  /** Returns the shards that cannot apply a log entry, and what `skipEntry` would skip in each. */
  skipPlan(): Promise<readonly SkipPlan[]> {
    return this.#running.node.quarantines.plan();
  }

  /**
   * Skips the failing command of a quarantined shard on all replicas, and returns what was skipped. `order` is an item
   * of `skipPlan`. CREMA_RECOVERY_REFUSED means that nothing was done.
   */
  skipEntry(order: SkipOrder): Promise<SkipPlan> {
    return this.#running.skipEntry(order);
  }

  /** Returns what `upgrade` would change, and which members are too old for it. */
  async upgradePlan(): Promise<UpgradePlan> {
    return this.#running.node.control.upgrade.plan();
  }

  /**
   * Finishes an upgrade once every member runs the new release. The cluster then uses the new features, and no member
   * can be downgraded. Rejects with CREMA_UPGRADE_REFUSED, which names the outdated members and changes nothing, or
   * with CREMA_NO_LEADER or CREMA_TIMEOUT.
   */
  upgrade(): Promise<UpgradePlan> {
    return this.#running.upgrade();
  }

  /** Returns the current counters and gauges of this node. */
  metrics(): NodeMetrics {
    return this.#running.node.metrics();
  }

  /**
   * Pauses moves that only improve balance, in the whole cluster, and resolves once that is committed. Running moves
   * finish, and dead or leaving members are still replaced. Rejects with CREMA_NO_LEADER.
   */
  pauseRebalancing(): Promise<void> {
    return this.#running.setRebalancePaused(true);
  }

  /** Undoes `pauseRebalancing`. */
  resumeRebalancing(): Promise<void> {
    return this.#running.setRebalancePaused(false);
  }

  /** Returns whether rebalancing is paused, the pending moves, and each node's share. */
  rebalanceStatus(): Promise<RebalanceStatus> {
    return this.#running.node.rebalancing.status();
  }

  /** Returns the replicas that `reshard` would add and remove, and what prevents the change. */
  reshardPlan(target: ReshardTarget): Promise<ReshardPlan> {
    return this.#running.node.resharding.plan(target);
  }

  /**
   * Splits or merges the shards, changes the replication factor, or both. Resolves when the new shards serve and, after a change
   * of the factor, every shard has its replicas. The present number of shards cancels the rest of a split or a merge.
   * `{ shards: "auto" }` leaves the number to the cluster, until a call names one.
   * Rejects with CREMA_RESHARD_REFUSED if `reshardPlan` lists obstacles, or if another call replaces the target during the
   * wait. Once committed, the change continues after CREMA_TIMEOUT, CREMA_ABORTED or CREMA_CLOSED; repeat the call to
   * wait again.
   */
  reshard(target: ReshardTarget, options: ReshardOptions = {}): Promise<ReshardPlan> {
    return this.#running.reshard(target, options);
  }

  /** Returns the number of shards, the replication factor, and how far a change of either has come. */
  reshardStatus(): Promise<ReshardStatus> {
    return this.#running.node.resharding.status();
  }

  /**
   * Pauses a split before its next doubling or a merge before its next halving, and resolves once that is committed. A step that
   * has begun finishes. Rejects with CREMA_RESHARD_REFUSED if neither is in progress.
   */
  pauseSplit(): Promise<void> {
    return this.#running.setSplitPaused(true);
  }

  /** Undoes `pauseSplit`. It does not wait for the change to complete. */
  resumeSplit(): Promise<void> {
    return this.#running.setSplitPaused(false);
  }

  /** Returns why this node cannot serve, or null if it can. */
  notReadyReason(): string | null {
    return this.#running.node.notReadyReason();
  }

  /** Returns the leader of each shard as known to this node, indexed by shard. */
  shardLeaders(): readonly (NodeId | null)[] {
    const { node } = this.#running;
    return shardsOf(node.control.map).groups.map((group) => node.leaderOf(group));
  }

  /**
   * Resolves when this node can serve every shard and holds the replicas that the cluster needs from it, so that the next node of a
   * rolling restart may be stopped. Rejects with CREMA_NOT_READY after `timeoutMs`. The default is 30,000, and longer while replicas are
   * being copied.
   */
  async waitUntilReady(timeoutMs?: number): Promise<void> {
    const running = this.#running;
    const waitMs = numberArgument("timeoutMs", timeoutMs ?? READY_TIMEOUT_MS);
    const isReady = (): boolean => running.node.notReadyReason() === null;
    const isCopying = (): boolean => running.node.startGate.isCopying && !running.node.lifecycle.isEnding;
    do await running.node.waitFor(isReady, waitMs);
    while (timeoutMs === undefined && !isReady() && isCopying());
    if (isReady()) {
      // Whoever listens hears it first.
      this.#running.node.checkReadiness();
      return;
    }
    throw new CremaError(
      "CREMA_NOT_READY",
      `not ready within ${waitMs} ms: ${this.#running.node.notReadyReason()}`,
      { retryable: true },
    );
  }

  /** Resolves when any shard has a leader. Rejects with CREMA_NO_LEADER after `timeoutMs` (default 30,000). */
  async waitForLeader(timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    if (
      await this.#running.node.waitFor(
        () => this.shardLeaders().some((leader) => leader !== null),
        numberArgument("timeoutMs", timeoutMs),
      )
    )
      return;
    throw new CremaError("CREMA_NO_LEADER", `no shard had a leader within ${timeoutMs} ms`, {
      retryable: true,
    });
  }

  /**
   * Brings this node into one cluster with all nodes at `seeds` that respond. The list may include this node, and all nodes may call
   * this at the same time. A node that is alone in its cluster and has had no writes abandons it, and joins under a new id. With
   * `force`, this node also discards its data and its preset.
   *
   * `seeds` takes everything that the option of that name takes. Providers are asked until they list another node, and only during this
   * call. A program's own provider is not closed.
   *
   * Rejects with CREMA_CLUSTER_MISMATCH if two of the clusters have data or several members or a preset would be lost, with CREMA_TIMEOUT or CREMA_UNREACHABLE
   * if no node responds, and with CREMA_CLOSED after `leave`. Nothing has changed then, unless the error is `ambiguous`.
   */
  async join(
    seeds: readonly (string | Address | SeedProvider)[],
    timeoutMs = READY_TIMEOUT_MS,
    options: JoinOptions = {},
  ): Promise<void> {
    return this.#running.join(
      seeds,
      numberArgument("timeoutMs", timeoutMs),
      checkOptions(options, FORCE_OPTION),
    );
  }

  /**
   * Leaves the cluster permanently: hands over leaderships and replicas within `drainTimeoutMs`, then closes.
   * Idempotent: concurrent calls wait for the same departure.
   *
   * If data or a majority would be lost, rejects with CREMA_LEAVE_REFUSED and keeps running, unless `force` is set. A
   * program that must exit in any case calls `stop` or `close`. The only node of a cluster is never refused, nor are nodes that all
   * leave together. Data that they hold only in memory is then discarded.
   */
  leave(options?: LeaveOptions): Promise<void> {
    return this.#running.leave(checkOptions(options ?? {}, FORCE_OPTION));
  }

  /**
   * Removes a member permanently: its leaderships and replicas move to other members, and it closes. For another node,
   * resolves once the cluster map no longer lists it. For this node (the default), resolves once it has closed, like
   * `leave`, but a drain that cannot begin is an error and the node keeps running. The only node of a cluster ends as
   * with `leave`.
   *
   * Rejects with `TypeError` for an invalid node id, CREMA_UNREACHABLE for an unknown one, CREMA_LEAVE_REFUSED if data
   * or a majority would be lost and `force` is not set, CREMA_NO_LEADER if the drain could not be committed, and
   * CREMA_TIMEOUT if it has begun but not finished.
   */
  async drain(
    nodeId: string = this.nodeId,
    timeoutMs = REMOTE_LEAVE_TIMEOUT_MS,
    options: LeaveOptions = {},
  ): Promise<void> {
    return this.#running.drain(
      nodeId,
      numberArgument("timeoutMs", timeoutMs),
      checkOptions(options, FORCE_OPTION),
    );
  }

  /**
   * Returns why stopping this node now would leave a shard below full fault tolerance, or null if it is safe. Call it
   * before each step of a rolling restart.
   */
  unsafeToStopReason(): Promise<string | null> {
    return this.#running.node.view.unsafeToStopReason();
  }

  /**
   * Stops gracefully. A durable node transfers its leaderships, remains a member, and resumes when it is restarted on
   * its `dataDir`. If other members stop too, it first hands over the votes that majorities need. An in-memory node, or one with
   * `leaveOnStop`, leaves the cluster; after `drainTimeoutMs` it stops and logs what is lost,
   * unless a healthy member is still taking over its last copies.
   * With `backupTo`, it rejects with CREMA_STORE_UNWRITABLE if the final backup has failed. The node is closed even then.
   */
  stop(): Promise<void> {
    return this.#running.shutdown.stop();
  }

  /** Like `stop`, but waits at most 5 s for unresponsive nodes, and logs errors instead of throwing them. Idempotent. */
  close(): Promise<void> {
    return this.#running.shutdown.close();
  }

  /** Stops at once, which other nodes see as a crash. Idempotent. */
  terminate(): Promise<void> {
    return this.#running.shutdown.terminate();
  }

  /** Stops the node gracefully. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Adds a listener for one type of event. Returns a function that removes it. */
  on<Type extends NodeEvent["type"]>(
    type: Type,
    listener: (event: Extract<NodeEvent, { type: Type }>) => void,
  ): () => void {
    return this.#running.events.add((event) => {
      if (event.type === type) listener(event as Extract<NodeEvent, { type: Type }>);
    });
  }
}

limitArguments<Omit<CremaNode, keyof CremaCache>>(CremaNode.prototype, {
  sync: {
    members: 0,
    metrics: 0,
    notReadyReason: 0,
    shardLeaders: 0,
    eventual: 1,
    service: 1,
    subscribe: 2,
    serve: 2,
    on: 2,
  },
  async: {
    stop: ANY_COUNT,
    close: ANY_COUNT,
    terminate: ANY_COUNT,
    status: 0,
    recoveryPlan: 0,
    acknowledgeDiscarded: 0,
    skipPlan: 0,
    upgradePlan: 0,
    upgrade: 0,
    pauseRebalancing: 0,
    resumeRebalancing: 0,
    rebalanceStatus: 0,
    reshardStatus: 0,
    pauseSplit: 0,
    resumeSplit: 0,
    unsafeToStopReason: 0,
    recover: 1,
    skipEntry: 1,
    reshardPlan: 1,
    waitUntilReady: 1,
    waitForLeader: 1,
    leave: 1,
    publish: 2,
    reshard: 2,
    join: 3,
    drain: 3,
  },
});
