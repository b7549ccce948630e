/**
 * The requests of one connection, in order of arrival. They start in this order, as soon as their wave admits them, and their replies are
 * written in this order. The byte path starts its requests itself, while none waits here. @see connection-order.ts
 */

import { knownShardMap } from "../../../execution/commands/shared/scatter-gather.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, NO_SHARD } from "../../../foundation/base/ids.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { AdaptiveWindow, type WindowRule } from "../../../foundation/scheduler/adaptive-window.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { NO_MARK, type PipelineApi, type PipelineRun } from "../../../requests/contracts/request-api.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Client } from "../client.ts";
import type { Request, RequestOwner } from "../request.ts";
import { HeardWrites } from "../tracking/heard-writes.ts";
import { RecordedSteps } from "../transactions/recorded-steps.ts";
import { requestSteps, TurnAllowance } from "../turn-allowance.ts";
import { checkRead, isBehindNextRead, isCheckable, markFor } from "./checked-reads.ts";
import { ConnectionOrder } from "./connection-order.ts";
import { copies, effortInRun, routeOf } from "./request-route.ts";
import { TimedOutShards } from "./timed-out-shards.ts";

/**
 * The window of one connection for commands that compute a value from other keys, such as BITOP. Their cost depends on data that this node
 * may not hold, and a pipeline of slow ones would delay all other clients of the shard. Each pipeline begins with the first size.
 */
const COPIES: WindowRule = Object.freeze({ min: 1, first: 2, max: 2 ** 16, growthShare: 1, slowMs: 100 });

function isSlowCopy({ entry }: Request): boolean {
  return entry.spec.inShard?.effort !== undefined && copies(entry);
}

/** The callbacks by which the queue starts requests and writes replies on its connection. */
export interface RequestHandler {
  /** Begins `request`; it may settle before this returns. Never throws. */
  start(request: Request): void;
  /** Whether `request` must wait, for the end of a CLIENT PAUSE or for its turn. If so, the handler advances the queue later. */
  holdsBack?(request: Request): boolean;
  /** Called when `request` has its reply, which may be written much later. */
  onSettled?(request: Request): void;
  /** Counts the reply of `request`, which has to wait, against the memory for replies in transit until it is delivered. */
  holdReply?(request: Request): void;
  /** Writes the answer of `request`. */
  deliver(request: Request): void;
  /** Whether the request that is being parsed has further input behind it. */
  readonly hasMoreInput: boolean;
  /** Whether answers must wait: for the socket to drain, or for the rest of a long one. */
  readonly outputFull: boolean;
  /** A long answer is written only in part. */
  readonly writesInPart: boolean;
  /** Calls {@link RequestQueue.beginTurn} in the next turn of the event loop: this one has done its share. */
  advanceLater(): void;
  /** Closes the connection, because its unwritten replies exceed the output limit. */
  overflow(): void;
}

export interface RequestQueueLimits {
  /** Requests running at once. */
  readonly runningRequestsMax: number;
  /** Bytes that the connection takes before answers wait. */
  readonly outputHighWaterBytes: number;
  /** Bytes of answers that wait to be written. */
  readonly outputBytesMax: number;
}

/** The reply size that is assumed for a new connection, until real replies correct the estimate. */
const ANSWER_BYTES_PRESUMED = 256 * 1024;

/**
 * The queue has no bound of its own: the connection stops reading at its limits.
 *
 * Recent reply sizes limit how many requests run at once. Replies of the latest size must fit the output buffer, because more requests would
 * be answered no sooner and delay other clients. Replies of the peak size must fit half of `outputBytesMax`.
 */
export class RequestQueue implements RequestOwner {
  /** The bytes of the arguments of all requests in the queue. */
  argumentBytes = 0;
  /** The number of requests whose replies are not written yet. */
  size = 0;
  /** The oldest of them. */
  oldest: Request | null = null;
  readonly order = new ConnectionOrder();
  readonly #handler: RequestHandler;
  readonly #limits: RequestQueueLimits;
  readonly #allowance: TurnAllowance;
  #tail: Request | null = null;
  /** The oldest request that has not started. */
  #cursor: Request | null = null;
  /** The number of requests that have started and whose replies are not written yet. */
  #running = 0;
  readonly #copies = new AdaptiveWindow(COPIES);
  #isExclusiveRunning = false;
  /** The request at the cursor waits for the end of the wave. */
  #awaitsWave = false;
  readonly #timedOut = new TimedOutShards();
  /** The last request that was refused for that reason. */
  #refused: Request | null = null;
  /** The youngest script on the path `script`; null: there is none. */
  #chainEnd: Request | null = null;
  readonly #resends = new Map<Request, () => void>();
  #advancing = false;
  /** The steps of this turn's allowance that the connection has used. */
  #steps = 0;
  /** The size of the replies that have arrived and are not written yet. */
  #answerBytes = 0;
  /** The largest recent answer; every smaller one lowers it by 1/128. At first, the largest values would just fit the output limit. */
  #answerBytesPeak = VALUE_BYTES_MAX / 2;
  /** A faster estimate of the reply size: every smaller reply lowers it by 1/4. */
  #answerBytesLately = ANSWER_BYTES_PRESUMED;

  /** `allowance` is shared by all connections of the server. */
  constructor(handler: RequestHandler, limits: RequestQueueLimits, allowance = new TurnAllowance()) {
    this.#handler = handler;
    this.#limits = limits;
    this.#allowance = allowance;
  }

  /** The oldest request, if it has started. */
  get oldestRunning(): Request | null {
    return this.#running === 0 ? null : this.oldest;
  }

  /** Whether the byte path may start requests. */
  get takesStarted(): boolean {
    return this.#cursor === null && !this.#isExclusiveRunning && this.#timedOut.isEmpty;
  }

  /** The writes that have started, and have no result yet. */
  runningWrites(): readonly Request[] {
    return this.#started().filter(({ writes, settled }) => writes && !settled);
  }

  /** Times the requests that have not started from `nowMs` on, so that a pause does not count as their latency. */
  restartTiming(nowMs: number): void {
    for (let at = this.#cursor; at !== null; at = at.next) at.startedMs = nowMs;
  }

  /** Takes the next request, and starts it if it may start. */
  push(request: Request): void {
    this.#append(request);
    this.#cursor ??= request;
    this.advance();
  }

  /** Takes a request that the byte path has started. @see takesStarted */
  pushStarted(request: Request): void {
    this.#append(request);
    this.#running++;
  }

  /** Whether the byte path may start another request. If so, the turn is charged for it. */
  admitsEncoded(argumentCount: number): boolean {
    if (!this.#hasRoom() || !this.#allowance.allows(this.#steps)) return false;
    this.#steps += requestSteps(argumentCount);
    this.#allowance.spend(requestSteps(argumentCount));
    return true;
  }

  settled(request: Request): void {
    if (this.#copies.count > 0) this.#copies.answered(request, this.#allowance.turnTimeMs());
    this.#handler.onSettled?.(request);
    const bytes = request.answerBytes;
    this.#answerBytesPeak = Math.max(bytes, this.#answerBytesPeak - this.#answerBytesPeak / 128);
    this.#answerBytesLately = Math.max(bytes, this.#answerBytesLately * 0.75);
    this.#answerBytes += bytes;
    if (this.#answerBytes > this.#limits.outputBytesMax) this.#handler.overflow();
    if (request.path === "read" && request.inRun === null) this.#check(request);
    if (request.outcome === "failed") this.#noteFailure(request);
    if (request !== this.oldest || this.#handler.outputFull) this.#handler.holdReply?.(request);
    if (request !== this.oldest) request.answeredMs = this.#allowance.turnTimeMs();
    if (request === this.oldest || this.oldest?.isOutdated === true) this.advance();
  }

  /** Finds out whether a read may be newer than those behind it. It cannot be if none was sent before its reply. */
  #check(read: Request): void {
    if (read.isOutdated || read.next === null || read.next === this.#cursor) return;
    if (!this.order.isSpread) read.hasReadLate ||= isBehindNextRead(read);
    else if (!this.order.hasLayout(knownShardMap(read.client.shardApi))) read.hasReadLate = true;
    else if (read.mark !== NO_MARK) checkRead(read, this.#advanceNow);
  }

  readonly #advanceNow = (): void => this.advance();

  #noteFailure(request: Request): void {
    if (request !== this.#refused && (knownShardMap(request.client.shardApi)?.count ?? 1) > 1)
      this.#timedOut.noteFailure(request, request.client.services.clock.nowMs());
  }

  /** Returns the error for a request that is about to start, if it would only time out like an earlier one. */
  refusalOf(request: Request): CremaError | null {
    if (this.#timedOut.isEmpty) return null;
    const { path } = request;
    const refusal = path === "none" || path === "exclusive" ? null : this.#timedOut.refusalOf(request);
    if (refusal !== null) this.#refused = request;
    return refusal;
  }

  reroute(request: Request): void {
    this.order.close();
    request.path = "multi-step";
  }

  resendInTurn(request: Request, resend: () => void): void {
    this.#resends.set(request, resend);
    this.advance();
  }

  /** Resets this connection's use of the allowance for a new turn of the event loop, and continues with its requests. */
  beginTurn(): void {
    this.#steps = 0;
    if (this.oldest !== null) this.advance();
  }

  /** Writes what can be written and starts what may start. Called again when the output has drained. */
  advance(): void {
    if (this.#advancing) return;
    this.#advancing = true;
    do this.#deliverSettled();
    while (this.#resendOldest() || this.#startNext());
    this.#advancing = false;
  }

  /** Forgets the requests that have not started. */
  dropWaiting(): void {
    const kept = this.#started();
    for (let at = this.#cursor; at !== null; at = at.next) this.argumentBytes -= at.argumentBytes;
    this.#tail = kept.at(-1) ?? null;
    if (this.#tail === null) this.oldest = null;
    else this.#tail.next = null;
    this.#cursor = null;
    this.#awaitsWave = false;
    this.size = kept.length;
  }

  #append(request: Request): void {
    this.size++;
    this.argumentBytes += request.argumentBytes;
    if (this.#tail === null) this.oldest = request;
    else this.#tail.next = request;
    this.#tail = request;
  }

  #started(from = this.oldest): readonly Request[] {
    const started: Request[] = [];
    for (let at = from; at !== null && at !== this.#cursor; at = at.next) started.push(at);
    return started;
  }

  #deliverSettled(): void {
    while (this.oldest?.settled && this.oldest !== this.#cursor && !this.oldest.isBeingChecked) {
      const request = this.oldest;
      if (this.#handler.outputFull) {
        // The time that a client takes to read does not count as latency.
        if (request.answeredMs === 0) request.answeredMs = this.#allowance.turnTimeMs();
        return;
      }
      if (!this.#turnHasTime()) return;
      this.#spendOn(request);
      if (request.isOutdated && request.outcome === "ok") {
        if (this.#repeatFrom(request)) continue;
        return;
      }
      this.#answerBytes -= request.answerBytes;
      if (request.hasReadLate) this.#repeatReadsBehind(request);
      this.oldest = request.next;
      // A request that the garbage collector has promoted would keep all later ones alive.
      request.next = null;
      if (this.oldest === null) {
        this.#tail = null;
        this.#endPipeline();
      }
      this.size--;
      this.argumentBytes -= request.argumentBytes;
      if (--this.#running === 0) this.order.clear();
      this.#isExclusiveRunning = false;
      if (request === this.#chainEnd) this.#chainEnd = null;
      this.#handler.deliver(request);
    }
  }

  #endPipeline(): void {
    this.#copies.size = COPIES.first;
    if (this.#timedOut.isEmpty) return;
    this.#timedOut.clear();
    this.#refused = null;
  }

  /** Marks the reads that `late` has outdated. They run again when they are the oldest, and until then nothing else starts. */
  #repeatReadsBehind(late: Request): void {
    const later = this.#started(late.next);
    if (later.length === 0) return;
    this.order.close();
    this.order.expectRuns();
    for (const read of later) read.isOutdated ||= read.path === "read";
  }

  /** Runs the outdated read `oldest` again, in a run with those behind it. Returns false while one of those lacks its first reply. */
  #repeatFrom(oldest: Request): boolean {
    const started = this.#started();
    if (started.some((each) => (!each.settled || each.isBeingChecked) && !this.#resends.has(each)))
      return false;
    const { shardApi, services } = oldest.client;
    const pipelines =
      started.length > 1 && shardApi.pipelines?.isAvailable === true ? shardApi.pipelines : null;
    const isCurrent = this.order.hasLayout(knownShardMap(shardApi));
    let run: PipelineRun | null = null;
    for (const read of started) {
      if (!read.isOutdated || read.outcome !== "ok" || !read.settled) break;
      read.decode();
      const effort =
        pipelines === null || !isCurrent ? Number.POSITIVE_INFINITY : effortInRun(read, pipelines);
      if (effort <= EFFORT_AT_ONCE_MAX) run ??= pipelines?.open(services.requestTimeoutMs) ?? null;
      const joined = run?.takes(effort) === true ? run : null;
      if (joined === null && read !== oldest) break;
      this.#answerBytes -= read.answerBytes;
      read.mark = NO_MARK;
      if (joined === null) {
        read.repeat();
        break;
      }
      joined.effort += effort;
      startInRun(read, joined, () => read.repeat());
    }
    return true;
  }

  #resendOldest(): boolean {
    const oldest = this.oldest;
    const resend = oldest === null || this.#resends.size === 0 ? undefined : this.#resends.get(oldest);
    if (oldest === null || resend === undefined) return false;
    this.#resends.delete(oldest);
    oldest.attempt(resend);
    return true;
  }

  /** Starts the next request if it may start, and returns whether it did. */
  #startNext(): boolean {
    const request = this.#cursor;
    if (request === null || this.#isExclusiveRunning || (this.#copies.isFull && isSlowCopy(request)))
      return false;
    if (this.#awaitsWave && this.#running > 0) return false;
    if (!this.#hasRoom() || !this.#turnHasTime()) return false;
    const { client, entry } = request;
    const { order } = this;
    const route = routeOf(request);
    const { sequence } = route;
    const followsWrite = route.path === "local-read" && order.delaysLocalReads;
    const path = followsWrite ? "read" : route.path;
    const map = path === "none" ? null : knownShardMap(client.shardApi);
    request.path = path;
    request.shard = typeof sequence === "string" ? ANY_SHARD : sequence;
    const isChecked = path === "read" && (map?.count ?? 1) > 1 && sequence !== NO_SHARD && isCheckable(entry);
    const effort = map === null ? null : this.#effortInRun(request);
    // An exclusive request may change how replies are written.
    const isAdmitted =
      path === "exclusive"
        ? this.#running === 0 && !this.#handler.writesInPart
        : effort !== null || order.admits(map, path, sequence, isChecked);
    this.#awaitsWave = !isAdmitted;
    if (!isAdmitted || this.#handler.holdsBack?.(request) === true) return false;
    const run = effort === null ? null : this.runFor(request.client, map as ShardMap, effort);
    this.#awaitsWave = effort !== null && run === null;
    if (this.#awaitsWave) return false;
    request.followsWrite = followsWrite;
    request.mark = isChecked && run === null ? markFor(client, request.shard) : NO_MARK;
    order.add(map, path, sequence, isChecked);
    if (run === null) this.#start(request);
    else startInRun(request, run, () => this.#start(request));
    return true;
  }

  /** Returns the effort of `request` if it should join a run, and otherwise null. */
  #effortInRun(request: Request): number | null {
    if (!this.order.wantsRun(request.next !== null || this.#handler.hasMoreInput)) return null;
    const { pipelines } = request.client.shardApi;
    if (pipelines?.isAvailable !== true || !this.#timedOut.isEmpty) return null;
    const effort = effortInRun(request, pipelines);
    return effort <= EFFORT_AT_ONCE_MAX ? effort : null;
  }

  /** @see ConnectionOrder.runFor */
  runFor({ shardApi, services }: Client, map: ShardMap, effort: number): PipelineRun | null {
    return this.order.runFor(shardApi.pipelines as PipelineApi, map, services.requestTimeoutMs, effort);
  }

  #start(request: Request): void {
    this.#isExclusiveRunning = request.path === "exclusive";
    if (request.path === "script") {
      request.chainNumber = this.#chainEnd?.chainNumber ?? null;
      this.#chainEnd = request;
    }
    this.#cursor = request.next;
    this.#running++;
    this.#spendOn(request);
    if (isSlowCopy(request)) this.#copies.add(request, 1, this.#allowance.turnTimeMs());
    this.#handler.start(request);
  }

  #turnHasTime(): boolean {
    if (this.#allowance.allows(this.#steps)) return true;
    this.#handler.advanceLater();
    return false;
  }

  #spendOn(request: Request): void {
    const steps = requestSteps(request.args.length);
    this.#steps += steps;
    this.#allowance.spend(steps);
  }

  #hasRoom(): boolean {
    return this.#running === 0 || this.#running < this.#runningMax;
  }

  get #runningMax(): number {
    const { runningRequestsMax, outputHighWaterBytes, outputBytesMax } = this.#limits;
    return Math.min(
      runningRequestsMax,
      outputHighWaterBytes / this.#answerBytesLately,
      outputBytesMax / (2 * this.#answerBytesPeak),
    );
  }
}

/** Calls `start`, and adds what `request` then asks of the shards to `run`. */
function startInRun(request: Request, run: PipelineRun, start: () => void): void {
  const { shardApi } = request.client;
  const recorded = new RecordedSteps(shardApi);
  request.inRun = run;
  // EXEC adds its transaction itself.
  if (request.entry.name !== "exec") request.steps = recorded;
  start();
  if (recorded.steps.length === 0) return;
  const sink: ReplySink = {
    reply: (replies) => (Array.isArray(replies) ? recorded.answer(replies) : request.reply(replies)),
    fail: (error) => request.fail(error),
  };
  run.addSteps(
    recorded.steps,
    shardApi instanceof HeardWrites ? shardApi.sinkOf(recorded.steps, sink) : sink,
  );
}
