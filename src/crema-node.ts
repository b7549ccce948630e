/**
 * One node of a cluster inside a program: what it can be asked. The code that runs it is loaded when the first node is opened, so a program
 * that only might need one starts as fast as before.
 */

import type { CacheValue } from "./api/cache-values.ts";
import type { SubscribeOptions, Subscription } from "./api/subscription.ts";
import type { Address } from "./base/address.ts";
import { CremaError } from "./base/errors.ts";
import type { ClusterId, NodeId } from "./base/ids.ts";
import type { RecoveryPlan } from "./cluster/recovery/recovery-plan.ts";
import type { UpgradePlan } from "./cluster/upgrade.ts";
import { type GivenNodeOptions, parseSeed } from "./config/options.ts";
import type { JoinOptions, LeaveOptions } from "./contracts/admin-api.ts";
import type { LogLevel, NodeEvent } from "./contracts/node-events.ts";
import type { SkipOrder, SkipPlan } from "./contracts/quarantine.ts";
import type { ClusterStatus, MemberStatus, NodeMetrics, RebalanceStatus } from "./contracts/status.ts";
import { CremaCache } from "./crema-cache.ts";
import type { EventualStorage } from "./eventual/storage.ts";
import { EventualKeyspace } from "./node/keyspaces/eventual-keyspace.ts";
import { Keyspaces } from "./node/keyspaces/keyspaces.ts";
import { Service } from "./node/services/service.ts";
import type { ServiceHandlers, UnknownHandlers } from "./node/services/service-types.ts";
import { shardsOf } from "./placement/shard-map.ts";
import type { RunningNode } from "./run/running-node.ts";

export interface OpenHooks {
  /** Hears every event from the very first on; `on` comes too late for those of the start. */
  readonly onEvent?: (event: NodeEvent) => void;
  /** Lines for people. Default: nothing is printed. */
  readonly onLog?: (level: LogLevel, message: string) => void;
  /** After `open` has resolved: the node cannot go on, and has closed itself. CREMA_ID_CONFLICT: its disk is a copy of another node's, or an old state. */
  readonly onFatal?: (error: CremaError) => void;
  /** Gives up waiting for a cluster: the node is closed and `open` rejects with CREMA_ABORTED. */
  readonly signal?: AbortSignal;
  /** Where this node keeps eventual keyspaces whose `storage` is `disk`. Default: in `dataDir`, if there is one. */
  readonly eventualStorage?: EventualStorage;
}

/** `leave` of another node by command waits this long. */
const REMOTE_LEAVE_TIMEOUT_MS = 60_000;
const READY_TIMEOUT_MS = 30_000;

/** One node of a cluster inside this process. */
export class CremaNode extends CremaCache {
  readonly #running: RunningNode;

  private constructor(running: RunningNode) {
    super(() => running.node);
    this.#running = running;
  }

  /**
   * Opens a node and resolves once it is a member of a cluster and knows its map. Without seeds it founds a cluster of
   * its own, unless one that had a member at its address still lives; with seeds it waits for one of them, for ever.
   * With `dataDir` it is the node that this folder tells of. A folder that cannot be believed any more is put aside, and the node
   * joins its cluster again as a new one; where there is no seed to join, it is an error.
   * Rejects with `TypeError`/`RangeError` for bad options, CREMA_ADDRESS_IN_USE, CREMA_ADDRESS_UNAVAILABLE, CREMA_INSECURE_HOST,
   * CREMA_ABORTED, and CREMA_ID_CONFLICT, CREMA_STORE_LOCKED, CREMA_STORE_FORMAT, CREMA_STORE_UNWRITABLE, CREMA_STORE_DAMAGED,
   * CREMA_DISK_FULL.
   */
  static async open(given: GivenNodeOptions = {}, hooks: OpenHooks = {}): Promise<CremaNode> {
    const { RunningNode } = await import("./run/running-node.ts");
    return new CremaNode(await RunningNode.open(given, hooks));
  }

  get nodeId(): NodeId {
    return this.#running.node.nodeId;
  }

  /** null only before `open` has resolved. */
  get clusterId(): ClusterId | null {
    return this.#running.node.clusterId;
  }

  /** What other nodes dial. */
  get clusterAddress(): Address {
    return this.#running.node.address;
  }

  /** The Redis door; null when it is closed. */
  get respAddress(): Address | null {
    return this.#running.doors.respAddress;
  }

  get httpAddress(): Address | null {
    return this.#running.doors.httpAddress;
  }

  /**
   * Gives `message` to everybody in the cluster who listens to `channel`, Redis clients too, at most once; nothing is kept. Resolves to how many
   * these are, as far as this node knows.
   */
  publish(channel: string, message: CacheValue): Promise<number> {
    return this.#running.node.messageApi.publish(channel, message);
  }

  /**
   * The messages that are published to `channels` through any node, from when `started` of the result resolves. A name with `*`, `?` or `[` is a
   * pattern, where a backslash takes the next character literally. Ends with the node, and with CREMA_WATCH_LAGGED when too many are not read.
   */
  subscribe(channels: string | readonly string[], options: SubscribeOptions = {}): Subscription {
    return this.#running.node.messageApi.subscribe(channels, options);
  }

  /**
   * Keys and values that every member holds and can change at any time, whether it reaches the others or not; they become equal again by themselves. Not
   * those of the other calls, and without their guarantees: of two writes of a key at the same time one is lost.
   */
  eventual(keyspace: string): EventualKeyspace {
    return new EventualKeyspace(keyspace, this.#running.keyspaces);
  }

  /** Sets up, lists, drops and repairs what {@link eventual} gives. */
  get keyspaces(): Keyspaces {
    return new Keyspaces(this.#running.keyspaces);
  }

  /**
   * Offers functions to the other members' programs, under `name`; each takes one value and answers one, or as an async generator many. Ends with the node, or when
   * the function that is answered is called. Throws `TypeError` when `name` is taken on this node.
   */
  serve(name: string, handlers: ServiceHandlers): () => void {
    return this.#running.services.serve(name, handlers);
  }

  /** What members serve as `name`. `Handlers`: the type of what was given to {@link serve} there. */
  service<Handlers extends ServiceHandlers = UnknownHandlers>(name: string): Service<Handlers> {
    return new Service(name, () => this.#running.node);
  }

  members(): readonly MemberStatus[] {
    return this.#running.node.view.members();
  }

  status(): Promise<ClusterStatus> {
    return this.#running.node.view.status();
  }

  /** Which groups have lost their majority, and what {@link recover} would do about it. */
  recoveryPlan(): Promise<RecoveryPlan> {
    return this.#running.node.control.recovery.plan();
  }

  /**
   * The way out when machines are lost for good and majorities with them: removes the members `lost`, exactly those that the plan
   * names, and lets each group without a majority go on with the replica that reaches furthest of those left. What only the lost
   * had acknowledged is gone. CREMA_RECOVERY_REFUSED: nothing was done.
   */
  recover(lost: readonly NodeId[]): Promise<RecoveryPlan> {
    return this.#running.recover(lost);
  }

  /** The shards that cannot apply a log entry, and what {@link skipEntry} would skip in each. */
  skipPlan(): Promise<readonly SkipPlan[]> {
    return this.#running.node.quarantines.plan();
  }

  /**
   * Skips the failing command of a quarantined shard on all replicas. `order` is an item of {@link skipPlan}. Resolves with what was
   * skipped. CREMA_RECOVERY_REFUSED: nothing was done.
   */
  skipEntry(order: SkipOrder): Promise<SkipPlan> {
    return this.#running.skipEntry(order);
  }

  /** Whether every member runs a release that speaks what this node's brought, and who does not. @see upgrade */
  async upgradePlan(): Promise<UpgradePlan> {
    return this.#running.node.control.upgrade.plan();
  }

  /**
   * The last step of an upgrade, once every machine runs the new release: from here on the cluster uses what it brought, and no member
   * can go back to an older one. CREMA_UPGRADE_REFUSED names who is too old; then nothing was done. CREMA_NO_LEADER, CREMA_TIMEOUT.
   */
  upgrade(): Promise<UpgradePlan> {
    return this.#running.upgrade();
  }

  metrics(): NodeMetrics {
    return this.#running.node.metrics();
  }

  /**
   * Stops moving replicas for the sake of balance, in the whole cluster, until {@link resumeRebalancing}; resolves once that is
   * committed. Moves that have begun are finished, and what dies or leaves is replaced all the same. CREMA_NO_LEADER.
   */
  pauseRebalancing(): Promise<void> {
    return this.#running.setRebalancePaused(true);
  }

  /** @see pauseRebalancing */
  resumeRebalancing(): Promise<void> {
    return this.#running.setRebalancePaused(false);
  }

  /** Whether it is paused, what is on its way, and how far from even the nodes are. */
  rebalanceStatus(): Promise<RebalanceStatus> {
    return this.#running.node.rebalancing.status();
  }

  /** Why this node cannot serve now; null when it can. */
  notReadyReason(): string | null {
    return this.#running.node.notReadyReason();
  }

  /** The leader of every shard as far as this node knows; by shard id. */
  shardLeaders(): readonly (NodeId | null)[] {
    const { node } = this.#running;
    return shardsOf(node.control.map).groups.map((group) => node.leaderOf(group));
  }

  /** Resolves when every shard has a leader that this node knows. CREMA_NOT_READY when time runs out. */
  async waitUntilReady(timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    if (await this.#running.node.waitFor(() => this.#running.node.notReadyReason() === null, timeoutMs)) {
      // Whoever listens hears it first.
      this.#running.node.sweep.checkReadiness();
      return;
    }
    throw new CremaError(
      "CREMA_NOT_READY",
      `not ready within ${timeoutMs} ms: ${this.#running.node.notReadyReason()}`,
      { retryable: true },
    );
  }

  /** Resolves when some shard has a leader. CREMA_NO_LEADER when time runs out. */
  async waitForLeader(timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    if (
      await this.#running.node.waitFor(() => this.shardLeaders().some((leader) => leader !== null), timeoutMs)
    )
      return;
    throw new CremaError("CREMA_NO_LEADER", `no shard had a leader within ${timeoutMs} ms`, {
      retryable: true,
    });
  }

  /**
   * Joins the cluster that one of `seeds` belongs to. A node that waits for a cluster tries them at once. A node that
   * founded its own, is alone in it and was never written to, gives that up and joins under a new id. Any other
   * cluster is not given up: CREMA_CLUSTER_MISMATCH. Where the node is alone `force` gives up what it holds.
   */
  async join(
    seeds: readonly (string | Address)[],
    timeoutMs = READY_TIMEOUT_MS,
    options: JoinOptions = {},
  ): Promise<void> {
    return this.#running.join(seeds.map(parseSeed), timeoutMs, options);
  }

  /**
   * Leaves the cluster for good: hands over leaderships and replicas within `drainTimeoutMs`, says farewell, and closes. Idempotent:
   * whoever calls it while the node leaves, by command or by itself, waits for the same end.
   * Rejects with CREMA_LEAVE_REFUSED where data or a majority would be lost with this node; it goes on then. `force` accepts the loss. A
   * program that ends, whatever is lost, calls {@link stop} or {@link close}.
   */
  leave(options?: LeaveOptions): Promise<void> {
    return this.#running.leave(options);
  }

  /**
   * Drains a member for good: it hands over what it leads, its replicas are made anew elsewhere, the cluster forgets it, and it
   * closes. Of another node it resolves once the cluster map does not list it any more; of this one (no `nodeId`) once it is closed,
   * like {@link leave}, but a drain that cannot begin is an error and the node goes on. The only node of a cluster ends as by `leave`.
   * Rejects with `TypeError` for what is no node id, CREMA_UNREACHABLE when no member has it, CREMA_LEAVE_REFUSED when something would be
   * lost with it (`force` accepts that), CREMA_NO_LEADER when the cluster could not be told, CREMA_TIMEOUT when the drain has begun and
   * is not over.
   */
  async drain(
    nodeId: string = this.nodeId,
    timeoutMs = REMOTE_LEAVE_TIMEOUT_MS,
    options: LeaveOptions = {},
  ): Promise<void> {
    return this.#running.drain(nodeId, timeoutMs, options);
  }

  /**
   * Why stopping this node now would put some shard below full tolerance, for people; null when it is safe. Asked anew
   * before each step of a rolling restart.
   */
  unsafeToStopReason(): Promise<string | null> {
    return this.#running.node.view.unsafeToStopReason();
  }

  /**
   * Stops in order, for the end of a program. A durable node stays a member: it hands its leaderships over, closes, and goes on where it
   * was when it is started again on its `dataDir`. A node in memory has nothing to come back with, so it leaves; when
   * `drainTimeoutMs` is over it goes, and says in the log what is lost with it.
   */
  stop(): Promise<void> {
    return this.#running.endings.stop();
  }

  /**
   * As {@link stop}, but it waits 5 s at most for machines that do not answer, and what goes wrong on the way is logged, not thrown.
   * Idempotent.
   */
  close(): Promise<void> {
    return this.#running.endings.close();
  }

  /** Ends the node at once: to the others this is a crash. Idempotent. */
  terminate(): Promise<void> {
    return this.#running.endings.terminate();
  }

  /** @see CremaNode.stop */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  on<Type extends NodeEvent["type"]>(
    type: Type,
    listener: (event: Extract<NodeEvent, { type: Type }>) => void,
  ): () => void {
    return this.#running.events.add((event) => {
      if (event.type === type) listener(event as Extract<NodeEvent, { type: Type }>);
    });
  }
}
