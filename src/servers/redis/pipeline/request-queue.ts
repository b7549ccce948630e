/**
 * The requests of one connection, in order of arrival. They start in this order, as soon as their footprints allow, and their replies are
 * written in this order. With several shards, they also wait for their wave. @see footprint.ts, wave.ts
 *
 * The byte path starts and orders its requests itself, and adds them while the queue has no others. They get footprints only when a request
 * of the general path follows them.
 */

import { knownShardMap } from "../../../execution/commands/shared/scatter-gather.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { AdaptiveWindow, type WindowRule } from "../../../foundation/scheduler/adaptive-window.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { LOGGED_REPLY_BYTES_MAX, NO_MARK } from "../../../requests/contracts/request-api.ts";
import type { Request, RequestOwner } from "../request.ts";
import { RecordedSteps } from "../transactions/recorded-steps.ts";
import { requestSteps, TurnAllowance } from "../turn-allowance.ts";
import { checkRead, markFor, RepeatWindow, repeatable } from "./checked-reads.ts";
import type { Footprint, Path } from "./footprint.ts";
import { asFailureOfRead } from "./logged-read.ts";
import {
  isBehindNextRead,
  markReadsBeforeWrites,
  ordersAllReads,
  outdatedBy,
  wasOvertaken,
} from "./read-order.ts";
import { commandFootprint, footprintOf } from "./request-footprint.ts";
import { RunningFootprints } from "./running-footprints.ts";
import { runLength } from "./runs.ts";
import type { Run } from "./shared-commits.ts";
import { TimedOutShards } from "./timed-out-shards.ts";
import { isCheckable, type Sequence, sequenceOf, Wave } from "./wave.ts";

/** The footprint of the requests of a run. Their wave admits nothing else. */
const IN_RUN: Footprint = Object.freeze({ path: "unordered", sequence: null, keys: null });

/**
 * The window of one connection for commands that compute a value from other keys, such as BITOP. Their cost depends on data that this node
 * may not hold, and a pipeline of slow ones would delay all other clients of the shard. Each pipeline begins with the first size.
 */
const COPIES: WindowRule = Object.freeze({ min: 1, first: 2, max: 2 ** 16, growthShare: 1, slowMs: 100 });

function copies({ entry: { spec } }: Request): boolean {
  const command = spec.inShard;
  return command?.effort !== undefined && (command.copies === true || command.makes !== undefined);
}

/** A running request whose arguments are still the bytes that were received. */
export interface EncodedRequest extends Request {
  /** Sets its arguments and its footprint. */
  decode(): void;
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
const ANSWER_BYTES_PRESUMED = 1024 * 1024;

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
  /** Whether all of them are {@link EncodedRequest}s that have not been decoded. */
  isEncoded = false;
  /** The running requests, as far as their order across shards is concerned. */
  readonly wave = new Wave();
  /** Whether the last pipeline had a run. The first request of the next one then waits until the rest of its input has been parsed. */
  expectsRun = false;
  readonly #handler: RequestHandler;
  readonly #limits: RequestQueueLimits;
  readonly #allowance: TurnAllowance;
  #tail: Request | null = null;
  /** The oldest request that has not started. */
  #cursor: Request | null = null;
  /** The number of requests that have started and whose replies are not written yet. */
  #running = 0;
  /** The number of running reads that already have their reply. */
  #settledReads = 0;
  readonly #footprints = new RunningFootprints(() => this.#started().map(({ footprint }) => footprint));
  readonly #copies = new AdaptiveWindow(COPIES);
  #isExclusiveRunning = false;
  /** The request at the cursor has had to wait for a conflict. */
  #hasWaited = false;
  /** The request at the cursor waits for the end of the wave. */
  #awaitsWave = false;
  /** Whether the requests that arrived together with the one at the cursor are in the queue. */
  #hasWholeInput = false;
  #hasHadRun = false;
  readonly #repeats = new RepeatWindow();
  readonly #timedOut = new TimedOutShards();
  /** The last request that was refused for that reason. */
  #refused: Request | null = null;
  /** The youngest script on the path `script`; null: there is none. */
  #chainEnd: Request | null = null;
  readonly #resends = new Map<Request, () => void>();
  /** The size of the latest reply to a read. */
  #readBytes = 0;
  #advancing = false;
  /** The steps of this turn's allowance that the connection has used. */
  #steps = 0;
  /** The size of the replies that have arrived and are not written yet. */
  #answerBytes = 0;
  /** The largest recent answer; every smaller one lowers it by 1/128. */
  #answerBytesPeak = VALUE_BYTES_MAX;
  /** A faster estimate of the reply size: every smaller reply lowers it by 1/4. */
  #answerBytesLately = ANSWER_BYTES_PRESUMED;

  /** `allowance` is shared by all connections of the server. */
  constructor(handler: RequestHandler, limits: RequestQueueLimits, allowance = new TurnAllowance()) {
    this.#handler = handler;
    this.#limits = limits;
    this.#allowance = allowance;
  }

  /** The oldest request, if it has started and has a footprint. */
  get oldestRunning(): Request | null {
    return this.#running === 0 || this.isEncoded ? null : this.oldest;
  }

  /** Whether the latest replies were small enough for a read in the log. */
  get hasShortReplies(): boolean {
    return this.#answerBytesLately <= LOGGED_REPLY_BYTES_MAX;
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
    this.decode();
    this.#append(request);
    this.#cursor ??= request;
    this.advance();
  }

  /** Takes a request that the byte path has started. The queue must be empty or {@link isEncoded}. */
  pushEncoded(request: EncodedRequest): void {
    this.#append(request);
    this.#running++;
    this.isEncoded = true;
  }

  /** Gives the requests of the byte path their footprints. That path then adds no more until the queue is empty. */
  decode(): void {
    if (!this.isEncoded) return;
    this.isEncoded = false;
    for (const request of this.#started() as readonly EncodedRequest[]) {
      request.decode();
      this.#footprints.add(request.footprint);
    }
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
    if (request.footprint === IN_RUN && !request.writes) this.#readBytes = bytes;
    if (request.footprint.path === "read") {
      this.#readBytes = bytes;
      if (this.#settledReads > 0 && request.footprint.keys?.length !== 1)
        request.hasReadLate ||= wasOvertaken(request, this.#started(request.next));
    }
    if (this.wave.isSpread) this.#check(request);
    else if (request.next?.settled === true && !request.writes) this.#compareWithNext(request);
    if (request.outcome === "failed") this.#noteFailure(request);
    if (!request.writes) this.#settledReads++;
    if (request !== this.oldest || this.#handler.outputFull) this.#handler.holdReply?.(request);
    if (request === this.oldest) this.advance();
    else request.answeredMs = this.#allowance.turnTimeMs();
  }

  /** Checks a read of a spread wave, unless no request was sent behind it before its reply. */
  #check(read: Request): void {
    if (read.mark === NO_MARK || read.isOutdated || read.next === null || read.next === this.#cursor) return;
    if (this.wave.hasLayout(knownShardMap(read.client.shardApi))) checkRead(read, this.#advanceNow);
    else read.hasReadLate = true;
  }

  #compareWithNext(read: Request): void {
    if (!ordersAllReads(read.client)) return;
    this.decode();
    read.hasReadLate ||= read.footprint.path === "read" && isBehindNextRead(read);
  }

  readonly #advanceNow = (): void => this.advance();

  #noteFailure(request: Request): void {
    if (request !== this.#refused && (knownShardMap(request.client.shardApi)?.count ?? 1) > 1)
      this.#timedOut.noteFailure(request, request.client.services.clock.nowMs());
  }

  /** Returns the error for a request that is about to start, if it would only time out like an earlier one. */
  refusalOf(request: Request): CremaError | null {
    if (this.#timedOut.isEmpty || request.client.order !== "redis") return null;
    const { path } = request.footprint;
    const refusal = path === "none" || path === "exclusive" ? null : this.#timedOut.refusalOf(request);
    if (refusal !== null) this.#refused = request;
    return refusal;
  }

  reroute(request: Request, path: Path): void {
    this.wave.close();
    this.#footprints.delete(request.footprint);
    request.footprint = { ...request.footprint, path };
    this.#footprints.add(request.footprint);
  }

  resendInTurn(request: Request, resend: () => void): void {
    this.#resends.set(request, resend);
    this.advance();
  }

  /** Resets this connection's use of the allowance for a new turn of the event loop, and continues with its requests. */
  beginTurn(): void {
    this.#steps = 0;
    this.#hasWholeInput = this.oldest !== null;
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
    const from = this.#cursor;
    if (from === null) return;
    for (let at: Request | null = from; at !== null; at = at.next) this.argumentBytes -= at.argumentBytes;
    let last = this.oldest === from ? null : this.oldest;
    let kept = 0;
    for (let at = last; at !== null && at !== from; at = at.next) {
      last = at;
      kept++;
    }
    if (last === null) this.oldest = null;
    else last.next = null;
    this.#tail = last;
    this.#cursor = null;
    this.#hasWaited = false;
    this.#awaitsWave = false;
    this.size = kept;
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
        this.#repeatFrom(request);
        continue;
      }
      this.#forgetReply(request);
      if (!request.writes) this.#repeats.count(request);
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
      if (--this.#running === 0) this.wave.clear();
      this.#isExclusiveRunning = false;
      if (request === this.#chainEnd) this.#chainEnd = null;
      if (!this.isEncoded) this.#footprints.delete(request.footprint);
      this.#handler.deliver(request);
    }
  }

  #forgetReply(request: Request): void {
    this.#answerBytes -= request.answerBytes;
    if (!request.writes) this.#settledReads--;
  }

  #endPipeline(): void {
    this.#copies.size = COPIES.first;
    this.expectsRun = this.#hasHadRun;
    this.#hasHadRun = false;
    this.#hasWholeInput = false;
    if (this.#timedOut.isEmpty) return;
    this.#timedOut.clear();
    this.#refused = null;
  }

  /** Marks the reads that `late` has outdated. They run again when they are the oldest, and until then nothing else may start on their keys. */
  #repeatReadsBehind(late: Request): void {
    const later = this.#started(late.next);
    if (!ordersAllReads(late.client)) {
      for (const read of outdatedBy(late, later)) {
        read.isOutdated = true;
        this.reroute(read, "unordered");
      }
    } else if (later.length > 0) {
      this.decode();
      this.wave.close();
      for (const read of later) read.isOutdated ||= read.footprint.path === "read";
    }
  }

  /** Runs the outdated read `oldest` again. Those behind it follow at once if their order can be checked. */
  #repeatFrom(oldest: Request): void {
    const { isSpread } = this.wave;
    const countMax = ordersAllReads(oldest.client) ? this.#repeats.size : 1;
    for (const read of repeatable(oldest, countMax)) {
      this.#forgetReply(read);
      if (read.mark !== NO_MARK) read.mark = markFor(read.client, read.shard);
      // A read that has lost its mark cannot be checked, so it counts as late.
      const isUnchecked = isSpread && read.mark === NO_MARK && read.shard !== ANY_SHARD;
      read.repeat();
      read.hasReadLate ||= isUnchecked;
    }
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
    if (request === null || this.#isExclusiveRunning || (this.#copies.isFull && copies(request)))
      return false;
    if (this.#awaitsWave && this.#running > 0) return false;
    if (!this.#hasRoom() || !this.#turnHasTime()) return false;
    const { client } = request;
    const map = client.order === "redis" ? knownShardMap(client.shardApi) : null;
    if (map !== null && map.count > 1 && this.#running === 0) {
      if (this.expectsRun && !this.#hasWholeInput) {
        this.#handler.advanceLater();
        return false;
      }
      const hasStarted = this.#startRun(request, map);
      if (hasStarted !== null) return hasStarted;
    }
    if (this.#mustWait(request)) return false;
    const sequence = map === null || request.followsWrite ? null : sequenceOf(client, map, request.footprint);
    const isCheckedRead = map !== null && sequence !== null && this.#mark(request, map, sequence);
    this.#awaitsWave = map !== null && sequence !== null && !this.wave.admits(map, sequence, isCheckedRead);
    if (this.#awaitsWave || this.#handler.holdsBack?.(request) === true) return false;
    if (map !== null && sequence !== null) this.wave.add(map, sequence, isCheckedRead);
    this.#start(request);
    return true;
  }

  /** Gives `request` its shard and, if it is a read, its mark. Returns whether it may run beside reads of other shards. */
  #mark(request: Request, map: ShardMap, sequence: Sequence): boolean {
    const { client, footprint, entry } = request;
    request.shard = typeof sequence === "string" ? ANY_SHARD : (sequence as ShardId);
    const isRead = map.count > 1 && footprint.path === "read" && isCheckable(entry);
    request.mark = isRead ? markFor(client, request.shard) : NO_MARK;
    return isRead && (request.mark !== NO_MARK || sequence === ANY_SHARD);
  }

  /** Starts the requests from `first` on as a run, and returns whether any has started. Returns null if they form none. */
  #startRun(first: Request, map: ShardMap): boolean | null {
    const { client } = first;
    if (client.shardApi.readChecks === undefined || !this.#timedOut.isEmpty) return null;
    const length = runLength(first, map, this.#runningMax, this.#readBytes <= LOGGED_REPLY_BYTES_MAX);
    if (length === 0) return null;
    const steps = new RecordedSteps(client.shardApi);
    const requests: Request[] = [];
    const spanningRequests: Run["spanningRequests"][number][] = [];
    for (let at = this.#cursor; at !== null && requests.length < length; at = this.#cursor) {
      at.footprint = IN_RUN;
      if (this.#handler.holdsBack?.(at) === true) break;
      at.steps = steps;
      requests.push(at);
      const before = steps.steps.length;
      this.#start(at);
      if (steps.steps.length > before + 1) spanningRequests.push(steps.steps.slice(before));
    }
    if (requests.length === 0) return false;
    this.#hasHadRun = true;
    this.#hasWaited = false;
    this.wave.add(map, ANY_SHARD, false);
    this.#commit(requests, { steps, map, spanningRequests });
    return true;
  }

  #commit(requests: readonly Request[], run: Pick<Run, "steps" | "map" | "spanningRequests">): void {
    if (run.steps.steps.length === 0) return;
    const bytes = requests.reduce((sum, { argumentBytes }) => sum + argumentBytes, 0);
    requests[0]?.client.services.sharedCommits.add({
      ...run,
      bytes,
      runSingly: () => this.#runSingly(requests),
      fail(error) {
        for (const request of requests) request.fail(request.writes ? error : asFailureOfRead(error));
      },
    });
  }

  /** Runs the requests of a run that was not committed, each when all before it are answered. */
  #runSingly(requests: readonly Request[]): void {
    for (const request of requests) {
      if (request.settled) continue;
      const { client, entry, sent, writes } = request;
      request.steps = null;
      this.#resends.set(request, () => {
        const sequence = sequenceOf(
          client,
          client.shardApi.shardMap,
          commandFootprint(client, entry, sent, writes),
        );
        request.shard = typeof sequence === "number" ? sequence : ANY_SHARD;
        const refusal = this.refusalOf(request);
        if (refusal === null) request.run();
        else request.fail(refusal);
      });
    }
    this.advance();
  }

  #start(request: Request): void {
    const { footprint } = request;
    this.#isExclusiveRunning = footprint.path === "exclusive";
    if (footprint.path === "script") {
      request.chainNumber = this.#chainEnd?.chainNumber ?? null;
      this.#chainEnd = request;
    }
    this.#cursor = request.next;
    this.#running++;
    this.#footprints.add(footprint);
    this.#spendOn(request);
    if (copies(request)) this.#copies.add(request, 1, this.#allowance.turnTimeMs());
    this.#handler.start(request);
  }

  #mustWait(request: Request): boolean {
    const hasWaited = this.#hasWaited;
    if (hasWaited && this.#isBlocked(request, request.footprint)) return true;
    // The footprint is computed again after a wait, because the shards may have changed.
    request.footprint = footprintOf(request);
    this.#hasWaited = this.#isBlocked(request, request.footprint) && !this.#followWrite(request);
    if (hasWaited && this.#readBytes <= LOGGED_REPLY_BYTES_MAX) markReadsBeforeWrites(request.next);
    return this.#hasWaited;
  }

  /** Makes a blocked local read linearizable if it can then start at once, and returns whether it did. */
  #followWrite(request: Request): boolean {
    if (request.footprint.path !== "local-read") return false;
    const footprint: Footprint = { ...request.footprint, path: "read" };
    if (this.#isBlocked(request, footprint)) return false;
    request.footprint = footprint;
    request.followsWrite = true;
    return true;
  }

  #isBlocked({ client }: Request, footprint: Footprint): boolean {
    const { path } = footprint;
    // A read outside the log could show how another client has reacted to a later write.
    if (path !== "none" && path !== "read" && ordersAllReads(client) && this.#footprints.has("read"))
      return true;
    // An exclusive request may change how replies are written.
    return (
      this.#footprints.conflictsWith(footprint) ||
      (footprint.path === "exclusive" && this.#handler.writesInPart)
    );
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
