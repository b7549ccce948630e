/**
 * One consumer of a group that shares the entries of a stream as jobs. A job belongs to its consumer until that one acknowledges it, hands it
 * back or falls silent. @see docs/decisions/0085-job-queues.md
 */
import { inspect } from "node:util";
import { type AbortSignalLike, addAbortListener } from "../../../foundation/base/abort-signal.ts";
import { requireVersion, SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { JOB_FLAGS, JOBS_AT_ONCE_MAX } from "../../../storage/shard/jobs/group-work.ts";
import { DUE_MS_MAX, isReservedConsumer } from "../../../storage/shard/jobs/job-consumers.ts";
import { binaryOf } from "../cache-values.ts";
import { isOutage } from "../computed/computed-call.ts";
import { type OnError, Outages, reporterOf } from "../outages.ts";
import { type CollectionOperation, type LockGuard, QueryGuard } from "../transaction-operations.ts";
import { type Collection, listOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";
import { GroupWorker, type Job, type WorkerTerms } from "./group-worker.ts";
import type { EntryCodec, StreamEntry } from "./stream-entry.ts";

/** Options of {@link Stream.group}. */
export interface GroupOptions {
  /** The id after which a new group starts: `0` for the first entry, `$` for the next one added. Default `0`. */
  readonly from?: string | undefined;
  /**
   * Takes over jobs that have been left unacknowledged for this many milliseconds, or `Infinity`. The time counts from when their consumer has
   * died, was cut off, or has asked for its next job. Default 30,000.
   */
  readonly takeOverMs?: number | undefined;
  /** Takes up to this many jobs with one request, 1 to 1,000. No other consumer gets them while they wait. Default 1. */
  readonly prefetch?: number | undefined;
  /** Gives a job up after this many deliveries. It then moves to `deadLetters`, or stays pending. Default: no limit. */
  readonly deliveriesMax?: number | undefined;
  /** The key of the stream that receives the jobs that were given up or cannot be decoded, with the additional field `error`. */
  readonly deadLetters?: string | undefined;
  /** Makes an acknowledgement also remove the entry from the stream, unless another group has yet to acknowledge it. Default false. */
  readonly removeAcknowledged?: boolean | undefined;
  /**
   * Receives the errors after which the work continues: the first of each outage, CREMA_WRONG_TYPE for an entry that cannot be decoded, and
   * CREMA_JOB_FAILED for a handler that throws or a job that is given up. Default: a process warning.
   */
  readonly onError?: ((error: CremaError, entry?: Omit<GroupEntry<object>, "fields">) => void) | undefined;
  /** Ends the iteration or `run` without an error. Jobs that the program has not seen are handed back. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of {@link StreamGroup.run}. */
export interface RunOptions {
  /** The number of jobs that run at once, 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /** Stops taking jobs, as the `signal` of the group does. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of {@link GroupEntry.retry}. */
export interface RetryOptions {
  /** Default: 1 s after the first delivery, doubling up to 5 minutes. */
  readonly delayMs?: number | undefined;
}

/** The jobs of a group that have not been acknowledged. */
export interface GroupCounts {
  /** Jobs that a consumer can take now. */
  readonly waiting: number;
  /** Jobs that belong to a consumer, including one that has died within `takeOverMs`. */
  readonly running: number;
  /** Jobs that wait for the time of their retry. */
  readonly delayed: number;
  /** Jobs that were given up and stay pending. Those in `deadLetters` do not count. */
  readonly dead: number;
}

/** A job: an entry that was delivered to this consumer. */
export interface GroupEntry<Fields extends object> extends StreamEntry<Fields> {
  /** How often the group has given the job to a program, including this time. */
  readonly deliveries: number;
  /** A guard for {@link CremaCache.transaction}, which returns null if the job has been acknowledged, handed on or taken over. */
  readonly ifHeld: LockGuard;
  /** Creates operations for {@link CremaCache.transaction}. */
  readonly operations: { acknowledge(): CollectionOperation<boolean> };
  /**
   * Marks the job as processed, so that it is not delivered again. Returns false if it was already acknowledged. It waits through an outage,
   * unless `signal` aborts.
   */
  acknowledge(): Promise<boolean>;
  /** Delivers the job again after a delay, or gives it up after `deliveriesMax`. In `run` this takes effect when the handler has ended. */
  retry(options?: RetryOptions): Promise<void>;
}

type Delivery = Omit<GroupEntry<object>, "fields">;

/** One loop or `run`. */
interface Shift {
  readonly worker: GroupWorker;
  readonly signal: AbortSignalLike | undefined;
}

const OPTIONS: Readonly<Record<keyof GroupOptions, true>> = Object.freeze({
  from: true,
  takeOverMs: true,
  prefetch: true,
  deliveriesMax: true,
  deadLetters: true,
  removeAcknowledged: true,
  onError: true,
  signal: true,
});
const TAKE_OVER_MS = 30_000;
const RETRY_MS = Object.freeze({ first: 1_000, max: 300_000 });
const ERROR_LENGTH_MAX = 4_096;

/** One consumer of a consumer group, returned by {@link Stream.group}. */
export class StreamGroup<Fields extends object> {
  readonly #at: Collection<unknown>;
  readonly #codec: EntryCodec<Fields>;
  readonly #terms: Omit<WorkerTerms, "slots">;
  readonly #deadLetters: string | undefined;
  readonly #report: OnError<Delivery>;

  /** @internal */
  constructor(
    at: Collection<unknown>,
    codec: EntryCodec<Fields>,
    name: string,
    consumer: string,
    given: GroupOptions = {},
  ) {
    const options = checkOptions(given, OPTIONS);
    const {
      takeOverMs = TAKE_OVER_MS,
      prefetch = 1,
      deliveriesMax = Number.POSITIVE_INFINITY,
      deadLetters,
    } = options;
    if (!(takeOverMs > 0)) throw new RangeError(`takeOverMs must be > 0, got ${takeOverMs}`);
    const hasLimit = deliveriesMax !== Number.POSITIVE_INFINITY;
    if (hasLimit) checkCount("deliveriesMax", deliveriesMax, Number.MAX_SAFE_INTEGER);
    if (
      deadLetters !== undefined &&
      (typeof deadLetters !== "string" || deadLetters === "" || deadLetters === at.key)
    )
      throw new TypeError("deadLetters must be the key of another stream");
    if (isReservedConsumer(binaryOf(consumer)))
      throw new RangeError(`the consumer name '${consumer}' is reserved`);
    this.#at = at;
    this.#codec = codec;
    this.#deadLetters = deadLetters;
    this.#report = reporterOf(options.onError);
    this.#terms = {
      key: binaryOf(at.key),
      group: binaryOf(name),
      consumer: binaryOf(consumer),
      from: binaryOf(options.from || "0"),
      removes: options.removeAcknowledged === true,
      prefetch: checkCount("prefetch", prefetch, JOBS_AT_ONCE_MAX),
      takeOverMs: takeOverMs > DUE_MS_MAX ? 0 : Math.ceil(takeOverMs),
      deliveriesMax: hasLimit ? deliveriesMax : 0,
      revivesBelow: hasLimit && deadLetters === undefined ? deliveriesMax : Number.MAX_SAFE_INTEGER,
      newFeature: hasLimit ? "deliveriesMax" : deadLetters === undefined ? null : "deadLetters",
      signal: options.signal,
      report: (error) => this.#report(error),
    };
  }

  /**
   * Yields the jobs that this consumer has left unacknowledged, then new ones and retries, until `signal` aborts. No other consumer takes a job
   * over before the next one is asked for. Entries that were deleted or trimmed before they are read are acknowledged and skipped.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<GroupEntry<Fields>, void> {
    const worker = new GroupWorker(this.#at.source, { ...this.#terms, slots: 1 });
    const shift = { worker, signal: this.#terms.signal };
    try {
      for (let next = await this.#next(shift); next !== null; next = await this.#next(shift)) {
        const { job, fields } = next;
        try {
          yield { ...this.#deliveryOf(shift, job), fields };
        } finally {
          worker.release(job);
        }
      }
    } finally {
      await worker.stop();
    }
  }

  /**
   * Calls `handler` for each job until a signal aborts, and resolves when the running jobs have ended. A handler that returns acknowledges its
   * job. One that throws has it retried with a growing delay.
   */
  async run(handler: (job: GroupEntry<Fields>) => unknown, options: RunOptions = {}): Promise<void> {
    if (typeof handler !== "function") throw new TypeError("handler must be a function");
    const { concurrency = 1, signal: own } = checkOptions(options, { concurrency: true, signal: true });
    const slots = checkCount("concurrency", concurrency, JOBS_AT_ONCE_MAX);
    const controller = new AbortController();
    const { signal } = controller;
    const signals = [own, this.#terms.signal];
    if (signals.some((each) => each?.aborted)) return;
    const worker = new GroupWorker(this.#at.source, { ...this.#terms, slots, signal, newFeature: "run" });
    const listeners = signals.map((each) => addAbortListener(each, () => controller.abort()));
    const shift = { worker, signal };
    const errors: unknown[] = [];
    const fail = (error: unknown): void => {
      errors.push(error);
      controller.abort();
    };
    const work = async (): Promise<void> => {
      for (let next = await this.#next(shift); next !== null; next = await this.#next(shift))
        await this.#handle(shift, next.job, next.fields, handler, fail);
    };
    await Promise.all(Array.from({ length: slots }, () => work().catch(fail)));
    for (const forget of listeners) forget();
    await worker.stop();
    if (errors.length > 0) throw errors[0];
  }

  /** Counts the jobs of the whole group. */
  async counts(given: CallOptions = {}): Promise<GroupCounts> {
    const options = checkOptions(given, CALL_OPTIONS);
    const { cache } = this.#at.source();
    if (cache.connecting !== null)
      return cache.connecting.run(options, (timeoutMs) => this.counts({ ...options, timeoutMs }));
    const { key, group, from } = this.#terms;
    const shard = cache.shardOf(key);
    requireVersion(cache.version, SINCE.jobQueues, "counts");
    const { timeoutMs = cache.requestTimeoutMs, signal } = options;
    const query = { type: "group-counts", key, group, from } as const;
    const reply = await promisedReply(
      (sink) => cache.requests.read(shard, query, "linearizable", timeoutMs, sink),
      signal,
    );
    const [waiting = 0, running = 0, delayed = 0, dead = 0] = listOf(reply).map(Number);
    return { waiting, running, delayed, dead };
  }

  /** Returns the next job that the program can run, and disposes of the others. */
  async #next(shift: Shift): Promise<{ readonly job: Job; readonly fields: Fields } | null> {
    const { worker, signal } = shift;
    for (let job = await worker.next(); job !== null; job = await worker.next()) {
      if (signal?.aborted) {
        worker.handBack(job);
        continue;
      }
      if ((job.flags & JOB_FLAGS.exhausted) !== 0) {
        await this.#giveUp(shift, job, `not acknowledged after ${job.deliveries} deliveries`).catch(
          unlessOutage,
        );
        continue;
      }
      try {
        return { job, fields: this.#codec.decode([job.id, job.stored]).fields };
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        await this.#setAside(shift, job, error).catch(unlessOutage);
      }
    }
    return null;
  }

  /** Without `deadLetters` a job that cannot be decoded is retried, because another release of the program may be able to. */
  async #setAside(shift: Shift, job: Job, error: CremaError): Promise<void> {
    try {
      this.#report(error, this.#deliveryOf(shift, job));
      if (this.#deadLetters !== undefined || this.#isLast(job)) await this.#giveUp(shift, job, error.message);
      else if (this.#at.source().cache.version.allows(SINCE.jobQueues))
        shift.worker.postpone(job, Math.max(this.#terms.takeOverMs, backoffMs(job)));
    } finally {
      shift.worker.release(job);
    }
  }

  /** Does not wait for the acknowledgement or the retry, so that the request for the next job goes with it. */
  async #handle(
    shift: Shift,
    job: Job,
    fields: Fields,
    handler: (job: GroupEntry<Fields>) => unknown,
    fail: (error: unknown) => void,
  ): Promise<void> {
    const outcome: { delayMs?: number | undefined; reason?: string } = {};
    const retry = async (options: RetryOptions = {}): Promise<void> => {
      outcome.delayMs = delayOf(options);
      outcome.reason = "the handler asked for a retry";
    };
    const entry = { ...this.#deliveryOf(shift, job), fields, retry };
    let failure: CremaError | null = null;
    try {
      await handler(entry);
    } catch (cause) {
      outcome.reason = cause instanceof Error ? cause.message : inspect(cause);
      failure = new CremaError("CREMA_JOB_FAILED", `job ${job.id} has failed: ${outcome.reason}`, { cause });
    }
    const { delayMs, reason } = outcome;
    const ended = (
      reason === undefined ? shift.worker.settle(job, "complete") : this.#retry(shift, job, delayMs, reason)
    )
      .catch(unlessOutage)
      .catch(fail);
    if (failure !== null) this.#report(failure, entry);
    if (reason !== undefined && this.#isLast(job)) await ended;
  }

  #deliveryOf(shift: Shift, job: Job): Delivery {
    const { key, group, consumer, removes } = this.#terms;
    const { id, deliveries } = job;
    const acknowledge = (): CollectionOperation<boolean> => ({
      type: "collection",
      key: this.#at.key,
      commands: [removes ? ["xackdel", key, group, "ACKED", "IDS", "1", id] : ["xack", key, group, id]],
      decode: ([reply]: readonly Reply[]) => Number(removes ? listOf(reply)[0] : reply) > 0,
    });
    return {
      id,
      deliveries,
      ifHeld: new QueryGuard(this.#at.key, { type: "job-held", key, group, consumer, id, deliveries }),
      operations: { acknowledge },
      acknowledge: () => shift.worker.settle(job, "acknowledge"),
      retry: async (options = {}) => {
        requireVersion(this.#at.source().cache.version, SINCE.jobQueues, "retry");
        await this.#retry(shift, job, delayOf(options), "the handler asked for a retry");
      },
    };
  }

  #isLast({ deliveries }: Job): boolean {
    return this.#terms.deliveriesMax > 0 && deliveries >= this.#terms.deliveriesMax;
  }

  async #retry(shift: Shift, job: Job, delayMs: number | undefined, reason: string): Promise<void> {
    if (this.#isLast(job)) return await this.#giveUp(shift, job, reason);
    await shift.worker.settle(job, "retry", delayMs ?? backoffMs(job));
  }

  /** Moves the job to `deadLetters`. It is parked if there is no such stream, or that one refuses it. */
  async #giveUp(shift: Shift, job: Job, reason: string): Promise<void> {
    const delivery = this.#deliveryOf(shift, job);
    try {
      const isMoved = await this.#moveToDeadLetters(shift, job, delivery, reason);
      if (isMoved ?? (await shift.worker.settle(job, "park"))) {
        const place = isMoved ? `has moved to '${this.#deadLetters}'` : "stays pending";
        this.#report(
          new CremaError("CREMA_JOB_FAILED", `job ${job.id} was given up, and ${place}: ${reason}`),
          delivery,
        );
      }
    } finally {
      shift.worker.release(job);
    }
  }

  /** Returns false if the job is no longer held, and null if it cannot move. */
  async #moveToDeadLetters(
    { signal }: Shift,
    { stored }: Job,
    delivery: Delivery,
    reason: string,
  ): Promise<boolean | null> {
    const key = this.#deadLetters;
    if (key === undefined) return null;
    const names = new Set(stored.filter((_, at) => at % 2 === 0));
    let field = "error";
    while (names.has(field)) field = `_${field}`;
    const text = this.#codec.encodeText(reason.slice(0, ERROR_LENGTH_MAX).toWellFormed());
    const add = {
      type: "collection",
      key,
      commands: [["xadd", binaryOf(key), "*", ...stored, field, text]],
      decode: () => null,
    } as const;
    const operations = [delivery.ifHeld, delivery.operations.acknowledge(), add];
    try {
      const results = await new Outages(this.#at.source, signal, this.#terms.report).outlast(
        () => this.#at.source().cache.transaction(operations),
        (failure) => {
          throw failure;
        },
      );
      return results !== null;
    } catch (error) {
      if (!(error instanceof CremaError) || isOutage(error)) throw error;
      this.#report(error, delivery);
      return null;
    }
  }
}

limitArguments<StreamGroup<object>>(StreamGroup.prototype, { sync: {}, async: { run: 2, counts: 1 } });

/** An outage gets here only after an abort. Its job is taken over later. */
function unlessOutage(error: unknown): void {
  if (!isOutage(error)) throw error;
}

function backoffMs({ deliveries }: Job): number {
  return Math.min(RETRY_MS.max, RETRY_MS.first * 2 ** (deliveries - 1));
}

function checkCount(name: string, count: number, max: number): number {
  if (!Number.isInteger(count) || count < 1 || count > max)
    throw new RangeError(`${name} must be an integer from 1 to ${max}, got ${count}`);
  return count;
}

function delayOf(options: RetryOptions): number | undefined {
  const { delayMs } = checkOptions(options, { delayMs: true });
  if (delayMs === undefined) return undefined;
  if (!(delayMs >= 0 && delayMs <= DUE_MS_MAX))
    throw new RangeError(`delayMs must be a finite number >= 0, got ${delayMs}`);
  return Math.ceil(delayMs);
}
