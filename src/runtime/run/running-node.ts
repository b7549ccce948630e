/**
 * A node that runs on this machine, through all its lives, with its doors: what `CremaNode` asks.
 */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { joinNamed } from "../../control/node/joining/join.ts";
import { membersLeavingWith } from "../../control/node/lifecycle/going-together.ts";
import { canBeSpared } from "../../control/node/lifecycle/leave-check.ts";
import { Lifecycle } from "../../control/node/lifecycle/lifecycle.ts";
import { NodeSupervisor } from "../../control/node/lifecycle/node-supervisor.ts";
import { drainOther, ShutdownRequests } from "../../control/node/lifecycle/shutdown-requests.ts";
import { isWholeStop } from "../../control/node/lifecycle/whole-stop.ts";
import { keyspacesOf } from "../../control/node/node-keyspaces.ts";
import { placementApi } from "../../control/placement-rules/rule-changes.ts";
import { checkedTarget } from "../../control/reshard/resharding.ts";
import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import type { RecoveryPlan } from "../../fleet/cluster/recovery/recovery-plan.ts";
import {
  ACKNOWLEDGE_DISCARDS,
  type DiscardedWrites,
  discardReports,
} from "../../fleet/cluster/settings/discard-reports.ts";
import { isRestoring, RESTORING } from "../../fleet/cluster/settings/restore-state.ts";
import type { SettingChange, SharedSettings } from "../../fleet/cluster/settings/shared-settings.ts";
import type { UpgradePlan } from "../../fleet/cluster/upgrade.ts";
import type { NodeEvents } from "../../fleet/member/node-events.ts";
import type { Address } from "../../foundation/base/address.ts";
import { assert } from "../../foundation/base/assert.ts";
import { CloseStack, openOrClose } from "../../foundation/base/close-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isHex64, type NodeId, nodeId as parseNodeId, SHARDS_MAX } from "../../foundation/base/ids.ts";
import { portToAdvertise } from "../../foundation/config/advertised-ports.ts";
import { keyspaceFlags } from "../../foundation/config/keyspace-flags.ts";
import { type GivenNodeOptions, resolveNodeOptions } from "../../foundation/config/options.ts";
import { storeNeedsDisk } from "../../foundation/config/presets.ts";
import { misplacedOption } from "../../foundation/config/replica-options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { MemoryClaim } from "../../foundation/ports/machine.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { Lock } from "../../library/api/locks/lock.ts";
import { BoundKeys, bindingOf } from "../../library/eventual-api/bound-keys.ts";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import { meteredKeyspaces } from "../../library/eventual-api/metered-keyspaces.ts";
import type { ServiceRegistry } from "../../library/services/service-registry.ts";
import { isUnprotected } from "../../network/net/cluster-address.ts";
import { derivedMemoryClaim, derivedMemoryLimit } from "../../network/net/data-memory.ts";
import { refuseLoopbackHost } from "../../network/net/loopback-host.ts";
import { CALL_OPTIONS, checkOptions } from "../../requests/contracts/call-options.ts";
import type { SkipOrder, SkipPlan } from "../../requests/contracts/quarantine.ts";
import { BY_PROGRAM } from "../../requests/contracts/settings-api.ts";
import { CurrentPubSub } from "../../requests/pubsub/current-pubsub.ts";
import { switchExpiry } from "../../requests/replica/expiry-switch.ts";
import { reloadReplicas } from "../../requests/replica/reload.ts";
import { CurrentRequestApi } from "../../requests/routing/current-request-api.ts";
import { OWN_PROGRAM } from "../../requests/traffic/request-meter.ts";
import type { AdminApi, JoinOptions, LeaveOptions } from "../../servers/admin/admin-api.ts";
import { findings } from "../../servers/admin/problems.ts";
import type { ReshardOptions, ReshardPlan, ReshardTarget } from "../../servers/admin/reshard-api.ts";
import { ChangeTap } from "../../streams/changes/change-tap.ts";
import { KeyspaceEvents } from "../../streams/changes/keyspace-events.ts";
import { BackgroundSaves } from "./background-saves.ts";
import { backupApi, openFeed } from "./backup-api.ts";
import { guardClusterPort } from "./cluster-port-guard.ts";
import { ClusterSettings } from "./cluster-settings.ts";
import { EventHistory } from "./event-history.ts";
import { adoptFlags } from "./flags/flag-adoption.ts";
import { givenFlags } from "./flags/flag-overrides.ts";
import { listSeeds } from "./listed-seeds.ts";
import { givenPreset } from "./node-preset.ts";
import { openClusterNode } from "./open-cluster-node.ts";
import { ORDERS, OrderLog } from "./order-log.ts";
import { NodeRuntimeConfig } from "./runtime-config.ts";
import { Servers } from "./servers.ts";
import { openWorld, type World, type WorldHooks } from "./world.ts";

/** `leave` by command waits this long. */
const REMOTE_LEAVE_TIMEOUT_MS = 60_000;
const JOIN_TIMEOUT_MS = 30_000;
/** A program without a logger gets a process warning when `open` has waited this long, and again if the reason has changed. */
const OPEN_WARNING_MS = 5_000;
const OPEN_WARNING_REPEAT_MS = 30_000;
/** Another node takes over the export to a collector this long after its node has died. */
const EXPORT_LOCK_MS = 5_000;

export interface RunningNodeHooks extends WorldHooks {
  /** @see OpenHooks.ownsMachine */
  readonly ownsMachine?: boolean;
  /** Gives up waiting for a cluster. */
  readonly signal?: AbortSignal;
  /** Called when the node has its servers, and has not looked for a cluster yet. */
  readonly onCreated?: (running: RunningNode) => void;
}

export class RunningNode {
  readonly servers: Servers;
  readonly shutdown: ShutdownRequests;
  readonly settings: ClusterSettings;
  /** Of the current instance, for the program. */
  readonly keyspaces: KeyspaceApi;
  /** The same for the servers, which count their requests themselves. */
  readonly #keyspaces: KeyspaceApi;
  readonly #lifecycle: Lifecycle;
  readonly #orders: OrderLog;
  readonly #world: World;
  readonly #shardApi: CurrentRequestApi;
  /** The same for the Redis server, with the keys of eventual keyspaces. */
  readonly #redisApi: CurrentRequestApi;
  readonly #messages: CurrentPubSub;
  readonly #changes: ChangeTap;
  readonly #keyspaceEvents: KeyspaceEvents;
  readonly #tuning: NodeRuntimeConfig;
  readonly #memoryClaim: MemoryClaim;
  /** Whether the node runs inside a program. */
  readonly #isEmbedded: boolean;
  readonly #lives: NodeSupervisor;
  /** The request to leave was made on this node, and is logged already. */
  #isToldToLeave = false;
  /** @see PortState.isPromoting */
  #isPromoting: boolean;
  #failure: CremaError | null = null;
  /** Of the current instance. */
  #history: EventHistory;

  /** `resources` close in the reverse order: Redis connections before the instance, the HTTP server after it. */
  private constructor(
    world: World,
    first: ClusterNode,
    resources: CloseStack,
    given: GivenNodeOptions,
    hooks: RunningNodeHooks,
  ) {
    const ownsMachine = hooks.ownsMachine ?? hooks.worker !== undefined;
    const lifecycle = new Lifecycle(resources);
    const servers = resources.add(new Servers());
    // The supervisor calls these only when an instance ends, and the first one has not started yet.
    const lives = new NodeSupervisor(first, {
      log: world.log,
      mayGoOn: () => !lifecycle.isEnding,
      ending: () => {},
      putAside: (old) => this.#putAside(old),
      open: async (options) => {
        if (options.dataDir !== null && world.directory === null) await world.useDirectory(options.dataDir);
        world.replica.resetFloor();
        return openClusterNode(world, options);
      },
      dataDir: () => {
        assert(hooks.spareDataDir !== undefined, "only a node that can get a disk asks for one");
        return hooks.spareDataDir();
      },
      begins: (next) => this.#begins(next),
      failed: (error) => {
        const message = `failed to rejoin: ${String(error)}`;
        world.log("error", message);
        void this.#fail(
          error instanceof CremaError ? error : new CremaError("CREMA_INTERNAL", message, { cause: error }),
        );
      },
    });
    const current = (): ClusterNode => lives.node;
    resources.defer(() => current().close());
    resources.defer(() => servers.cutRedis());
    resources.add(world.services);
    resources.add(world.replica);
    this.#changes = resources.add(
      new ChangeTap(() => (current().control.isListed ? current() : null), world.clock),
    );
    resources.defer(() => current().watches.finish());
    // An instance that is being opened would outlive the close.
    resources.defer(async () => void (await lives.change));

    this.servers = servers;
    this.#isPromoting = hooks.promotion !== undefined;
    this.shutdown = new ShutdownRequests({
      lifecycle,
      current,
      closeServers: (endStreams) => servers.closeInOrder(endStreams),
    });
    this.#keyspaces = keyspacesOf(current);
    this.keyspaces = meteredKeyspaces(
      this.#keyspaces,
      world.meter.recorder("embedded", OWN_PROGRAM),
      world.clock,
    );
    this.#lifecycle = lifecycle;
    this.#lives = lives;
    this.#world = world;
    this.#orders = new OrderLog(world.log);
    this.#shardApi = new CurrentRequestApi(first.router);
    this.#redisApi = new CurrentRequestApi(first.router);
    this.#messages = new CurrentPubSub(first.messages);
    this.#keyspaceEvents = new KeyspaceEvents(world.listeners, this.#changes, SHARD_COMMANDS);
    this.#keyspaceEvents.flags = keyspaceFlags(first.options.keyspaceEvents) ?? "";
    const [inMemory, onDisk] = [false, true].map((hasDisk) =>
      derivedMemoryLimit({ workers: world.worker?.count ?? 1, hasDisk, isEmbedded: !ownsMachine }),
    ) as [number, number];
    const preset = {
      own: givenPreset(given),
      get memoryBytes(): number {
        return world.directory === null ? inMemory : onDisk;
      },
    };
    this.#isEmbedded = !ownsMachine;
    this.#memoryClaim = derivedMemoryClaim(!ownsMachine);
    this.#tuning = new NodeRuntimeConfig(first, preset);
    this.#history = new EventHistory(first);
    world.events.add((event) => this.#history.record(event));
    this.settings = new ClusterSettings({
      current,
      tuning: this.#tuning,
      keyspaceEvents: this.#keyspaceEvents,
      slowLog: world.meter.slowLog,
      flags: givenFlags(given),
      preset,
      orders: this.#orders,
      log: world.log,
    });
  }

  /** Resolves once the node is a member of a cluster. If it rejects, everything that it opened is closed. */
  static async open(given: GivenNodeOptions, hooks: RunningNodeHooks): Promise<RunningNode> {
    const options = resolveNodeOptions(given);
    const misplaced = misplacedOption(given, false);
    if (misplaced !== undefined) throw new TypeError(`option ${misplaced} needs CremaReplica.open`);
    if (options.dataDir === null && storeNeedsDisk(options))
      throw new CremaError(
        "CREMA_DATA_DIR_REQUIRED",
        "the preset store keeps its data on disk: set dataDir, or inMemory to accept that a restart loses what backupTo has not stored",
      );
    const { promotion, signal } = hooks;
    return openOrClose(async (onFailure) => {
      const resources = onFailure.add(new CloseStack());
      const world = await openWorld(options, given, hooks, resources);
      const running = new RunningNode(
        world,
        await openClusterNode(world, options, {
          promotion,
          signal,
          onWaiting: (reason) => warnOfWait(hooks, reason),
        }),
        resources,
        given,
        hooks,
      );
      onFailure.add(running.#lifecycle);
      running.#listen(running.node);
      if (promotion === undefined) await running.#openServers();
      hooks.onCreated?.(running);
      running.#lifecycle.enter("joining");
      resources.defer(running.settings.start());
      running.node.start();
      await running.#membership(hooks);
      if (promotion === undefined) return running;
      await promotion.commit(running.node, () => {
        running.#isPromoting = false;
      });
      await running.#openServers();
      return running;
    });
  }

  /** The present life. */
  get node(): ClusterNode {
    return this.#lives.node;
  }

  get services(): ServiceRegistry {
    return this.#world.services;
  }

  get events(): NodeEvents {
    return this.#world.events;
  }

  /** @see CremaNode.join */
  async join(
    seeds: readonly (string | Address | SeedProvider)[],
    timeoutMs: number,
    options: JoinOptions,
    by = BY_PROGRAM,
  ): Promise<void> {
    const { clock, providedPort: port } = this.#world;
    const untilMs = clock.nowMs() + timeoutMs;
    const addresses = await listSeeds(seeds, { current: () => this.node, port }, timeoutMs);
    const order = ORDERS.join(addresses, options.force === true);
    return this.#orders.follow(by, order, () => this.#join(addresses, untilMs - clock.nowMs(), options));
  }

  /** Whether the other machines can hold all copies of this node's data. */
  get canBeSpared(): boolean {
    return canBeSpared(this.node);
  }

  /** @see CremaNode.leave */
  leave(options: LeaveOptions = {}): Promise<void> {
    const leave = (): Promise<void> => this.shutdown.leave(options);
    if (this.#lifecycle.isEnding) return leave();
    return this.#orders.follow(BY_PROGRAM, ORDERS.leave(this.node.nodeId, options.force === true), leave);
  }

  /** @see CremaNode.drain */
  async drain(nodeId: string, timeoutMs: number, options: LeaveOptions): Promise<void> {
    if (!isHex64(nodeId)) throw new TypeError(`not a node id (16 hexadecimal digits): ${nodeId}`);
    const isSelf = nodeId === this.node.nodeId;
    // The last node has no successor to wait for: it ends as by leave().
    if (isSelf && isWholeStop(this.node)) return this.leave(options);
    await this.#drain(parseNodeId(nodeId), timeoutMs, options, BY_PROGRAM);
    if (isSelf) await this.shutdown.leaveAsAsked();
  }

  /** @see CremaNode.recover */
  recover(lost: readonly NodeId[], by = BY_PROGRAM): Promise<RecoveryPlan> {
    return this.#orders.follow(by, ORDERS.recover(lost), () => this.node.control.recovery.run(lost));
  }

  /** @see CremaNode.acknowledgeDiscarded */
  acknowledgeDiscarded(by = BY_PROGRAM): Promise<readonly DiscardedWrites[]> {
    const { clock, control, options } = this.node;
    return this.#orders.follow(by, ORDERS.acknowledge(), async () => {
      let reports = discardReports(control.map?.shared, clock.wallMs(), control.map?.shardCount);
      const acknowledge = (settings: SharedSettings): readonly SettingChange[] => {
        reports = discardReports(settings, clock.wallMs(), control.map?.shardCount);
        return [ACKNOWLEDGE_DISCARDS];
      };
      if (reports.length > 0) await control.settings.change(acknowledge, options.requestTimeoutMs);
      return reports;
    });
  }

  /** @see CremaNode.skipEntry */
  async skipEntry(order: SkipOrder, by = BY_PROGRAM): Promise<SkipPlan> {
    const { shard, index, step } = order;
    if (![shard, index, step].every(Number.isSafeInteger) || shard < 0 || shard >= SHARDS_MAX)
      throw new TypeError("shard, index and step must be the integers that skipPlan() returned");
    return this.#orders.follow(by, ORDERS.skip(order), () => this.node.quarantines.skip(order));
  }

  /** @see CremaNode.upgrade */
  upgrade(by = BY_PROGRAM): Promise<UpgradePlan> {
    const { node } = this;
    const run = (): Promise<UpgradePlan> =>
      node.control.upgrade.run(node.options.requestTimeoutMs, () => adoptFlags(node));
    return this.#orders.follow(by, ORDERS.upgrade(), run);
  }

  /** @see CremaNode.reshard */
  async reshard(target: ReshardTarget, options: ReshardOptions, by = BY_PROGRAM): Promise<ReshardPlan> {
    const order = ORDERS.reshard(checkedTarget(target));
    const checked = checkOptions(options, { wait: true, ...CALL_OPTIONS });
    return this.#orders.follow(by, order, () => this.node.resharding.run(target, checked));
  }

  /** @see CremaNode.pauseSplit */
  setSplitPaused(paused: boolean, by = BY_PROGRAM): Promise<void> {
    return this.#orders.follow(by, ORDERS.split(paused), () => this.node.resharding.setSplitPaused(paused));
  }

  /** @see CremaNode.pauseRebalancing */
  setRebalancePaused(paused: boolean, by = BY_PROGRAM): Promise<void> {
    const { rebalancing } = this.node;
    return this.#orders.follow(by, ORDERS.rebalancing(paused), () => rebalancing.setPaused(paused));
  }

  async #join(seeds: readonly Address[], timeoutMs: number, { force = false }: JoinOptions): Promise<void> {
    const { clock, resolver } = this.#world;
    await refuseLoopbackHost(this.node.options, seeds, resolver);
    const found = await Promise.all(seeds.map((seed) => resolver.resolve(seed)));
    // A name that does not resolve is reported like an address that does not respond.
    const addresses = found.flatMap((behind, at) => (behind.length > 0 ? behind : seeds.slice(at, at + 1)));
    await joinNamed(this.#lives, clock, { seeds, addresses, timeoutMs, force });
  }

  /** Acknowledged only when committed: when the map no longer lists `target` or, for this node, when the drain has begun. */
  async #drain(target: NodeId, timeoutMs: number, options: LeaveOptions, by: string): Promise<void> {
    await this.#orders.follow(by, ORDERS.leave(target, options.force === true), async () => {
      if (target !== this.node.nodeId) return drainOther(this.node, target, timeoutMs, options);
      this.#isToldToLeave = true;
      try {
        await this.shutdown.beginDrain(options);
      } catch (error) {
        this.#isToldToLeave = false;
        throw error;
      }
    });
  }

  #listen(node: ClusterNode): void {
    node.hooks.onDrainAsked = () => {
      // A surplus worker leaves when it has handed over its replicas, or when its parent says so.
      if (node.worker !== undefined && node.worker.number > node.worker.count) return;
      if (!this.#isToldToLeave && !this.#lifecycle.isEnding) this.#orders.leavesOnOrderOfOthers();
      this.shutdown.leaveAsAsked().catch((error: unknown) => this.#notInOrder(error));
    };
    if (this.#isEmbedded) node.confirmations.runWithoutReads();
    node.figures.tell = (question) => this.servers.figures(question);
    node.clients.served = () => this.servers.clients;
    node.links.logins = () =>
      node.control.isListed && !isRestoring(node.control.map) ? this.servers.logins : null;
    node.exportProblems.ofCollector = () => this.servers.pusher?.problem ?? null;
    node.ownProblems.ofProcess = {
      findings: () => [
        ...findings("workers-missing", this.#world.worker?.machineState.problems ?? []),
        ...findings("flag-overridden", this.settings.overrides()),
        ...findings("store-in-memory", [this.settings.storeRisk]),
      ],
      clientsRefused: () => this.servers.clientsRefused,
      memoryClaim: () =>
        this.settings.hasDerivedLimit && node.options.weight > 0 ? this.#memoryClaim : undefined,
    };
    this.settings.flags.listen(node);
    this.#bindKeys(node);
    node.liveOptions.watch(["eventualKeys"], () => this.#bindKeys(node));
    node.settings.ofProcess = () => this.settings.own();
    node.hooks.onMap = () => {
      node.clients.mapChanged();
      this.settings.mapChanged();
      node.links.dismissVisitors();
    };
    node.links.objectionWithoutLogin = guardClusterPort({
      isPromoting: () => this.#isPromoting,
      lacksSecret: () =>
        this.settings.restrictsAnonymous &&
        isUnprotected(node.options, this.#world.secret?.security.secret.ring ?? null),
    });
    node.hooks.onDisplaced = (reason) => void this.#fail(new CremaError("CREMA_ID_CONFLICT", reason));
    node.hooks.onRefused = (error) => void this.#fail(error);
  }

  /** Sends the Redis keys that `eventualKeys` names to their keyspaces. */
  #bindKeys({ options, router }: ClusterNode): void {
    const bindings = options.eventualKeys.map(bindingOf);
    this.#redisApi.current =
      bindings.length === 0 ? router : new BoundKeys(router, this.#keyspaces, bindings);
  }

  #notInOrder(error: unknown): void {
    this.#world.log("error", `graceful leave failed: ${String(error)}`);
  }

  async #fail(error: CremaError): Promise<void> {
    this.#failure = error;
    await this.#terminate();
    // Until then, open() rejects with the failure.
    if (this.#lifecycle.hasEntered("serving")) this.#world.onFatal(error);
  }

  /** Closes on the node's own initiative, where no caller could take an error. */
  #terminate(): Promise<void> {
    return this.#lifecycle
      .close()
      .catch((error: unknown) => this.#world.log("error", `failed to close the node: ${String(error)}`));
  }

  async #putAside(old: ClusterNode): Promise<void> {
    const archive = await this.#world.directory?.archive(`node-${old.nodeId}`);
    if (archive !== undefined)
      this.#world.log("warn", `the data of node ${old.nodeId} was moved to ${archive}`);
  }

  #begins(node: ClusterNode): void {
    this.#shardApi.current = node.router;
    this.#messages.current = node.messages;
    this.#tuning.adopt(node);
    this.#history = new EventHistory(node);
    this.#listen(node);
    this.#advertisePorts(node);
  }

  async #openServers(): Promise<void> {
    const { node } = this;
    const { options } = node;
    await this.servers.open({
      world: this.#world,
      options,
      shardApi: this.#shardApi,
      redisApi: this.#redisApi,
      fsync: () => this.node.options.fsync,
      messages: this.#messages,
      changes: this.#changes,
      keyspaceEvents: this.#keyspaceEvents,
      tuning: this.#tuning,
      admin: this.#adminApi(),
      keyspaces: this.#keyspaces,
      dataDir: () => this.node.options.dataDir,
      settings: this.settings,
      lock: (name, signal) => Lock.acquire(this.node, name, "exclusive", { ttlMs: EXPORT_LOCK_MS, signal }),
      sentinels: {
        refresh: (port, ...state) =>
          this.node.sentinels.refresh(options.advertiseSentinelPort || port, ...state),
      },
      isClusterStopping: () => this.node.shutdown.isClusterStopping,
    });
    this.#advertisePorts(node);
  }

  #unsettledReason(): string | null {
    return this.settings.flags.isAccepted(this.node)
      ? null
      : "this node is comparing its flags with the cluster's options";
  }

  #named(reason: string | null): string | null {
    return reason === null ? null : this.#world.names.within(reason).message;
  }

  #advertisePorts(node: ClusterNode): void {
    const { respAddress, httpAddress } = this.servers;
    const { advertiseRespPort, advertiseHttpPort } = node.options;
    node.serversOpened(
      portToAdvertise(respAddress, advertiseRespPort),
      portToAdvertise(httpAddress, advertiseHttpPort),
    );
  }

  /** Waits for a cluster, its restore, the rise of an old version and the check after a restart, through every life that this takes. */
  async #membership(hooks: RunningNodeHooks): Promise<void> {
    const { signal } = hooks;
    const listed = (): boolean =>
      this.node.control.isListed &&
      !isRestoring(this.node.control.map) &&
      this.settings.flags.isAccepted(this.node) &&
      this.node.shards.writeHold !== "unknown" &&
      !this.node.version.isOutdated &&
      !this.node.otherClusters.isChecking;
    const givenUp = (): boolean => signal?.aborted === true || this.#lifecycle.isClosed;
    let warned: string | null = null;
    for (let waitMs = OPEN_WARNING_MS; !(await this.node.waitFor(() => listed() || givenUp(), waitMs));) {
      const reason = this.node.notReadyReason();
      if (reason !== warned) warnOfWait(hooks, reason);
      warned = reason;
      waitMs = OPEN_WARNING_REPEAT_MS;
    }
    if (this.#failure !== null) throw this.#failure;
    if (!listed())
      throw new CremaError(
        "CREMA_ABORTED",
        `aborted before joining a cluster: ${this.node.notReadyReason()}`,
        { cause: signal?.reason },
      );
    this.#lifecycle.joined();
  }

  /** The current instance, for reading data past the router. */
  #restored(): ClusterNode {
    if (isRestoring(this.node.control.map))
      throw new CremaError("CREMA_NOT_READY", RESTORING, { retryable: true });
    return this.node;
  }

  /** The current instance. A node that waits for a cluster without a majority throws its reason, which names the member to ask instead. */
  #joined(): ClusterNode {
    if (this.node.control.map !== null) return this.node;
    const message = `this node has no cluster map yet: ${this.node.notReadyReason()}`;
    throw new CremaError("CREMA_NOT_READY", message, { retryable: true });
  }

  #adminApi(): AdminApi {
    const current = (): ClusterNode => this.node;
    const { worker } = this.#world;
    const saves = new BackgroundSaves(current);
    return {
      get nodeId() {
        return current().nodeId;
      },
      get clusterId() {
        return current().clusterId;
      },
      get clusterVersion() {
        return current().version.current;
      },
      settings: this.settings,
      replica: undefined,
      placement: placementApi(current),
      position: (timeoutMs) => this.node.changes.position({ timeoutMs }),
      backups: backupApi(() => this.#restored(), this.settings),
      notServingReason: () =>
        this.#named(
          this.node.notServingReason() ??
            this.#unsettledReason() ??
            worker?.machineState.notServingReason ??
            null,
        ),
      notReadyReason: () =>
        this.#named(
          this.node.notReadyReason() ??
            this.#unsettledReason() ??
            worker?.machineState.notReadyReason ??
            null,
        ),
      problems: () => this.node.ownProblems.list(),
      clusterProblems: () => this.node.view.recentProblems(),
      safeToStop: async () => {
        const verdict = await this.node.view.safeToStop();
        return { ...verdict, reason: this.#named(verdict.reason) };
      },
      leaveCost: (member) => this.node.view.leaveCost(member),
      clusterStatus: () => this.node.view.status(),
      replicaProgress: () => this.node.replicaProgress.gather(),
      members: () => this.node.view.members(),
      leaders: () => shardsOf(this.node.control.map).groups.map((group) => this.node.leaderOf(group)),
      metrics: () => this.node.metrics(),
      metricsOf: (member, question) => this.node.figures.ask(member, question),
      get activity() {
        return current().activity;
      },
      get clients() {
        return current().clients;
      },
      onEvent: (listener) => this.#world.events.add(listener),
      recentEvents: () => this.#history.recent(),
      join: (seeds, force, by) => this.join(seeds, JOIN_TIMEOUT_MS, { force }, by),
      leave: (target, force, by) => this.#leaveByCommand(target ?? this.node.nodeId, { force }, by),
      recoveryPlan: async () => this.#joined().control.recovery.plan(),
      recover: (lost, by) => this.recover(lost, by),
      acknowledgeDiscarded: (by) => this.acknowledgeDiscarded(by),
      checkReplicas: (id, by) => {
        const request = () => this.node.replicaChecks.request(id);
        return id === null ? this.#orders.follow(by, ORDERS.checkReplicas(), request) : request();
      },
      skipPlan: () => this.node.quarantines.plan(),
      skipEntry: (order, by) => this.skipEntry(order, by),
      upgradePlan: () => Promise.resolve(this.node.control.upgrade.plan()),
      upgrade: (by) => this.upgrade(by),
      restores: {
        capacity: () => this.node.repairs.capacity(),
        acceptPartial: () => this.node.repairs.acceptPartial(),
      },
      openFeed: (wishes) => openFeed(this.#restored(), wishes),
      openChanges: (options, rights) => this.#restored().changes.export(options, rights),
      setRebalancePaused: (paused, by) => this.setRebalancePaused(paused, by),
      rebalanceStatus: () => this.node.rebalancing.status(),
      reshardPlan: (target) => this.node.resharding.plan(target),
      reshard: (target, options, by) => this.reshard(target, options, by),
      reshardStatus: () => this.node.resharding.status(),
      setSplitPaused: (paused, by) => this.setSplitPaused(paused, by),
      setExpiring: (isOn) => switchExpiry(this.node, isOn),
      get saves() {
        return current().groups.durable ? saves : null;
      },
      takeCheckpoints: () => {
        const { groups } = this.node;
        for (const group of groups.groups()) group.takeCheckpoint();
        return groups.durable;
      },
      reloadReplicas: () => reloadReplicas(this.node.groups, this.node.clock),
    };
  }

  async #leaveByCommand(named: NodeId, options: LeaveOptions, by: string): Promise<void> {
    const isSelf = membersLeavingWith(this.node, named).includes(this.node.nodeId);
    const target = isSelf ? this.node.nodeId : named;
    await this.#drain(target, REMOTE_LEAVE_TIMEOUT_MS, options, by);
    if (isSelf) this.shutdown.leaveAsAsked().catch((error: unknown) => this.#notInOrder(error));
  }
}

/** Tells a program without a logger why `open` is waiting. */
function warnOfWait({ onLog, onLogEntry }: RunningNodeHooks, reason: string | null): void {
  if ((onLog ?? onLogEntry) === undefined)
    process.emitWarning(`CremaNode.open() has not finished: ${reason}`, { code: "CREMA_NOT_READY" });
}
