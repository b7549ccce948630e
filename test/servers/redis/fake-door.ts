/**
 * A request door over real state machines in this process, for tests of the servers: no consensus, but the same
 * answers. Commands are decided in the order they are asked, as a node does; answers may be held back, reordered or
 * replaced by failures.
 */

import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../src/execution/scripts/lua-scripts.ts";
import type { RecoveryPlan } from "../../../src/fleet/cluster/recovery/recovery-plan.ts";
import type { UpgradePlan } from "../../../src/fleet/cluster/upgrade.ts";
import type { NodeEvent } from "../../../src/fleet/member/node-events.ts";
import type { Address } from "../../../src/foundation/base/address.ts";
import { CLUSTER_VERSION_MAX } from "../../../src/foundation/base/cluster-version.ts";
import { keyOf } from "../../../src/foundation/base/databases.ts";
import {
  CremaError,
  type CremaErrorCode,
  type CremaErrorOptions,
} from "../../../src/foundation/base/errors.ts";
import {
  ANY_SHARD,
  bootNonce,
  type ClusterId,
  logIndex,
  type NodeId,
  nodeId,
  type ShardId,
  shardId,
} from "../../../src/foundation/base/ids.ts";
import { LateResult } from "../../../src/foundation/base/late-result.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { ShardMap } from "../../../src/foundation/sharding/shard-map.ts";
import type { RequestApi } from "../../../src/requests/contracts/request-api.ts";
import type { AdminApi, RuntimeConfig } from "../../../src/servers/admin/admin-api.ts";
import { type Finding, type Problem, problem } from "../../../src/servers/admin/problems.ts";
import type {
  ClusterStatus,
  MemberStatus,
  NodeMetrics,
  RebalanceStatus,
} from "../../../src/servers/admin/status.ts";
import { CacheMachine, ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import { Trial } from "../../../src/storage/shard/cross-shard/trial.ts";
import { isSupported } from "../../../src/storage/shard/cross-shard/workspace.ts";
import type { CommandInvocation } from "../../../src/storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import { LimitExceeded } from "../../../src/storage/shard/metering/limit-replies.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import type {
  Consistency,
  KeysQuestion,
  ReplySink,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../../src/storage/shard/shard-api.ts";
import { isScript } from "../../../src/storage/shard/transactions/step.ts";
import type { ChangeApi, ChangeListener } from "../../../src/streams/changes/change-tap.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { watchMachine } from "../../support/watch-machine.ts";

const SELF = nodeId("00000000000000aa");

/** What the fake needs of a shard. */
export interface ShardUnderTest {
  readonly machine: CacheMachine;
  write(command: LogOp, nowMs: number): Reply;
  read(query: Query, nowMs: number): Reply;
}

class FakeShard implements ShardUnderTest {
  readonly machine: CacheMachine;
  readonly #session: number;
  #index = 0;
  #sequence = 0;

  constructor(nowMs: number, scripts: LuaScripts) {
    this.machine = new CacheMachine({}, null, scripts, SHARD_COMMANDS);
    this.machine.clockMarks = { atMs: nowMs, epochMs: 0, nodes: [] };
    const command = { type: "open-session", node: SELF, boot: bootNonce("00000000000000bb") } as const;
    const [session] = this.#apply(nowMs, { session: 0, sequence: 0, lowWater: 0, command });
    this.#session = session as number;
  }

  write(command: LogOp, nowMs: number): Reply {
    this.#removeExpired(nowMs);
    const sequence = ++this.#sequence;
    const [reply] = this.#apply(nowMs, { session: this.#session, sequence, lowWater: sequence, command });
    return reply ?? null;
  }

  read(query: Query, nowMs: number): Reply {
    this.#removeExpired(nowMs);
    const reply = this.machine.query(query, nowMs);
    if (reply instanceof ExpiredFirst) throw new Error("expired keys were removed before");
    return reply;
  }

  #removeExpired(nowMs: number): void {
    const items = this.machine.dueExpiries(nowMs, 1_000_000);
    if (items.length === 0) return;
    this.#apply(nowMs, { session: 0, sequence: 0, lowWater: 0, command: { type: "remove-expired", items } });
  }

  #apply(nowMs: number, command: Parameters<CacheMachine["apply"]>[2][number]): Reply[] {
    return this.machine.apply(logIndex(++this.#index), nowMs, [command], NEWEST_RULES).map((reply) => {
      if (reply instanceof LateResult) throw new Error("nothing waits here");
      return reply;
    });
  }
}

/** What was asked, for tests that look. */
export interface Asked {
  readonly shard: ShardId;
  readonly what: LogOp | Query;
  readonly consistency: Consistency | "write";
}

export interface FakeDoorOptions {
  readonly shards?: number;
  /**
   * `at-once`: within the call. `later`: in a later turn, in order. `shuffled`: in later turns, in any order.
   * `held`: when the test says {@link FakeDoor.release}.
   */
  readonly answers?: "at-once" | "later" | "shuffled" | "held";
  readonly seed?: number;
  readonly createShard?: () => ShardUnderTest;
}

/** Places keys by FNV-1a, which needs no WebAssembly. */
export function fakeShardMap(shardCount: number, keyHash?: "crc16"): ShardMap {
  return new ShardMap({ shardCount, keyHash }, (name, divisor) => {
    const key = keyOf(name);
    const open = key.indexOf("{");
    const close = key.indexOf("}", open + 1);
    const hashed = open >= 0 && close > open + 1 ? key.slice(open + 1, close) : key;
    let hash = 0x811c9dc5;
    for (let at = 0; at < hashed.length; at++)
      hash = Math.imul(hash ^ hashed.charCodeAt(at), 0x01000193) >>> 0;
    return hash % divisor;
  });
}

export class FakeDoor implements RequestApi, ChangeApi {
  shardMap: ShardMap;
  readonly asked: Asked[] = [];
  answers: NonNullable<FakeDoorOptions["answers"]>;
  /** Thrown by every call while set: the node is not ready. */
  notReady: CremaError | null = null;
  /** What it says to those who wait for their changes. */
  tellsChanges = true;
  /** Added to the wall clock. */
  skewMs = 0;
  readonly #shards: ShardUnderTest[];
  readonly #random: Random;
  readonly #interpreters;
  #failures: ((what: LogOp | Query, shard: ShardId) => CremaError | null) | null = null;
  #waiting: (() => void)[] = [];
  /** Who is told of every change. */
  readonly followers = new Set<ChangeListener>();

  constructor(options: FakeDoorOptions = {}) {
    this.shardMap = fakeShardMap(options.shards ?? 4);
    this.answers = options.answers ?? "at-once";
    this.#random = new Random(0, options.seed ?? 1);
    const scripts = new LuaScripts((key) => this.shardOf(key));
    this.#interpreters = { commands: SHARD_COMMANDS, runner: scripts };
    this.#shards = Array.from(
      { length: this.shardMap.count },
      () => options.createShard?.() ?? new FakeShard(this.wallMs(), scripts),
    );
    for (const { machine } of this.#shards) {
      watchMachine(
        machine,
        (change) => {
          for (const follower of this.followers) follower.changed(change);
        },
        (key, note) => {
          for (const follower of this.followers) follower.noted?.(key, note);
        },
      );
    }
  }

  get machines(): readonly CacheMachine[] {
    return this.#shards.map(({ machine }) => machine);
  }

  follow(listener: ChangeListener, started: () => void): void {
    this.followers.add(listener);
    started();
  }

  leave(listener: ChangeListener): void {
    this.followers.delete(listener);
  }

  catchUp(_shard: ShardId, done: (isHeard: boolean) => void): void {
    done(this.tellsChanges);
  }

  /** Answers with the error `choose` names, without doing anything, until it is taken back with null. */
  failWith(choose: ((what: LogOp | Query, shard: ShardId) => CremaError | null) | null): void {
    this.#failures = choose;
  }

  shardOf(name: string): ShardId {
    if (this.notReady !== null) throw this.notReady;
    return this.shardMap.shardOf(name);
  }

  write(shard: ShardId, command: LogOp, _timeoutMs: number, sink: ReplySink): void {
    this.asked.push({ shard, what: command, consistency: "write" });
    const failure = this.#failures?.(command, shard);
    if (failure) this.#answer(() => sink.fail(failure));
    else {
      const reply =
        shard === ANY_SHARD
          ? [this.#execute([{ shard, command, query: null }], [])].flat()[0]
          : this.#shard(shard).write(command, this.wallMs());
      this.#answer(() => sink.reply(reply));
    }
  }

  /** Nothing comes between the shards: all is decided within this call. */
  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    _timeoutMs: number,
    sink: ReplySink,
  ): void {
    const shards = [...new Set([...steps, ...conditions].map(({ shard }) => shard))];
    const mayLeave =
      steps.some(isScript) &&
      this.shardMap.count > 1 &&
      steps.every((step) => isSupported(step, this.#interpreters));
    if (shards.includes(ANY_SHARD) || mayLeave) {
      const replies = this.#execute(steps, conditions);
      this.#answer(() => sink.reply(replies));
      return;
    }
    const parts = shards.map((shard) => {
      const own = (part: { readonly shard: ShardId }): boolean => part.shard === shard;
      const what: LogOp = {
        type: "transaction",
        steps: steps.filter(own),
        conditions: conditions.filter(own),
      };
      this.asked.push({ shard, what, consistency: "write" });
      return { shard, what };
    });
    for (const { shard, what } of parts) {
      const failure = this.#failures?.(what, shard);
      if (!failure) continue;
      this.#answer(() => sink.fail(failure));
      return;
    }
    const holds = parts.every(({ shard, what }) => this.#decide(shard, { ...what, steps: [] }) !== null);
    const decided = holds ? parts.map(({ shard, what }) => [shard, this.#decide(shard, what)] as const) : [];
    const exceeded = decided.find(([, reply]) => !Array.isArray(reply));
    if (exceeded !== undefined) {
      this.#answer(() => sink.reply(exceeded[1]));
      return;
    }
    const replies = new Map(decided.map(([shard, reply]) => [shard, [...(reply as Reply[])]]));
    const inOrder = holds ? steps.map(({ shard }) => replies.get(shard)?.shift() ?? null) : null;
    this.#answer(() => sink.reply(inOrder));
  }

  readAcrossShards(questions: readonly KeysQuestion[], _timeoutMs: number, sink: ReplySink): void {
    const replies: Reply[] = [];
    for (const { shard, query } of questions) {
      this.asked.push({ shard, what: query, consistency: "linearizable" });
      const failure = this.#failures?.(query, shard);
      if (failure) {
        this.#answer(() => sink.fail(failure));
        return;
      }
      replies.push(this.#shard(shard).read(query, this.wallMs()));
    }
    this.#answer(() => sink.reply(replies));
  }

  /** Cross-shard execution, with nothing in between its trial and its commit. */
  #execute(steps: readonly TransactionStep[], conditions: readonly TransactionCondition[]) {
    const wallMs = this.wallMs();
    const source = {
      shardMap: this.shardMap,
      hasReplica: () => true,
      copyHere: (shard, key) => this.#shard(shard).machine.copyOfKey(key, wallMs),
    };
    const trial = new Trial({
      version: CLUSTER_VERSION_MAX,
      growthBytesMax: Infinity,
      ...this.#interpreters,
      source,
      random: this.#random,
      wallMs,
      holdsAllShards: true,
    });
    const task = trial.run({ steps, conditions });
    let next: ReturnType<typeof task.next>;
    try {
      next = task.next([]);
      while (!next.done)
        next = task.next(next.value.map(({ shard, query }) => this.#shard(shard).read(query, wallMs)));
    } catch (error) {
      if (error instanceof LimitExceeded) return error.reply;
      throw error;
    }
    for (const { shard, steps } of trial.parts())
      this.#decide(shard, { type: "transaction", steps, conditions: [] });
    return next.value;
  }

  #decide(shard: ShardId, command: LogOp): Reply {
    return this.#shard(shard).write(command, this.wallMs());
  }

  /** Nobody writes meanwhile, and all time is over at once. */
  wait(
    shard: ShardId,
    call: CommandInvocation,
    _forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    this.write(shard, { type: "call", ...call }, timeoutMs, sink);
    return { stop: () => {}, leave: () => {} };
  }

  read(shard: ShardId, query: Query, consistency: Consistency, _timeoutMs: number, sink: ReplySink): void {
    this.asked.push({ shard, what: query, consistency });
    const failure = this.#failures?.(query, shard);
    if (failure) this.#answer(() => sink.fail(failure));
    else {
      const reply =
        shard === ANY_SHARD
          ? this.#execute([{ shard, command: null, query }], [])[0]
          : this.#shard(shard).read(query, this.wallMs());
      this.#answer(() => sink.reply(reply));
    }
  }

  wallMs(): number {
    return Date.now() + this.skewMs;
  }

  randomU32(): number {
    return this.#random.nextU32();
  }

  /** Answers that are held back. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Gives the answers held back, in the order of `order` (default: as asked). */
  release(order: (waiting: (() => void)[]) => (() => void)[] = (waiting) => waiting): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const answer of order(waiting)) answer();
  }

  #shard(shard: ShardId): ShardUnderTest {
    return this.#shards[shard] as ShardUnderTest;
  }

  #answer(answer: () => void): void {
    if (this.answers === "at-once") {
      answer();
      return;
    }
    this.#waiting.push(answer);
    if (this.answers === "held" || this.#waiting.length > 1) return;
    setImmediate(() => this.#releaseSome());
  }

  #releaseSome(): void {
    if (this.answers !== "shuffled") {
      this.release();
      return;
    }
    const shuffled = this.#random.shuffle(this.#waiting);
    const now = shuffled.splice(0, Math.ceil(shuffled.length / 2));
    for (const answer of now) answer();
    if (this.#waiting.length > 0) setImmediate(() => this.#releaseSome());
  }
}

/** An error of the cluster, as a node reports it. */
export function clusterError(code: CremaErrorCode, options: CremaErrorOptions = {}): CremaError {
  return new CremaError(code, `${code.toLowerCase()} for a test`, options);
}

/** What CONFIG SET changes; a test says whether the node is full. */
export class FakeTuning implements RuntimeConfig {
  maxMemoryBytes = 0;
  maxEntries = 0;
  evictionPolicy: RuntimeConfig["evictionPolicy"] = "none";
  limitKnown: Promise<void> = Promise.resolve();
  isFull = false;
}

export class FakeAdmin implements AdminApi {
  readonly nodeId: NodeId = SELF;
  clusterId: ClusterId | null = null;
  clusterVersion = CLUSTER_VERSION_MAX;
  readonly settings = { sharesUsers: false, sharesParameter: () => false };
  notReady: string | null = null;
  wrong: readonly Finding[] = [];
  unsafeToStop: string | null = null;
  joined: (readonly Address[])[] = [];
  /** Of each order to join or to leave. */
  readonly forced: boolean[] = [];
  /** Who gave each order, for people. */
  readonly orderedBy: string[] = [];
  left: (NodeId | null)[] = [];
  failure: CremaError | null = null;
  readonly gauges: Record<string, number> = { groups: 5 };
  counters: Record<string, number> = { "raft entries applied": 0 };
  readonly #listeners = new Set<(event: NodeEvent) => void>();
  readonly #votersPerShard: number;

  constructor(votersPerShard = 3) {
    this.#votersPerShard = votersPerShard;
  }

  get listeners(): number {
    return this.#listeners.size;
  }

  emit(event: NodeEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  leading: readonly (NodeId | null)[] = [];

  leaders(): readonly (NodeId | null)[] {
    return this.leading;
  }

  notServing: string | null = null;

  notServingReason(): string | null {
    return this.notServing;
  }

  notReadyReason(): string | null {
    return this.notReady;
  }

  problems(): readonly Finding[] {
    return this.wrong;
  }

  async clusterProblems(): Promise<readonly Problem[]> {
    return this.wrong.map(({ kind, text }) => problem(kind, text));
  }

  async position(): Promise<string> {
    if (this.failure !== null) throw this.failure;
    return "position";
  }

  async safeToStop() {
    if (this.failure !== null) throw this.failure;
    return { reason: this.unsafeToStop };
  }

  async clusterStatus(): Promise<ClusterStatus> {
    if (this.failure !== null) throw this.failure;
    const voters = Array.from({ length: this.#votersPerShard }, (_, n) => nodeId(`00000000000000a${n}`));
    const group = {
      leader: SELF,
      term: 1,
      commitIndex: 1,
      applyIndex: 1,
      voters,
      learners: [],
      joint: false,
      wanted: voters,
    };
    return {
      nodeId: SELF,
      clusterId: null,
      clusterVersion: 1,
      mapVersion: 1,
      shardCount: 1,
      replicationFactor: 3,
      members: [],
      system: group,
      shards: [{ shard: shardId(0), ...group }],
    };
  }

  /** The number of followers that have the whole log. The others lack its last entry. */
  followersInStep = 0;

  async replicaProgress() {
    return [
      {
        lastIndex: 2,
        matches: Array.from({ length: this.#votersPerShard - 1 }, (_, at) =>
          at < this.followersInStep ? 2 : 1,
        ),
      },
    ];
  }

  known: readonly MemberStatus[] = [];

  members(): readonly MemberStatus[] {
    return this.known;
  }

  metrics(): NodeMetrics {
    return { counters: this.counters, gauges: this.gauges };
  }

  /** What other members tell of their figures. */
  readonly figures = new Map<string, (question: unknown) => unknown>();

  async metricsOf(member: NodeId, question: unknown): Promise<unknown> {
    const tell = this.figures.get(member);
    if (tell === undefined) throw clusterError("CREMA_UNREACHABLE");
    return tell(question);
  }

  async recentEvents() {
    return { events: [], silent: [] };
  }

  onEvent(listener: (event: NodeEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async join(seeds: readonly Address[], force: boolean, by: string): Promise<void> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    this.joined.push(seeds);
    this.forced.push(force);
  }

  async leave(node: NodeId | null, force: boolean, by: string): Promise<void> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    this.left.push(node);
    this.forced.push(force);
  }

  expires = true;
  reloads = 0;

  openFeed(): never {
    throw new CremaError("CREMA_NOT_READY", "there is no cluster behind this door");
  }

  async setExpiring(isOn: boolean): Promise<void> {
    this.expires = isOn;
  }

  hasDisk = true;

  readonly saves = null;

  readonly clients = {
    list: async () => [],
    kill: async () => 0,
    unblock: async () => false,
    pause: async () => {},
    unpause: async () => {},
    redirect: async () => null,
    monitor: async () => [],
  };

  takeCheckpoints(): boolean {
    return this.hasDisk;
  }

  async reloadReplicas(): Promise<string | null> {
    this.reloads++;
    return null;
  }

  plan: RecoveryPlan = { lost: [], obstacle: null, steps: [] };
  readonly recovered: (readonly NodeId[])[] = [];

  async recoveryPlan(): Promise<RecoveryPlan> {
    if (this.failure !== null) throw this.failure;
    return this.plan;
  }

  async recover(lost: readonly NodeId[], by: string): Promise<RecoveryPlan> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    this.recovered.push(lost);
    return this.plan;
  }

  readonly upgrades: UpgradePlan[] = [];

  skips = [];

  async checkReplicas(id) {
    return { id: id ?? "new", outcome: id === null ? null : "equal", progress: 1, durationMs: 0, shards: [] };
  }

  async skipPlan() {
    return this.skips;
  }

  async skipEntry({ shard }, by) {
    this.orderedBy.push(by);
    const skipped = this.skips.find((plan) => plan.shard === shard);
    this.skips = this.skips.filter((plan) => plan !== skipped);
    return skipped ?? { shard };
  }

  async upgradePlan(): Promise<UpgradePlan> {
    return { clusterVersion: 1, nextVersion: 2, release: "0.2.0", tooOld: [] };
  }

  async upgrade(by: string): Promise<UpgradePlan> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    this.upgrades.push(await this.upgradePlan());
    return this.upgradePlan();
  }

  async reshard(target: object, _options: object, by: string): Promise<object> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    return { to: target };
  }

  async reshardStatus(): Promise<object> {
    const { shardCount, replicationFactor, mapVersion, members } = await this.clusterStatus();
    const progress = { split: null, shardsDone: shardCount, eligibleMembers: members.length, paused: false };
    return { shardCount, replicationFactor, mapVersion, ...progress };
  }

  async setSplitPaused(_paused: boolean, by: string): Promise<void> {
    this.orderedBy.push(by);
  }

  /** What was ordered last; null: nothing. */
  rebalancePaused: boolean | null = null;

  async setRebalancePaused(paused: boolean, by: string): Promise<void> {
    this.orderedBy.push(by);
    if (this.failure !== null) throw this.failure;
    this.rebalancePaused = paused;
  }

  async rebalanceStatus(): Promise<RebalanceStatus> {
    if (this.failure !== null) throw this.failure;
    return {
      nodeId: SELF,
      movesMax: 16,
      paused: this.rebalancePaused === true,
      shards: { settled: 1, moving: 0, waiting: 0, paused: 0, stuck: 0 },
      moves: [],
      nodes: [{ nodeId: SELF, replicas: 1, replicasPlanned: 1, leaders: 1, leadersPlanned: 1 }],
      replicasToMove: 0,
      leadersToMove: 0,
    };
  }
}
