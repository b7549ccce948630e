/**
 * Takes every request of this node to whoever can decide it. Each shard has its lane, which keeps order and retries;
 * the router checks limits, and chooses how a request travels.
 */

import type { SpanWriter } from "../../foundation/base/argument-bytes.ts";
import { CremaError, notReady } from "../../foundation/base/errors.ts";
import {
  ANY_SHARD,
  type GroupId,
  type NodeId,
  type ShardId,
  SYSTEM_GROUP,
  shardOfGroup,
} from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { hasLongValue } from "../../storage/shard/long-strings/op-values.ts";
import { hasReference } from "../../storage/shard/long-strings/references.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import {
  type Confirmation,
  type Consistency,
  isLocal,
  type KeysQuestion,
  type ReadRole,
  type ReplySink,
  type StringsRead,
  type TransactionCondition,
  type TransactionStep,
  type WaitingCall,
} from "../../storage/shard/shard-api.ts";
import type { SingleOp, Step } from "../../storage/shard/transactions/step.ts";
import type { ByteRequests, EmbeddedApi } from "../contracts/request-api.ts";
import type { RequestSpan, Tracer } from "../contracts/tracing.ts";
import { limitError, queryLimitError } from "../replica/request-limits.ts";
import type { AppliedEntry } from "../replica/shard-machine.ts";
import type { OpenBatches } from "./batches/open-batches.ts";
import { BlockingCalls } from "./blocking/blocking-calls.ts";
import { CrossShardPrefixes } from "./cross-shard-prefixes.ts";
import { Lanes, SWEEP_MS } from "./lanes.ts";
import { ProcessLocks } from "./locks/process-locks.ts";
import { Downloads, mayReturnLongString } from "./long-strings/downloads.ts";
import {
  barredError,
  type CommandNumber,
  closedError,
  overloadError,
  type RequestKind,
} from "./pending-request.ts";
import { Pipelines } from "./pipelines/pipelines.ts";
import { ReadChecks } from "./read-checks.ts";
import type { ConfirmationResponse } from "./replica-reads/confirmation-frames.ts";
import type { RouterDeps } from "./router-deps.ts";
import type { Handover } from "./splits/handover.ts";
import { mergeOf } from "./splits/replan.ts";
import { RoutingLayout } from "./splits/routing-layout.ts";
import { CompletedTransactions } from "./transactions/completed-transactions.ts";
import type { CrossShardApi } from "./transactions/cross-shard-api.ts";
import { CrossShardRead } from "./transactions/cross-shard-read.ts";
import { PromisedParts } from "./transactions/promised-parts.ts";
import type { ShardWrites } from "./transactions/shard-writes.ts";
import {
  execute,
  restartTransaction,
  spreadStep,
  startTransaction,
} from "./transactions/transaction-routes.ts";

/** Requests of this node without an answer, at most; more answer busy. */
export const OUTSTANDING_MAX = 100_000;

const NOT_WAITING: WaitingCall = Object.freeze({ stop: () => {}, leave: () => true });

export class Router implements EmbeddedApi, ByteRequests {
  readonly commands: ShardCommands;
  readonly #node: RouterDeps;
  readonly #clock: Clock;
  readonly random: Random;
  readonly downloads: Downloads;
  readonly #layout: RoutingLayout;
  readonly #lanes: Lanes;
  /** Calls of clients that wait until somebody writes. */
  readonly #waits: BlockingCalls;
  readonly readChecks: ReadChecks;
  readonly pipelines: Pipelines;
  /** For transactions, which finish what they have begun. */
  readonly writes: ShardWrites;
  /** The locks that this process holds or waits for. */
  readonly locks: ProcessLocks;
  readonly handover: Handover;
  readonly prefixes: CrossShardPrefixes;
  /** Set on members. */
  crossShard: CrossShardApi | null = null;
  readonly #done: CompletedTransactions;
  readonly #promised: PromisedParts;
  #closed = false;
  /** Why nobody is answered; null: everybody is. */
  #barred: string | CremaError | null = null;
  /** Why new requests are refused with CREMA_NOT_READY, except through {@link writes}; null: they are served. */
  refusal: string | null = null;
  #isPrepared = false;
  readonly counters = {
    reads: 0,
    localReads: 0,
    replicaReads: 0,
    leasedReads: 0,
    retries: 0,
    busy: 0,
    sessionsOpened: 0,
  };

  constructor(node: RouterDeps, clock: Clock, random: Random) {
    this.#node = node;
    this.commands = node.commands;
    this.#clock = clock;
    this.random = random;
    this.downloads = new Downloads({
      router: this,
      clock,
      pinsOf: (shard) => node.shards.machine(shard)?.cache.pinned,
      noteStored: (identity, isStored) => node.transit?.noteStored(identity, isStored),
      freeBytes: () => node.transit?.freeReplyBytes ?? Number.POSITIVE_INFINITY,
    });
    this.#layout = new RoutingLayout(
      () => node.layout(),
      node.hashModulo,
      () => node.whyNoLayout?.(),
    );
    this.#lanes = new Lanes({
      node,
      clock,
      layout: this.#layout,
      counters: this.counters,
      spanOf: (what, shard) => this.#spanOf(what, shard),
      transact: (...args) => restartTransaction(this, ...args),
    });
    this.handover = this.#lanes.handover;
    this.readChecks = new ReadChecks(node, this.#lanes, this);
    const layout = this.#layout;
    this.writes = {
      get nowMs() {
        return clock.nowMs();
      },
      get shardMap() {
        return layout.map;
      },
      send: (shard, command, deadlineMs, sink, number) =>
        this.#send(shard, command, deadlineMs, sink, false, number),
      sendInOrder: (shard, command, deadlineMs, sink) => this.#send(shard, command, deadlineMs, sink, true),
      stagedHere: (shard, id, slot) => node.shards.machine(shard)?.cache.transactions.stagedValue(id, slot),
      reserve: (shard) => this.#lanes.of(shard).reserve(),
      shardOf: (key) => this.shardOf(key),
      pause: (delayMs) => sleep(clock, delayMs),
      giveBack: (shard, number) => this.#lanes.of(shard).giveBack(number),
      done: (transaction) => this.#done.add(transaction),
      carryOut: (transaction, parts, applied) => this.#promised.carryOut(transaction, parts, applied),
    };
    this.#waits = new BlockingCalls(node, this.writes, clock, () => this.crossShard);
    this.locks = new ProcessLocks(node, this.writes, clock);
    this.prefixes = new CrossShardPrefixes(clock);
    this.#done = new CompletedTransactions(this.writes, clock);
    this.#promised = new PromisedParts(this.writes, clock, node.commands);
    this.pipelines = new Pipelines({
      node,
      clock,
      router: this,
      writes: this.writes,
      lanes: this.#lanes,
      downloads: this.downloads,
      prefixes: this.prefixes,
      completed: this.#done,
    });
    node.forwarding.onLayout = (version) => this.noteLayout(version);
  }

  get shardMap(): ShardMap {
    return this.#layout.map;
  }

  /** Draws traces of what is asked here, and of what this node serves; null: nobody does. */
  get tracer(): Tracer | null {
    return this.#node.forwarding.tracer;
  }

  set tracer(tracer: Tracer | null) {
    this.#node.forwarding.tracer = tracer;
  }

  /** Requests without an answer. */
  get outstanding(): number {
    return this.#lanes.outstanding;
  }

  get locator(): ShardMap {
    return this.shardMap;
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
    return this.random.nextU32();
  }

  write(shard: ShardId, command: LogOp, timeoutMs: number, caller: ReplySink): void {
    let refused = this.#refusal() ?? limitError(command, this.commands);
    if (refused !== null && hasLongValue(command)) {
      const alone = spreadStep({ command: command as SingleOp, query: null }, caller, shard);
      this.transact(alone.job.steps, [], timeoutMs, alone.sink);
      return;
    }
    const sink = mayReturnLongString(command) ? this.downloads.completing(caller, timeoutMs, null) : caller;
    if (shard === ANY_SHARD)
      refused ??= this.#startSpread({ command: command as SingleOp, query: null }, false, timeoutMs, sink);
    if (refused !== null) sink.fail(refused);
    if (refused !== null || shard === ANY_SHARD) return;
    const batches = this.#batchesOf(shard);
    if (batches !== null && this.#lanes.batcher.write(batches, command, timeoutMs, sink))
      this.#lanes.countBatched();
    else this.#send(shard, command, this.#clock.nowMs() + timeoutMs, sink, true);
  }

  get byBytes(): ByteRequests {
    return this;
  }

  get isReady(): boolean {
    return (
      !this.#closed &&
      this.#barred === null &&
      this.refusal === null &&
      this.#lanes.outstanding < OUTSTANDING_MAX &&
      this.tracer === null &&
      this.#node.layout() !== null
    );
  }

  send<Source>(
    shard: ShardId,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean {
    if (this.#batchesOf(shard)?.add(isWrite ? "write" : "read", encode, source, timeoutMs, sink) !== true)
      return false;
    if (!isWrite) this.counters.reads++;
    this.#lanes.countBatched();
    return true;
  }

  raiseReadFloor(shard: ShardId): void {
    const lane = this.#lanes.find(shard);
    lane?.localReads.floor.admits(lane.lastReadIndex);
  }

  /** A local read is confirmed after all if the replicas may lack a transaction that this node has acknowledged. */
  read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    caller: ReplySink,
    role?: ReadRole,
  ): void {
    const sink =
      role === undefined && mayReturnLongString(query)
        ? this.downloads.completing(caller, timeoutMs, (leftMs) =>
            this.read(shard, query, consistency, leftMs, caller),
          )
        : caller;
    this.counters.reads++;
    const isExempt = role === "backup" && !this.#closed && (this.#barred ?? this.refusal) !== null;
    let refused = (isExempt ? null : this.#refusal()) ?? queryLimitError(query);
    const isNearest = consistency !== "linearizable" && !this.#promised.concerns(shard, query);
    if (shard === ANY_SHARD)
      refused ??= this.#startSpread({ command: null, query }, isNearest, timeoutMs, sink);
    if (refused !== null) sink.fail(refused);
    if (refused !== null || shard === ANY_SHARD) return;
    const reply = isNearest ? this.#readHere(shard, query, consistency) : undefined;
    const kind = !isNearest ? "read" : consistency === "stale" ? "stale-read" : "local-read";
    const isOrdered = role !== "step";
    if (reply !== undefined) sink.reply(reply);
    else if (!isOrdered || consistency === "stale" || !this.#batchRead(shard, kind, query, timeoutMs, sink)) {
      const deadlineMs = this.#clock.nowMs() + timeoutMs;
      this.#lanes.add({ kind, shard, command: null, query, deadlineMs, sink, number: null, isOrdered });
    }
  }

  readNow(shard: ShardId, read: Query | StringsRead, by: Confirmation): Reply | undefined {
    const query = read.type === "strings" ? null : read;
    if (isLocal(by)) {
      const refused = query && (this.#refusal() ?? queryLimitError(query));
      if (refused !== null) throw refused;
      if (this.#promised.concerns(shard, query)) return undefined;
    } else {
      if (!this.usesLeases || shard === ANY_SHARD || this.outstanding >= OUTSTANDING_MAX) return undefined;
      // The caller's next step, `read`, reports a refusal.
      if (query !== null && (this.#refusal() ?? queryLimitError(query)) !== null) return undefined;
      if (!this.#lanes.admitsLeased(shard, by === "lease" ? null : query)) return undefined;
    }
    const reply = this.#readHere(shard, read, by);
    if (reply === undefined) return undefined;
    this.counters.reads++;
    return hasReference(reply) ? this.#node.shards.machine(shard)?.cache.pinned.resolve(reply) : reply;
  }

  get usesLeases(): boolean {
    return this.#node.shards.usesLeases;
  }

  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    caller: ReplySink,
  ): void {
    const sink = steps.some(({ command, query }) => mayReturnLongString(command ?? query))
      ? this.downloads.completing(caller, timeoutMs, null)
      : caller;
    // A connection sends nothing beside a transaction, whereas other callers may rely on the order of the lanes.
    if (
      caller.origin !== undefined &&
      conditions.length === 0 &&
      this.pipelines.transact(steps, timeoutMs, sink)
    )
      return;
    const job = { steps, conditions };
    let refused = this.#refusal();
    if (refused === null && !this.handover.holdsJob(job, this.nowMs() + timeoutMs, sink))
      refused = startTransaction(this, job, timeoutMs, sink);
    if (refused !== null) sink.fail(refused);
  }

  /** A shard has said that it has the layout `version`. */
  noteLayout(version: number): void {
    if (!this.#layout.hear(version)) return;
    if (this.#layout.isAhead) this.#node.misplaced?.();
    this.followLayout();
  }

  /** To be called when the cluster map has changed. */
  followLayout(): void {
    this.locks.followRecovery(this.#node.layout()?.version ?? 0);
    this.#waits.flush();
    const formerCount = this.#closed ? null : this.#layout.adopt();
    if (formerCount !== null) {
      this.#isPrepared = false;
      this.handover.begin(formerCount);
      this.locks.followLayout();
      this.#waits.followLayout();
    }
    this.#lanes.dropEnded();
  }

  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, caller: ReplySink): void {
    const sink = this.downloads.completing(caller, timeoutMs, (leftMs) =>
      this.readAcrossShards(questions, leftMs, caller),
    );
    new CrossShardRead(this, this.readChecks, questions, this.nowMs() + timeoutMs, sink).begin(
      caller.mayOvertake,
    );
  }

  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    const refused = this.#refusal() ?? limitError({ type: "call", ...call }, this.commands);
    if (refused === null) {
      const waits = shard === ANY_SHARD ? (this.crossShard as CrossShardApi) : this.#waits.of(shard);
      return waits.wait(call, forMs, timeoutMs, sink);
    }
    sink.fail(refused);
    return NOT_WAITING;
  }

  /** Returns to `shard` what the blocking command `args` took for a client that has gone. */
  putBack(shard: ShardId, args: readonly string[], answer: Reply): void {
    this.#waits.of(shard).putBack(args, answer);
  }

  /** Makes this node known to every shard that it may write to. To be called until it is, which it remembers. */
  prepare(): void {
    if (this.#isPrepared) return;
    let open = 0;
    const { ids } = this.shardMap;
    for (const shard of ids) if (this.#lanes.of(shard).prepare()) open++;
    this.#isPrepared = open === ids.length;
  }

  /** Resolves when everything that aborted calls took has been put back, or after `timeoutMs`. For an orderly close. */
  async finishPutBacks(timeoutMs: number): Promise<void> {
    const deadlineMs = this.nowMs() + timeoutMs;
    while (this.nowMs() < deadlineMs && this.#waits.owesPutBack) await sleep(this.#clock, SWEEP_MS);
  }

  /** The sessions that are open, by shard. */
  sessions(): readonly (readonly [ShardId, number])[] {
    return [...this.#lanes.all()].flatMap(({ shard, session }) => (session === 0 ? [] : [[shard, session]]));
  }

  onReadConfirmation(from: NodeId, response: ConfirmationResponse): void {
    this.#lanes.find(response.shard)?.replicaReads.onResponse(from, response);
  }

  /** The replica of `shard` on this node has applied `entry`, which has `term`. */
  onApplied(shard: ShardId, entry: AppliedEntry, term: number): void {
    this.pipelines.parts.onApplied(shard, entry.index);
    this.#lanes.find(shard)?.onApplied(entry, term);
    this.#waits.onApplied(shard);
  }

  /** Something changed that may let requests to `group` go on. */
  routeChanged(group: GroupId): void {
    if (group === SYSTEM_GROUP) return;
    this.#lanes.find(shardOfGroup(group))?.routeChanged();
    this.locks.routeChanged(shardOfGroup(group));
  }

  /** Answers nobody from now on, those who wait included, and tells them `reason`; null: answers again. */
  bar(reason: string | CremaError | null): void {
    this.#barred = reason;
    if (reason === null) return;
    this.locks.giveUpAll(barredError(reason, null));
    this.#waits.close(barredError(reason, null));
    this.#lanes.failAll((request) => barredError(reason, request));
  }

  /** Fails everything that waits: the node closes. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#lanes.close();
    this.locks.close();
    this.#done.close();
    this.#promised.close();
    this.pipelines.parts.close();
    this.#waits.close(closedError(null));
    this.#lanes.failAll(closedError);
  }

  /** The newest log index of `shard` that was acknowledged to callers of this node. */
  floorOf(shard: ShardId): number {
    const lane = this.#lanes.find(shard);
    return lane === undefined ? 0 : lane.localReads.floor.index;
  }

  /** Adds a read to an open batch. Returns false, with no effect, if it has to be sent singly, as one to a replica in this zone has. */
  #batchRead(shard: ShardId, kind: RequestKind, query: Query, timeoutMs: number, sink: ReplySink): boolean {
    const batches = this.#batchesOf(shard);
    if (batches === null) return false;
    const lane = this.#lanes.of(shard);
    const isForLeader = kind === "read" ? !lane.readsInZone(query) : lane.sendsLocalReadsToLeader;
    const isAdded = isForLeader && this.#lanes.batcher.read(batches, kind === "read", query, timeoutMs, sink);
    if (isAdded) this.#lanes.countBatched();
    return isAdded;
  }

  /** Returns the reply of the replica on this node, if it can give it at once. */
  #readHere(shard: ShardId, read: Query | StringsRead, by: Confirmation): Reply | undefined {
    const { shards } = this.#node;
    const { version } = this.#layout;
    // A replica that has yet to split still has the keys of its child.
    const needsLayout =
      version !== 0 &&
      read.type !== "strings" &&
      read.type !== "get" &&
      mergeOf({ command: null, query: read }) !== undefined;
    if (needsLayout && shards.machine(shard)?.cache.layoutVersion !== version) return undefined;
    const reply = shards.readNow(shard, read, by, this.floorOf(shard));
    if (reply === undefined) return undefined;
    if (isLocal(by)) this.counters.localReads++;
    else this.counters.leasedReads++;
    if (this.tracer !== null) this.#spanOf(read.type, shard)?.ended(null);
    return reply;
  }

  /** Without a look at limits: what was begun is to be finished. */
  #send(
    shard: ShardId,
    command: LogOp,
    deadlineMs: number,
    sink: ReplySink,
    isOrdered: boolean,
    number: CommandNumber | null = null,
  ): void {
    if (this.#closed || this.#barred !== null)
      sink.fail(new CremaError("CREMA_CLOSED", "the node is closed"));
    else this.#lanes.add({ kind: "write", shard, command, query: null, deadlineMs, sink, number, isOrdered });
  }

  /** null: requests to `shard` are sent singly now. Each traced request has a span of its own. */
  #batchesOf(shard: ShardId): OpenBatches | null {
    return this.tracer === null ? this.#lanes.batchesOf(shard) : null;
  }

  /** Starts one command or query for `ANY_SHARD`, or returns why it cannot. */
  #startSpread(step: Step, mayBeStale: boolean, timeoutMs: number, sink: ReplySink): CremaError | null {
    const { job, sink: ofJob } = spreadStep(step, sink);
    if (!mayBeStale && this.handover.holdsJob(job, this.nowMs() + timeoutMs, ofJob)) return null;
    return execute(this, job, mayBeStale, timeoutMs, ofJob);
  }

  #spanOf(what: string, shard: ShardId): RequestSpan | null {
    return this.tracer?.asked(what, shard) ?? null;
  }

  #refusal(): CremaError | null {
    if (this.#closed) return new CremaError("CREMA_CLOSED", "the node is closed");
    if (this.#node.layout() === null) return notReady(this.#node.whyNoLayout?.());
    if (this.#barred !== null) return barredError(this.#barred, null);
    if (this.refusal !== null) return new CremaError("CREMA_NOT_READY", this.refusal, { retryable: true });
    if (this.#lanes.outstanding < OUTSTANDING_MAX) return null;
    this.counters.busy++;
    return overloadError(OUTSTANDING_MAX);
  }
}
