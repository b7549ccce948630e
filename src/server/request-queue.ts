/**
 * The requests of one connection in the order they came. Answers may come in any order; they leave in this one.
 *
 * Pipelined requests run side by side, as long as nobody can tell. The request door decides writes of one shard in the
 * order they were asked, and answers a read only after the writes asked before it. What is left is done here: a write
 * waits while an earlier read of the same key is unanswered, lest that read see it; whatever names a key of a write to
 * several shards waits for its answer, for it is decided in several steps; and a request about the whole key space waits for everything before it. So a connection sees of itself what it would see if each request had waited for the one before.
 * A script may use any key, so it waits for all earlier reads, and later requests wait for it. @see scripts/script-chain.ts
 * Others may see writes to different shards in another order, unless the connection asked for more. @see start-rule.ts
 */
import { familyOf } from "../base/key-family.ts";
import { VALUE_BYTES_MAX } from "../base/limits.ts";
import { forEachKey, hasOneKey } from "../commands/command-facts.ts";
import { shardOfCall } from "../commands/shared/scatter-gather.ts";
import { LateReads } from "./late-reads.ts";
import type { Request, RequestOwner } from "./request.ts";
import { ScriptChain } from "./scripts/script-chain.ts";
import type { StartRule } from "./start-rule.ts";
import { queuedForm } from "./transactions/transaction.ts";
import { requestSteps, TurnAllowance } from "./turn-allowance.ts";

/** What the connection does for its queue. */
export interface RequestHandler {
  /** Begins `request`; it may settle before this returns. Never throws. */
  start(request: Request): void;
  /** Writes the answer of `request`. */
  deliver(request: Request): void;
  /** Whether answers must wait: for the socket to drain, or for the rest of a long one. */
  readonly outputFull: boolean;
  /** A long answer is written only in part. */
  readonly writesInPart: boolean;
  /** Calls {@link RequestQueue.beginTurn} in the next turn of the event loop: this one has done its share. */
  advanceLater(): void;
  /** The answers that wait are more than the connection may hold. Closes it. */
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

/** What a new connection is taken to ask for, until it has asked for something. */
const ANSWER_BYTES_PRESUMED = 1024 * 1024;

/**
 * An ordered line of requests. Not bounded by itself: the connection stops reading at its limits.
 *
 * How many run at once depends on how large answers have lately been: so many that, were all of them as large, they would fill the
 * output once. More would be answered no sooner, and make the requests of all others wait. And were all as large as the largest of the last
 * hundred or so, half of the allowance for answers would hold them; there a new connection is presumed to ask for the largest values.
 */
export class RequestQueue implements RequestOwner {
  /** What this connection asks beyond that; null: nothing. */
  rule: StartRule | null = null;
  readonly #handler: RequestHandler;
  readonly #limits: RequestQueueLimits;
  readonly #allowance: TurnAllowance;
  /** The oldest request whose answer is not written. */
  #head: Request | null = null;
  #tail: Request | null = null;
  /** The oldest request that has not started. */
  #cursor: Request | null = null;
  #size = 0;
  /** Started and not yet written. */
  #running = 0;
  /** Writes among these. */
  #writing = 0;
  /** The request that nothing may run beside. */
  #alone: Request | null = null;
  /** Unanswered writes to several shards. */
  #wide = 0;
  /** Unanswered requests of cross-shard execution, and the family of their first keys. */
  #crossShard = 0;
  #family = "";
  readonly #scripts = new ScriptChain(() => this.advance());
  /**
   * By key, the youngest unanswered request that others have to wait for: a read, or a write to several shards. Older reads of the same key are in
   * front of it in the line. null: no write has come while there were any, so nobody had to know. Most clients that read in a pipeline do nothing
   * else, and to note each key costs them a twentieth.
   */
  #holders: Map<string, Request> | null = null;
  #lateReads: LateReads | null = null;
  #advancing = false;
  /** What this connection has taken of the allowance in this turn. */
  #steps = 0;
  /** Bytes of answers that are there and not written. */
  #answerBytes = 0;
  /** The largest recent answer; every smaller one lowers it by 1/128. */
  #answerBytesPeak = VALUE_BYTES_MAX;
  /** Likewise, but every smaller one lowers it by 1/4. */
  #answerBytesLately = ANSWER_BYTES_PRESUMED;

  /** `allowance`: that of all connections. */
  constructor(handler: RequestHandler, limits: RequestQueueLimits, allowance = new TurnAllowance()) {
    this.#handler = handler;
    this.#limits = limits;
    this.#allowance = allowance;
  }

  /** Requests whose answers are not written yet. */
  get size(): number {
    return this.#size;
  }

  /** The oldest request whose answer is not written, if it has started. */
  get oldestRunning(): Request | null {
    return this.#running === 0 ? null : this.#head;
  }

  /** Takes the next request; it starts now or when nothing in front of it forbids. */
  push(request: Request): void {
    this.#size++;
    if (this.#tail === null) this.#head = request;
    else this.#tail.next = request;
    this.#tail = request;
    this.#cursor ??= request;
    this.advance();
  }

  /** Takes a request on one key that the byte path has started. The queue holds no request that has not started. */
  adopt(request: Request): void {
    this.#size++;
    if (this.#tail === null) this.#head = request;
    else this.#tail.next = request;
    this.#tail = request;
    this.#running++;
    if (request.writes) this.#writing++;
  }

  /** Whether a request may start outside the queue, beside `running` others. If so, the turn is charged for it. */
  admitsBeside(running: number, argumentCount: number): boolean {
    if (!this.#hasRoom(running) || !this.#allowance.allows(this.#steps)) return false;
    this.#steps += requestSteps(argumentCount);
    this.#allowance.spend(requestSteps(argumentCount));
    return true;
  }

  /** @see TurnAllowance.turnTimeMs */
  turnTimeMs(): number {
    return this.#allowance.turnTimeMs();
  }

  /** Updates the estimates that limit how many requests run at once. */
  noteAnswerSize(bytes: number): void {
    this.#answerBytesPeak = Math.max(bytes, this.#answerBytesPeak - this.#answerBytesPeak / 128);
    this.#answerBytesLately = Math.max(bytes, this.#answerBytesLately * 0.75);
  }

  settled(request: Request): void {
    const bytes = request.answerBytes;
    this.noteAnswerSize(bytes);
    this.#answerBytes += bytes;
    if (this.#answerBytes > this.#limits.outputBytesMax) this.#handler.overflow();
    if (request === this.#head) this.advance();
    else request.answeredMs = this.turnTimeMs();
  }

  /** A new turn of the event loop has time for as much again, if its allowance was renewed. */
  beginTurn(): void {
    this.#steps = 0;
    this.advance();
  }

  /** Writes what can be written and starts what may start. Called again when the output has drained. */
  advance(): void {
    if (this.#advancing) return;
    this.#advancing = true;
    do this.#deliverSettled();
    while (this.#resumeScript() || this.#startNext());
    this.#advancing = false;
  }

  /** Forgets the requests that have not started. */
  dropWaiting(): void {
    const from = this.#cursor;
    if (from === null) return;
    let last = this.#head === from ? null : this.#head;
    let kept = 0;
    for (let at = last; at !== null && at !== from; at = at.next) {
      last = at;
      kept++;
    }
    if (last === null) this.#head = null;
    else last.next = null;
    this.#tail = last;
    this.#cursor = null;
    this.#size = kept;
  }

  #deliverSettled(): void {
    while (this.#head?.settled && this.#head !== this.#cursor) {
      const request = this.#head;
      if (this.#handler.outputFull) {
        // How long a client takes to read is no matter of the request.
        if (request.answeredMs === 0) request.answeredMs = this.turnTimeMs();
        return;
      }
      if (!this.#turnHasTime()) return;
      this.#spendOn(request);
      this.#answerBytes -= request.answerBytes;
      if (this.#lateReads?.takeIfOutdated(request) === true) {
        request.repeat();
        continue;
      }
      this.#head = request.next;
      // One that the garbage collector has taken for old would keep all that came after it.
      request.next = null;
      if (this.#head === null) this.#tail = null;
      this.#size--;
      this.#running--;
      if (this.#running === 0) this.#lateReads = null;
      else if (request.hasReadLate) {
        this.#lateReads ??= new LateReads();
        this.#lateReads.add(request);
      }
      if (request.writes) this.#writing--;
      if (request === this.#alone) this.#alone = null;
      if (this.#wide > 0 && request.order === "wide") this.#wide--;
      if (this.#crossShard > 0 && request.order === "cross-shard") this.#crossShard--;
      if (request.chain !== null) request.chain.size--;
      this.#release(request, this.#holders);
      this.#handler.deliver(request);
    }
  }

  #resumeScript(): boolean {
    return this.#head?.chain?.resume(this.#head) === true;
  }

  /** Starts the next request if it may start; whether it did. */
  #startNext(): boolean {
    const request = this.#cursor;
    if (request === null || this.#alone !== null || !this.#hasRoom(this.#running) || !this.#turnHasTime())
      return false;
    if (this.#lateReads !== null) return false;
    request.refreshOrder();
    const { rule } = this;
    const isFirst = request === this.#head;
    if (rule !== null && !isFirst && !rule.mayJoin(request, this.#writing > 0)) return false;
    const { order } = request;
    if (order === "alone") {
      // It may change how answers are written.
      if (!isFirst || this.#handler.writesInPart) return false;
      this.#alone = request;
    } else if (order === "cross-shard") {
      const family = firstFamilyOf(request);
      if (!isFirst && (this.#crossShard !== this.#running || family !== this.#family)) return false;
      this.#crossShard++;
      this.#family = family;
    } else if (order === "script") {
      if (this.#crossShard > 0 || this.#mustWait(request) || !this.#mayFollowScripts(request)) return false;
      request.chain = this.#scripts;
      this.#scripts.size++;
    } else if (
      order !== "free" &&
      (this.#crossShard > 0 || this.#scripts.size > 0 || this.#mustWait(request))
    ) {
      return false;
    }
    this.#cursor = request.next;
    this.#running++;
    this.#spendOn(request);
    if (request.writes) this.#writing++;
    this.#handler.start(request);
    // Its order may have changed. @see CommandContext.holdKeys
    if (request.order === "wide") this.#wide++;
    if (rule !== null) rule.starts(request, isFirst);
    if (this.#holders !== null && holdsKeys(request)) hold(request, this.#holders);
    return true;
  }

  #mayFollowScripts(request: Request): boolean {
    const { size, last } = this.#scripts;
    return size === 0 || (last !== null && last.shard === shardOfCall(request));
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

  #hasRoom(running: number): boolean {
    if (running === 0) return true;
    const { runningRequestsMax, outputHighWaterBytes, outputBytesMax } = this.#limits;
    return (
      running < runningRequestsMax &&
      running * this.#answerBytesLately < outputHighWaterBytes &&
      running * this.#answerBytesPeak * 2 < outputBytesMax
    );
  }

  /** Whether `request` writes a key that a request before it still reads, or names one that such a request writes with keys of other shards. */
  #mustWait(request: Request): boolean {
    const { spec, writes } = request;
    if (this.#wide === 0 && (!writes || this.#running === this.#writing)) return false;
    this.#holders ??= this.#findHolders();
    const holders = this.#holders;
    if (holders.size === 0) return false;
    // A script may find further keys.
    if (spec.group === "scripting" && request.scriptRoute !== "declared") return true;
    const isHeld = (key: string): boolean => {
      const holder = holders.get(key);
      return holder !== undefined && (writes || holder.order === "wide");
    };
    if (hasOneKey(spec)) return isHeld(request.sent[1] as string);
    let found = false;
    request.forEachKey((key) => {
      found ||= isHeld(key);
    });
    return found;
  }

  #findHolders(): Map<string, Request> {
    const holders = new Map<string, Request>();
    for (let at = this.#head; at !== null && at !== this.#cursor; at = at.next)
      if (holdsKeys(at)) hold(at, holders);
    return holders;
  }

  /** The answer of `request` is written. */
  #release(request: Request, holders: Map<string, Request> | null): void {
    if (holders === null) return;
    if (this.#running === this.#writing && this.#wide === 0) {
      this.#holders = null;
      return;
    }
    if (!holdsKeys(request)) return;
    forEachKey(request.entry.spec, request.sent, (key) => {
      if (holders.get(key) === request) holders.delete(key);
    });
  }
}

/** Cross-shard execution keeps the order of requests for which this is equal. */
function firstFamilyOf({ entry: { spec }, sent }: Request): string {
  let first: string | null = null;
  forEachKey(spec, sent, (key) => {
    first ??= key;
  });
  return familyOf(first ?? "");
}

/** Whether others that name its keys may have to wait for a started request. A read may be repeated until its reply is written. */
function holdsKeys({ order, writes, form }: Request): boolean {
  return order === "wide" || (order === "keys" && !writes && form !== queuedForm);
}

function hold(request: Request, readers: Map<string, Request>): void {
  const { spec } = request.entry;
  if (hasOneKey(spec)) readers.set(request.sent[1] as string, request);
  else forEachKey(spec, request.sent, (key) => readers.set(key, request));
}
