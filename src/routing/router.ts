/**
 * Takes every request of this node to whoever can decide it. Each shard has its lane, which keeps order and retries;
 * the router owns what the lanes share: limits, deadlines, and the clock that checks them.
 */

import type { ArgumentBytes, ArgumentEncoder } from "../base/argument-bytes.ts";
import { SINCE } from "../base/cluster-version.ts";
import { CremaError, type CremaErrorCode } from "../base/errors.ts";
import { ANY_SHARD, type GroupId, type ShardId, SYSTEM_GROUP, shardOfGroup } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import type { ByteRequests, EmbeddedApi } from "../contracts/request-api.ts";
import type { RequestSpan, Tracer } from "../contracts/tracing.ts";
import { type ShardMap, ShardMapCache } from "../placement/shard-map.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { limitError, queryLimitError } from "../replica/request-limits.ts";
import type { ShardCommands } from "../shard/execution/command-table.ts";
import type { CommandInvocation } from "../shard/execution/shard-context.ts";
import type { LogOp } from "../shard/log-op.ts";
import type { Query } from "../shard/query.ts";
import { isMisplaced, type Reply } from "../shard/reply.ts";
import type {
  Consistency,
  KeysQuestion,
  LocalStringSink,
  ReplySink,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../shard/shard-api.ts";
import type { SingleOp } from "../shard/transactions/step.ts";
import { Batcher } from "./batches/batcher.ts";
import type { LaneBatches } from "./batches/lane-batches.ts";
import { ShardWaits } from "./blocking/shard-waits.ts";
import { CrossShardPrefixes } from "./cross-shard-prefixes.ts";
import type { LaneDeps } from "./lane-deps.ts";
import { ProcessLocks } from "./locks/process-locks.ts";
import {
  barredError,
  type CommandNumber,
  closedError,
  misplacedError,
  notReady,
  overloadError,
  PendingRequest,
  type RequestKind,
} from "./pending-request.ts";
import type { RouterDeps } from "./router-deps.ts";
import { ShardLane } from "./shard-lane.ts";
import { CompletedTransactions } from "./transactions/completed-transactions.ts";
import type { CrossShardApi } from "./transactions/cross-shard-api.ts";
import { CrossShardRead, type KnownEntries } from "./transactions/cross-shard-read.ts";
import { PromisedParts } from "./transactions/promised-parts.ts";
import type { ShardWrites } from "./transactions/shard-writes.ts";
import { startSpreadStep, startTransaction } from "./transactions/transaction-routes.ts";

/** How often deadlines are checked and stalled lanes tried again. */
const SWEEP_MS = 25;
/** Requests of this node without an answer, at most; more answer busy. */
export const OUTSTANDING_MAX = 100_000;
/** What a request fails with when its shard has no leader, or loses it meanwhile. */
const UNDECIDED: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_NO_QUORUM",
  "CREMA_NO_LEADER",
  "CREMA_TIMEOUT",
]);

const NOT_WAITING: WaitingCall = Object.freeze({ stop: () => {}, leave: () => true });

export class Router implements EmbeddedApi, ByteRequests {
  readonly commands: ShardCommands;
  readonly #node: RouterDeps;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #shardMaps: ShardMapCache;
  readonly #laneDeps: LaneDeps;
  readonly #batcher: Batcher;
  readonly #lanes = new Map<ShardId, ShardLane>();
  /** Calls of clients that wait until somebody writes. */
  readonly #waits = new Map<ShardId, ShardWaits>();
  readonly #knownEntries: KnownEntries = new Map();
  /** For transactions, which finish what they have begun. */
  readonly writes: ShardWrites;
  /** The locks that this process holds or waits for. */
  readonly locks: ProcessLocks;
  readonly prefixes: CrossShardPrefixes;
  /** Set on members. */
  crossShard: CrossShardApi | null = null;
  readonly #done: CompletedTransactions;
  readonly #promised: PromisedParts;
  /** Requests in all lanes. */
  #outstanding = 0;
  #sweepTimer: Timer | null = null;
  #closed = false;
  /** Why nobody is answered; null: everybody is. */
  #barred: string | CremaError | null = null;
  /** Why new requests are refused with CREMA_NOT_READY, except through {@link writes}; null: they are served. */
  refusal: string | null = null;
  #isPrepared = false;
  readonly counters = {
    writes: 0,
    reads: 0,
    localReads: 0,
    failures: 0,
    retries: 0,
    busy: 0,
    sessionsOpened: 0,
  };

  constructor(node: RouterDeps, clock: Clock, random: Random) {
    this.#node = node;
    this.commands = node.commands;
    this.#clock = clock;
    this.#random = random;
    this.#shardMaps = new ShardMapCache(node.hashModulo);
    this.writes = {
      get nowMs() {
        return clock.nowMs();
      },
      send: (shard, command, deadlineMs, sink, number) =>
        this.#send(shard, command, deadlineMs, sink, number ?? null),
      reserve: (shard) => this.#lane(shard).reserve(),
      shardOf: (key) => this.shardOf(key),
      giveBack: (shard, number) => this.#lane(shard).giveBack(number),
      done: (transaction) => this.#done.add(transaction),
      carryOut: (transaction, parts, applied) => this.#promised.carryOut(transaction, parts, applied),
    };
    this.locks = new ProcessLocks(node, this.writes, clock);
    this.prefixes = new CrossShardPrefixes(clock);
    this.#done = new CompletedTransactions(this.writes, clock);
    this.#promised = new PromisedParts(this.writes, clock, node.commands);
    this.#batcher = new Batcher(
      clock,
      (work) => node.beforeSending(work),
      () => this.#outstanding--,
    );
    this.#laneDeps = {
      batching: this.#batcher,
      version: node.version,
      self: node.self,
      boot: node.boot,
      shards: node.shards,
      leaders: node.leaders,
      forwarding: node.forwarding,
      replicas: (shard) => node.replicas(shard),
      channel: (peer) => node.channel(peer),
      leaderSilent: (shard, leader) => node.leaderSilent(shard, leader),
      quorumLoss: (shard) => node.quorumLoss(shard),
      finish: (request, reply, error) => this.#finish(request, reply, error),
      counters: this.counters,
    };
  }

  get shardMap(): ShardMap {
    const layout = this.#node.layout();
    if (layout === null) throw notReady();
    return this.#shardMaps.of(layout);
  }

  /** Draws traces of what is asked here, and of what this node serves; null: nobody does. */
  get tracer(): Tracer | null {
    return this.#node.forwarding.tracer;
  }

  set tracer(tracer: Tracer | null) {
    this.#node.forwarding.tracer = tracer;
  }

  allows(needed: number): boolean {
    return this.#node.version.allows(needed);
  }

  /** Requests without an answer. */
  get outstanding(): number {
    return this.#outstanding;
  }

  shardOf(key: string): ShardId {
    return this.shardMap.shardOf(key);
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  randomU32(): number {
    return this.#random.nextU32();
  }

  write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    this.counters.writes++;
    let refused = this.#refusal() ?? limitError(command, this.commands);
    if (shard === ANY_SHARD)
      refused ??= startSpreadStep(
        this,
        { command: command as SingleOp, query: null },
        false,
        timeoutMs,
        sink,
      );
    if (refused !== null) this.#refuse(refused, sink);
    if (refused !== null || shard === ANY_SHARD) return;
    const batches = this.#batchesOf(shard);
    if (batches !== null && this.#batcher.write(batches, command, timeoutMs, sink)) this.#countOutstanding();
    else this.#send(shard, command, this.#clock.nowMs() + timeoutMs, sink, null);
  }

  get byBytes(): ByteRequests {
    return this;
  }

  get isReady(): boolean {
    return (
      !this.#closed &&
      this.#barred === null &&
      this.refusal === null &&
      this.#outstanding < OUTSTANDING_MAX &&
      this.tracer === null &&
      this.#node.layout() !== null
    );
  }

  send(
    shard: ShardId,
    isWrite: boolean,
    encode: ArgumentEncoder,
    args: ArgumentBytes,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean {
    const batches = this.#batchesOf(shard);
    if (
      batches === null ||
      !this.#batcher.encode(batches, isWrite ? "write" : "read", encode, args, timeoutMs, sink)
    )
      return false;
    if (isWrite) this.counters.writes++;
    else this.counters.reads++;
    this.#countOutstanding();
    return true;
  }

  readString(shard: ShardId, args: ArgumentBytes, to: LocalStringSink): boolean {
    if (!this.#promised.isEmpty || !this.#node.shards.readString(shard, args, this.floorOf(shard), to))
      return false;
    this.counters.reads++;
    this.counters.localReads++;
    return true;
  }

  read(shard: ShardId, query: Query, consistency: Consistency, timeoutMs: number, sink: ReplySink): void {
    this.counters.reads++;
    let refused = this.#refusal() ?? queryLimitError(query);
    const isLocal = consistency === "local" && !this.#promised.concerns(query);
    if (shard === ANY_SHARD)
      refused ??= startSpreadStep(this, { command: null, query }, isLocal, timeoutMs, sink);
    if (refused !== null) this.#refuse(refused, sink);
    if (refused !== null || shard === ANY_SHARD) return;
    if (isLocal) {
      const reply = this.#node.shards.readIfHere(shard, query, this.floorOf(shard));
      if (reply !== undefined) {
        this.counters.localReads++;
        if (this.tracer !== null) this.#spanOf(query.type, shard)?.ended(null);
        sink.reply(reply);
        return;
      }
    }
    const batches = isLocal ? null : this.#batchesOf(shard);
    if (batches !== null && this.#batcher.read(batches, query, timeoutMs, sink)) this.#countOutstanding();
    else this.#ask(shard, query, isLocal ? "local-read" : "read", timeoutMs, sink);
  }

  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    const refused = this.#refusal() ?? startTransaction(this, { steps, conditions }, timeoutMs, sink);
    if (refused !== null) this.#refuse(refused, sink);
  }

  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void {
    new CrossShardRead(this, this.#knownEntries, questions, this.nowMs() + timeoutMs, sink).begin();
  }

  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    this.counters.writes++;
    const refused = this.#refusal() ?? limitError({ type: "call", ...call }, this.commands);
    if (refused === null) {
      const waits = shard === ANY_SHARD ? (this.crossShard as CrossShardApi) : this.#waitsOf(shard);
      return waits.wait(call, forMs, timeoutMs, sink);
    }
    this.#refuse(refused, sink);
    return NOT_WAITING;
  }

  /** Returns to `shard` what the blocking command `args` took for a client that has gone. */
  putBack(shard: ShardId, args: readonly string[], answer: Reply): void {
    this.#waitsOf(shard).putBack(args, answer);
  }

  readStats(shard: ShardId, timeoutMs: number, sink: ReplySink): void {
    this.counters.reads++;
    const refused = (this.#barred ?? this.refusal) === null || this.#closed ? this.#refusal() : null;
    if (refused === null) this.#ask(shard, { type: "stats" }, "read", timeoutMs, sink);
    else this.#refuse(refused, sink);
  }

  readHere(shard: ShardId, query: Query): Reply | undefined {
    const refused = this.#refusal() ?? queryLimitError(query);
    if (refused !== null) {
      this.counters.reads++;
      this.counters.failures++;
      throw refused;
    }
    if (this.#promised.concerns(query)) return undefined;
    const reply = this.#node.shards.readIfHere(shard, query, this.floorOf(shard));
    if (reply === undefined) return undefined;
    this.counters.reads++;
    this.counters.localReads++;
    if (this.tracer !== null) this.#spanOf(query.type, shard)?.ended(null);
    return reply;
  }

  /** Makes this node known to every shard that it may write to. To be called until it is, which it remembers. */
  prepare(): void {
    if (this.#isPrepared) return;
    let open = 0;
    const { ids } = this.shardMap;
    for (const shard of ids) if (this.#lane(shard).prepare()) open++;
    this.#isPrepared = open === ids.length;
  }

  /** Resolves when everything that aborted calls took has been put back, or after `timeoutMs`. For an orderly close. */
  async finishPutBacks(timeoutMs: number): Promise<void> {
    const deadlineMs = this.nowMs() + timeoutMs;
    while (this.nowMs() < deadlineMs && [...this.#waits.values()].some(({ owesPutBack }) => owesPutBack))
      await new Promise<void>((resolve) => this.#clock.setTimer(SWEEP_MS, resolve));
  }

  /** The sessions that are open, by shard. */
  sessions(): readonly (readonly [ShardId, number])[] {
    return [...this.#lanes.values()].flatMap(({ shard, session }) =>
      session === 0 ? [] : [[shard, session]],
    );
  }

  /** Something changed that may let requests to `group` go on. */
  routeChanged(group: GroupId): void {
    if (group === SYSTEM_GROUP) return;
    this.#lanes.get(shardOfGroup(group))?.routeChanged();
    this.locks.routeChanged(shardOfGroup(group));
  }

  /** Answers nobody from now on, those who wait included, and tells them `reason`; null: answers again. */
  bar(reason: string | CremaError | null): void {
    this.#barred = reason;
    if (reason === null) return;
    this.locks.giveUpAll(barredError(reason, null));
    for (const waits of this.#waits.values()) waits.close(barredError(reason, null));
    for (const lane of this.#lanes.values()) lane.close((request) => barredError(reason, request));
  }

  /** Fails everything that waits: the node closes. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#sweepTimer?.cancel();
    this.locks.close();
    this.#done.close();
    this.#promised.close();
    for (const waits of this.#waits.values())
      waits.close(new CremaError("CREMA_CLOSED", "the node is closed"));
    for (const lane of this.#lanes.values()) lane.close(closedError);
  }

  /** The newest log index of `shard` that was acknowledged to callers of this node. */
  floorOf(shard: ShardId): number {
    const lane = this.#lanes.get(shard);
    return lane === undefined ? 0 : lane.localReads.floor.index;
  }

  #ask(shard: ShardId, query: Query, kind: RequestKind, timeoutMs: number, sink: ReplySink): void {
    const lane = this.#lane(shard);
    const request = new PendingRequest(lane, kind, shard, null, query, this.#clock.nowMs() + timeoutMs, sink);
    request.span = this.#spanOf(query.type, shard);
    this.#countOutstanding();
    lane.add(request);
  }

  /** Without a look at limits: what was begun is to be finished. */
  #send(
    shard: ShardId,
    command: LogOp,
    deadlineMs: number,
    sink: ReplySink,
    number: CommandNumber | null,
  ): void {
    if (this.#closed || this.#barred !== null) {
      sink.fail(new CremaError("CREMA_CLOSED", "the node is closed"));
      return;
    }
    const lane = this.#lane(shard);
    this.#countOutstanding();
    const request = new PendingRequest(lane, "write", shard, command, null, deadlineMs, sink, number);
    request.span = this.#spanOf(command.type, shard);
    lane.add(request);
  }

  /** null: requests to `shard` are sent singly now. Each traced request has a span of its own. */
  #batchesOf(shard: ShardId): LaneBatches | null {
    return this.tracer === null ? this.#lane(shard).openBatches : null;
  }

  #countOutstanding(): void {
    this.#outstanding++;
    this.#armSweep();
  }

  #spanOf(what: string, shard: ShardId): RequestSpan | null {
    return this.tracer?.asked(what, shard, this.allows(SINCE.tracing)) ?? null;
  }

  #refuse(error: CremaError, sink: ReplySink): void {
    this.counters.failures++;
    sink.fail(error);
  }

  #lane(shard: ShardId): ShardLane {
    let lane = this.#lanes.get(shard);
    if (lane === undefined) {
      lane = new ShardLane(shard, this.#laneDeps);
      this.#lanes.set(shard, lane);
    }
    return lane;
  }

  #waitsOf(shard: ShardId): ShardWaits {
    let waits = this.#waits.get(shard);
    if (waits === undefined) {
      waits = new ShardWaits(shard, this.#node, this.writes, this.#clock, this.commands);
      this.#waits.set(shard, waits);
    }
    return waits;
  }

  #finish(request: PendingRequest, reply: Reply, failure: CremaError | null): void {
    if (request.finished) return;
    const error = isMisplaced(reply) ? misplacedError(request.shard) : failure;
    this.#outstanding--;
    request.span?.ended(error);
    if (error === null) {
      request.complete(reply);
    } else {
      this.counters.failures++;
      if (UNDECIDED.has(error.code)) this.#node.undecided(request.shard);
      if (error.code === "CREMA_MISPLACED") this.#node.misplaced?.();
      request.abandon(error);
    }
  }

  #armSweep(): void {
    if (this.#sweepTimer !== null || this.#closed) return;
    this.#sweepTimer = this.#clock.setTimer(SWEEP_MS, () => {
      this.#sweepTimer = null;
      this.#sweep();
      if (this.#outstanding > 0) this.#armSweep();
    });
  }

  #sweep(): void {
    const nowMs = this.#clock.nowMs();
    for (const lane of this.#lanes.values()) lane.sweep(nowMs);
  }

  #refusal(): CremaError | null {
    if (this.#closed) return new CremaError("CREMA_CLOSED", "the node is closed");
    if (this.#node.layout() === null) return notReady();
    if (this.#barred !== null) return barredError(this.#barred, null);
    if (this.refusal !== null) return new CremaError("CREMA_NOT_READY", this.refusal, { retryable: true });
    if (this.#outstanding < OUTSTANDING_MAX) return null;
    this.counters.busy++;
    return overloadError(OUTSTANDING_MAX);
  }
}
