/**
 * The jobs that one loop or one `run` holds. It has at most one `group-work` in flight, which carries all acknowledgements, renewals and requests
 * for jobs that have gathered since the last.
 */

import { type AbortSignalLike, addAbortListener } from "../../../foundation/base/abort-signal.ts";
import { requireVersion, SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { afterWrites } from "../../../foundation/base/partial-writes.ts";
import { type Clock, nextTurn, type Timer } from "../../../foundation/ports/clock.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { LockUse, ProcessLocks } from "../../../requests/routing/locks/process-locks.ts";
import {
  type GroupWorkOp,
  type GroupWorkReply,
  JOB_FLAGS,
  JOBS_AT_ONCE_MAX,
  type JobChange,
  type JobTake,
  type Outlook,
  type ScanCursor,
} from "../../../storage/shard/jobs/group-work.ts";
import { isOutage } from "../computed/computed-call.ts";
import type { DataSource } from "../data-source.ts";
import { Outages } from "../outages.ts";
import { JobAlarm } from "./job-alarm.ts";
import { PlainGroupWork } from "./plain-group-work.ts";

/** The names are binary. */
export interface WorkerTerms
  extends Pick<GroupWorkOp, "key" | "group" | "consumer" | "removes">,
    Pick<JobTake, "from" | "deliveriesMax" | "takeOverMs" | "revivesBelow"> {
  readonly prefetch: number;
  /** The number of jobs that run at once. */
  readonly slots: number;
  /** The feature that rules out a cluster without `SINCE.jobQueues`, or null. */
  readonly newFeature: string | null;
  readonly signal: AbortSignalLike | undefined;
  readonly report: (error: CremaError) => void;
}

export interface Job {
  readonly id: string;
  /** Names and values in turn, undecoded. */
  readonly stored: readonly string[];
  deliveries: number;
  flags: number;
  /** When the last request that confirmed the hold was sent. */
  renewedAtMs: number;
  /** Until the program gets the job: whether the shard is being asked about it, or has just confirmed it for a caller that waits. */
  check: "none" | "pending" | "passed";
}

interface Change {
  readonly job: Job;
  readonly kind: JobChange["kind"];
  readonly delayMs: number;
  mayBeApplied: boolean;
  done(isApplied: boolean): void;
  fail(error: unknown): void;
}

/** Other consumers may have a shorter `takeOverMs` than this one. */
const RENEW_EVERY_MS_MAX = 1_000;
const FRESH_MS_MIN = 500;
const SCAN_START: ScanCursor = Object.freeze({ consumer: "", id: "" });
const READY = JOB_FLAGS.counted | JOB_FLAGS.exhausted;

export class GroupWorker implements LockUse {
  readonly #source: () => DataSource;
  readonly #terms: WorkerTerms;
  readonly #clock: Clock;
  readonly #outages: Outages;
  readonly #alarm: JobAlarm;
  readonly #plain: PlainGroupWork;
  readonly #renewEveryMs: number;
  readonly #forgetSignal: () => void;
  readonly #held = new Set<Job>();
  /** The held jobs that the program has not got yet. */
  #buffer: Job[] = [];
  readonly #takers: PromiseWithResolvers<Job | null>[] = [];
  /** The changes without an outcome. The first ones may be in flight. */
  readonly #changes: Change[] = [];
  #pumping: Promise<void> | null = null;
  #locks: ProcessLocks | null = null;
  #renewal: Timer | null = null;
  #mustRenew = false;
  #mustLeave = false;
  #isStopped = false;
  #failure: { readonly error: unknown } | null = null;
  /** The error of the request in flight if it is overdue. */
  #overdue: CremaError | null = null;
  #hasGroup = false;
  #hasRevived = false;
  #wasPlain = false;
  #tookRetry = false;
  #resumesBeforeMs: number | null = 0;
  #scanAtMs = 0;
  #cursor = SCAN_START;

  constructor(source: () => DataSource, terms: WorkerTerms) {
    this.#source = source;
    this.#terms = terms;
    this.#clock = source().clock;
    this.#outages = new Outages(source, terms.signal, terms.report);
    this.#alarm = new JobAlarm(terms.key, terms.group, this.#clock, () => this.#schedule());
    this.#plain = new PlainGroupWork(() => source().cache.collections);
    this.#renewEveryMs = Math.min(
      RENEW_EVERY_MS_MAX,
      Math.ceil((terms.takeOverMs || Number.POSITIVE_INFINITY) / 3),
    );
    this.#forgetSignal = addAbortListener(terms.signal, () => {
      this.#halt();
      this.#giveUpIfAborted();
    });
  }

  /** Returns the next job, or null once the worker has stopped. The job is kept until it is released. */
  next(): Promise<Job | null> {
    if (this.#failure !== null) return Promise.reject(this.#failure.error);
    if (this.#isStopped || this.#terms.signal?.aborted) return Promise.resolve(null);
    const taker = Promise.withResolvers<Job | null>();
    this.#takers.push(taker);
    this.#serve();
    this.#schedule();
    return taker.promise;
  }

  /** Stops renewing `job`, so that it is taken over unless it is acknowledged. */
  release(job: Job): void {
    this.#held.delete(job);
    if (this.#held.size > 0) return;
    this.#renewal?.cancel();
    this.#renewal = null;
  }

  /** Ends the hold of `job`. Returns whether the shard has applied the change. */
  settle(job: Job, kind: "acknowledge" | "complete" | "retry" | "park", delayMs = 0): Promise<boolean> {
    this.release(job);
    return new Promise((done, fail) => {
      this.#enqueue({ job, kind, delayMs, mayBeApplied: false, done, fail });
      // A loop is about to ask for its next job, whose start then needs no request of its own.
      const [following] = this.#buffer;
      if (following !== undefined && (following.flags & READY) === 0) this.#check(following);
      this.#giveUpIfAborted();
    });
  }

  /** Gives a job that the program has not seen to any worker. After a failure it is taken over instead. */
  handBack(job: Job): void {
    this.release(job);
    this.#enqueue({ job, kind: "hand-back", delayMs: 0, mayBeApplied: false, done() {}, fail() {} });
  }

  /** Has the job retried, by the next request. After a failure it is taken over instead. */
  postpone(job: Job, delayMs: number): void {
    this.release(job);
    this.#enqueue({ job, kind: "retry", delayMs, mayBeApplied: false, done() {}, fail() {} });
  }

  /** Takes no further jobs, and waits until the shard has all changes, or a request is overdue. Throws the error that has ended the worker. */
  async stop(): Promise<void> {
    this.#halt();
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#clock.setTimer(this.#source().cache.requestTimeoutMs, resolve);
    await Promise.race([this.#pumping, promise]);
    timer.cancel();
    this.#forgetSignal();
    this.#locks?.delete(this);
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** The node or client closes, or its cluster was replaced. */
  async end(): Promise<void> {
    this.#alarm.disarm();
    this.#alarm.set(0, null);
    this.#handBackBuffer();
    this.#mustLeave = this.#hasGroup;
    this.#schedule();
    await this.#pumping;
  }

  #halt(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#alarm.disarm();
    for (const taker of this.#takers.splice(0))
      if (this.#failure === null) taker.resolve(null);
      else taker.reject(this.#failure.error);
    this.#handBackBuffer();
    this.#mustLeave = this.#hasGroup && this.#failure === null;
    this.#schedule();
  }

  #handBackBuffer(): void {
    for (const job of this.#buffer.splice(0)) this.handBack(job);
  }

  /** After an abort nobody waits for the end of an outage. */
  #giveUpIfAborted(): void {
    if (this.#overdue !== null && this.#terms.signal?.aborted)
      for (const change of this.#changes) change.fail(this.#overdue);
  }

  #serve(): void {
    const staleBeforeMs = this.#clock.nowMs() - Math.max(FRESH_MS_MIN, 2 * this.#renewEveryMs);
    for (const job of this.#buffer.slice(0, this.#takers.length))
      if ((job.flags & READY) === 0 || (job.check === "none" && job.renewedAtMs < staleBeforeMs))
        this.#check(job);
    while (this.#takers.length > 0 && this.#buffer[0] !== undefined && this.#buffer[0].check !== "pending")
      this.#takers.shift()?.resolve(this.#buffer.shift() as Job);
  }

  /** Asks whether a buffered job is still held, and counts its delivery. */
  #check(job: Job): void {
    if (job.check === "pending") return;
    job.check = "pending";
    const kind = (job.flags & READY) === 0 ? "start" : "keep";
    const done = (isHeld: boolean): void => {
      if (!isHeld) return void this.#lose(job);
      job.check = this.#takers.length > 0 ? "passed" : "none";
      if (kind === "keep") return;
      job.deliveries++;
      job.flags |= JOB_FLAGS.counted;
    };
    this.#enqueue({ job, kind, delayMs: 0, mayBeApplied: false, done, fail: () => this.#lose(job) });
  }

  #lose(job: Job): void {
    this.release(job);
    this.#buffer = this.#buffer.filter((each) => each !== job);
  }

  #enqueue(change: Change): void {
    this.#changes.push(change);
    this.#schedule();
  }

  #schedule(): void {
    this.#pumping ??= this.#pump();
  }

  get #demand(): number {
    return this.#takers.length - this.#buffer.length;
  }

  async #pump(): Promise<void> {
    for (;;) {
      // The handlers that end in this turn share the next request.
      await nextTurn(this.#clock);
      try {
        if (
          this.#changes.length === 0 &&
          !this.#mustRenew &&
          !this.#mustLeave &&
          !(this.#demand > 0 && this.#alarm.isDue)
        ) {
          if (this.#demand > 0) this.#alarm.arm(this.#source().cache);
          else this.#alarm.passTurn();
          this.#pumping = null;
          return;
        }
        await this.#outages.outlast(
          (failure) => this.#exchange(failure),
          (failure) => {
            throw failure;
          },
        );
      } catch (error) {
        this.#fail(error);
      }
    }
  }

  /** An outage gets here only after an abort, and does not count as a failure of the worker. */
  #fail(error: unknown): void {
    const isLasting = !isOutage(error);
    if (isLasting) this.#failure ??= { error };
    for (const { mayBeApplied, fail } of this.#changes.splice(0))
      fail(error instanceof CremaError && mayBeApplied ? afterWrites(error) : error);
    this.#mustRenew = false;
    this.#mustLeave = false;
    if (!isLasting) return void this.#renewLater();
    this.#halt();
    for (const job of this.#held) this.release(job);
  }

  async #exchange(failure: CremaError | null): Promise<void> {
    const { cache, router } = this.#source();
    await cache.connecting?.run({}, async () => {});
    // Only a process that has the map of its cluster knows the version.
    const shard = cache.shardOf(this.#terms.key);
    const { key, group, consumer, removes, newFeature } = this.#terms;
    if (newFeature !== null) requireVersion(cache.version, SINCE.jobQueues, newFeature);
    const { locks } = router;
    if (locks.isClosed && this.#changes.length === 0 && !this.#mustLeave)
      return await this.#outliveClosing(locks);
    if (!locks.isClosed && !this.#isStopped && this.#locks !== locks) {
      this.#locks = locks;
      locks.add(this);
    }
    const isPlain = !cache.version.allows(SINCE.jobQueues);
    // A request that has failed may have taken jobs.
    if (failure !== null) this.#resumesBeforeMs = 0;
    const sentAtMs = this.#clock.nowMs();
    const renewed = this.#mustRenew ? [...this.#held] : [];
    const sent = this.#changes.slice(0, JOBS_AT_ONCE_MAX);
    const changes = [
      ...renewed.map((job) => changeOf({ job, kind: "keep", delayMs: 0 })),
      ...sent.map(changeOf),
    ];
    const leaves = this.#isStopped || locks.isClosed;
    const take = this.#demand > 0 && !leaves ? this.#nextTake(isPlain) : null;
    const op: GroupWorkOp = {
      type: "group-work",
      key,
      group,
      consumer,
      atMs: Math.floor(this.#clock.wallMs()),
      removes,
      leaves,
      changes,
      take,
    };
    this.#mustLeave = false;
    let reply: GroupWorkReply;
    try {
      reply = await (isPlain ? this.#plain.apply(op) : this.#send(cache, shard, op));
    } catch (error) {
      // The shard may refuse a later part of the operation, and single commands fail one by one.
      for (const change of sent)
        change.mayBeApplied ||=
          error instanceof CremaError && (error.ambiguous || error.code === "CREMA_BUSY");
      throw error;
    } finally {
      this.#overdue = null;
    }
    const [applied, jobs, outlook] = reply;
    this.#changes.splice(0, sent.length);
    for (const [at, job] of renewed.entries())
      if (applied[at] === 1) job.renewedAtMs = sentAtMs;
      else this.#lose(job);
    if (renewed.length > 0 || this.#held.size === 0) this.#mustRenew = false;
    for (const [at, { job, kind, mayBeApplied, done }] of sent.entries()) {
      job.renewedAtMs = sentAtMs;
      done(applied[renewed.length + at] === 1 || (mayBeApplied && kind === "acknowledge"));
    }
    for (const [id, stored, deliveries, flags] of jobs) {
      const job: Job = { id, stored, deliveries, flags, renewedAtMs: sentAtMs, check: "none" };
      this.#held.add(job);
      this.#buffer.push(job);
      this.#tookRetry = (flags & JOB_FLAGS.retry) !== 0;
    }
    if (outlook !== null) this.#follow(outlook, isPlain);
    if (this.#isStopped || locks.isClosed) this.#handBackBuffer();
    this.#renewLater();
    this.#serve();
  }

  /** Throws CREMA_CLOSED unless the node goes on under a new id. */
  async #outliveClosing(locks: ProcessLocks): Promise<void> {
    await locks.succession;
    if (this.#source().router.locks === locks)
      throw new CremaError("CREMA_CLOSED", "the node or client is closed");
    this.#resumesBeforeMs = 0;
  }

  /** The request outlasts its deadline if it may have been applied, because its reply may carry jobs. */
  async #send(cache: DataSource["cache"], shard: ShardId, op: GroupWorkOp): Promise<GroupWorkReply> {
    const reply = await promisedReply((sink) =>
      cache.requests.write(shard, op, cache.requestTimeoutMs, {
        reply: (value) => sink.reply(value),
        fail: (error) => sink.fail(error),
        overdue: (error) => {
          this.#overdue = error;
          this.#giveUpIfAborted();
          if (!this.#terms.signal?.aborted) this.#clock.defer(() => this.#terms.report(error));
        },
      }),
    );
    return reply as GroupWorkReply;
  }

  #nextTake(isPlain: boolean): JobTake {
    const { from, prefetch, slots, deliveriesMax, takeOverMs, revivesBelow } = this.#terms;
    const heldWith = (flag: number): number =>
      [...this.#held].filter(({ flags }) => (flags & flag) !== 0).length;
    const counted = Math.min(JOBS_AT_ONCE_MAX, this.#demand);
    const capacity = isPlain ? 1 : Math.max(slots, prefetch);
    return {
      from: this.#hasGroup ? "" : from,
      count: Math.max(counted, prefetch),
      counted,
      retries:
        capacity === 1 ? Number(!this.#tookRetry) : Math.max(0, (capacity >> 1) - heldWith(JOB_FLAGS.retry)),
      // Suspects that ran together would use up their deliveries together.
      suspects: slots === 1 ? prefetch : Math.max(0, 1 - heldWith(JOB_FLAGS.suspect)),
      deliveriesMax,
      takeOverMs,
      resumesBeforeMs: this.#wasPlain && !isPlain ? 0 : this.#resumesBeforeMs,
      scan: this.#clock.nowMs() >= this.#scanAtMs ? this.#cursor : null,
      revivesBelow: this.#hasRevived ? 0 : revivesBelow,
    };
  }

  #follow([pauseMs, dueBelowMs, resumesBeforeMs, scanned]: Outlook, isPlain: boolean): void {
    const nowMs = this.#clock.nowMs();
    this.#hasGroup = true;
    this.#wasPlain = isPlain;
    this.#resumesBeforeMs = resumesBeforeMs;
    if (scanned !== null) {
      const [inMs, consumer, id] = scanned;
      this.#scanAtMs = nowMs + inMs;
      this.#cursor = { consumer, id };
      this.#hasRevived ||= inMs > 0;
    }
    const scanAtMs = isPlain || resumesBeforeMs !== null ? Number.POSITIVE_INFINITY : this.#scanAtMs;
    this.#alarm.set(Math.min(scanAtMs, nowMs + (pauseMs ?? Number.POSITIVE_INFINITY)), dueBelowMs);
  }

  #renewLater(): void {
    if (this.#renewal !== null || this.#held.size === 0) return;
    this.#renewal = this.#clock.setTimer(this.#renewEveryMs, () => {
      this.#renewal = null;
      this.#mustRenew = true;
      this.#schedule();
    });
  }
}

function changeOf({ job, kind, delayMs }: Pick<Change, "job" | "kind" | "delayMs">): JobChange {
  const isStarted = kind === "hand-back" && (job.flags & JOB_FLAGS.counted) !== 0;
  return { kind: isStarted ? "unstart" : kind, id: job.id, deliveries: job.deliveries, delayMs };
}
