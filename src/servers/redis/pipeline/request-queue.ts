/**
 * The requests of one connection, in order of arrival. They start in this order, as soon as their footprints allow, and their replies are
 * written in this order. @see footprint.ts
 *
 * The byte path starts and orders its requests itself, and adds them while the queue has no others. They get footprints only when a request
 * of the general path follows them.
 */
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { LOGGED_REPLY_BYTES_MAX } from "../../../requests/contracts/request-api.ts";
import type { Request, RequestOwner } from "../request.ts";
import { requestSteps, TurnAllowance } from "../turn-allowance.ts";
import type { Footprint, Path } from "./footprint.ts";
import { markReadsBeforeWrites, outdatedBy, wasOvertaken } from "./read-order.ts";
import { footprintOf } from "./request-footprint.ts";
import { RunningFootprints } from "./running-footprints.ts";

const COPY_WINDOW_INITIAL_SIZE = 2;
/** A reply that takes longer than this halves the window. */
const COPY_LATENCY_MS_MAX = 100;

/**
 * Limits how many commands that compute a value from other keys, such as BITOP or ZUNIONSTORE, one connection has in flight. Their cost depends
 * on data that the receiving node may not hold, and a shard applies its log in order: a pipeline of slow ones would delay all other clients of
 * the shard until its end. The window therefore opens while replies are fast, as in TCP's slow start.
 */
class CopyWindow {
  /** When each command in flight was started. */
  readonly #startedMs = new Map<Request, number>();
  readonly #nowMs: () => number;
  #size = COPY_WINDOW_INITIAL_SIZE;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  admits(request: Request): boolean {
    return this.#startedMs.size < this.#size || !copies(request);
  }

  started(request: Request): void {
    if (copies(request)) this.#startedMs.set(request, this.#nowMs());
  }

  settled(request: Request): void {
    const startedMs = this.#startedMs.size === 0 ? undefined : this.#startedMs.get(request);
    if (startedMs === undefined) return;
    this.#startedMs.delete(request);
    const isFast = this.#nowMs() - startedMs <= COPY_LATENCY_MS_MAX;
    this.#size = isFast ? this.#size + 1 : Math.max(1, this.#size >> 1);
  }

  /** Starts over at the end of a pipeline, because the next one may concern larger values. */
  reset(): void {
    this.#size = COPY_WINDOW_INITIAL_SIZE;
  }
}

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
  readonly #copies = new CopyWindow(() => this.#allowance.turnTimeMs());
  #isExclusiveRunning = false;
  /** The request at the cursor has had to wait for a conflict. */
  #hasWaited = false;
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
    this.#copies.settled(request);
    this.#handler.onSettled?.(request);
    const bytes = request.answerBytes;
    this.#answerBytesPeak = Math.max(bytes, this.#answerBytesPeak - this.#answerBytesPeak / 128);
    this.#answerBytesLately = Math.max(bytes, this.#answerBytesLately * 0.75);
    this.#answerBytes += bytes;
    if (this.#answerBytes > this.#limits.outputBytesMax) this.#handler.overflow();
    if (request.footprint.path === "read") {
      this.#readBytes = bytes;
      if (this.#settledReads > 0 && request.footprint.keys?.length !== 1)
        request.hasReadLate ||= wasOvertaken(request, this.#started(request.next));
    }
    if (!request.writes) this.#settledReads++;
    if (request !== this.oldest || this.#handler.outputFull) this.#handler.holdReply?.(request);
    if (request === this.oldest) this.advance();
    else request.answeredMs = this.#allowance.turnTimeMs();
  }

  reroute(request: Request, path: Path): void {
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
    while (this.oldest?.settled && this.oldest !== this.#cursor) {
      const request = this.oldest;
      if (this.#handler.outputFull) {
        // The time that a client takes to read does not count as latency.
        if (request.answeredMs === 0) request.answeredMs = this.#allowance.turnTimeMs();
        return;
      }
      if (!this.#turnHasTime()) return;
      this.#spendOn(request);
      this.#answerBytes -= request.answerBytes;
      if (!request.writes) this.#settledReads--;
      if (request.isOutdated && request.outcome === "ok") {
        request.repeat();
        continue;
      }
      if (request.hasReadLate) this.#repeatReadsBehind(request);
      this.oldest = request.next;
      // A request that the garbage collector has promoted would keep all later ones alive.
      request.next = null;
      if (this.oldest === null) {
        this.#tail = null;
        this.#copies.reset();
      }
      this.size--;
      this.argumentBytes -= request.argumentBytes;
      this.#running--;
      this.#isExclusiveRunning = false;
      if (request === this.#chainEnd) this.#chainEnd = null;
      if (!this.isEncoded) this.#footprints.delete(request.footprint);
      this.#handler.deliver(request);
    }
  }

  /** Marks the reads that `late` has outdated. Each runs again when it is the oldest request, and until then nothing else may start on its keys. */
  #repeatReadsBehind(late: Request): void {
    for (const read of outdatedBy(late, this.#started(late.next))) {
      read.isOutdated = true;
      this.reroute(read, "unordered");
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
    if (request === null || this.#isExclusiveRunning || !this.#copies.admits(request)) return false;
    if (!this.#hasRoom() || !this.#turnHasTime() || this.#mustWait(request)) return false;
    if (this.#handler.holdsBack?.(request) === true) return false;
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
    this.#copies.started(request);
    this.#handler.start(request);
    return true;
  }

  #mustWait(request: Request): boolean {
    const hasWaited = this.#hasWaited;
    if (hasWaited && this.#isBlocked(request.footprint)) return true;
    // The footprint is computed again after a wait, because the shards may have changed.
    request.footprint = footprintOf(request);
    this.#hasWaited = this.#isBlocked(request.footprint) && !this.#followWrite(request);
    if (hasWaited && this.#readBytes <= LOGGED_REPLY_BYTES_MAX) markReadsBeforeWrites(request.next);
    return this.#hasWaited;
  }

  /** Makes a blocked local read linearizable if it can then start at once, and returns whether it did. */
  #followWrite(request: Request): boolean {
    if (request.footprint.path !== "local-read") return false;
    const footprint: Footprint = { ...request.footprint, path: "read" };
    if (this.#isBlocked(footprint)) return false;
    request.footprint = footprint;
    request.followsWrite = true;
    return true;
  }

  #isBlocked(footprint: Footprint): boolean {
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
    const running = this.#running;
    if (running === 0) return true;
    const { runningRequestsMax, outputHighWaterBytes, outputBytesMax } = this.#limits;
    return (
      running < runningRequestsMax &&
      running * this.#answerBytesLately < outputHighWaterBytes &&
      running * this.#answerBytesPeak * 2 < outputBytesMax
    );
  }
}
