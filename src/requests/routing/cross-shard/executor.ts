/**
 * Runs the commands, scripts and transactions of this node whose keys are on several shards. Jobs of one key family run in order of arrival, and
 * those that queue up are committed together. A batch is first tried without locks, and with locks after a conflict.
 * @see docs/decisions/0033-transactions.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { familyOf } from "../../../foundation/base/key-family.ts";
import { nextTurn } from "../../../foundation/ports/clock.ts";
import { Restart } from "../../../storage/shard/cross-shard/task.ts";
import { declaredKeys, ITEMS_PER_TURN, type Job } from "../../../storage/shard/cross-shard/trial.ts";
import { isSupported } from "../../../storage/shard/cross-shard/workspace.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import { LimitExceeded } from "../../../storage/shard/metering/limit-replies.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionStep, WaitingCall } from "../../../storage/shard/shard-api.ts";
import { overloadError } from "../pending-request.ts";
import { replanJob } from "../splits/replan.ts";
import type { CrossShardApi } from "../transactions/cross-shard-api.ts";
import type { ShardPart } from "../transactions/shard-parts.ts";
import { Attempt, type AttemptDeps, timedOut } from "./attempt.ts";
import { Holds, type WantedLocks } from "./holds.ts";
import { CrossShardWaits } from "./waits.ts";

const QUEUED_JOBS_MAX = 100_000;
const BATCH_JOBS_MAX = 128;
/**
 * A batch takes no further job after one share of work, or after this many if it only reads and holds no locks. Its check may wait for
 * the locks of writers, and expensive reads would starve if each had to wait by itself. @see Trial.shares
 */
const READ_SHARES_MAX = 8;
/** The maximum number of failed attempts whose extra time extends the deadline of the batch. */
const EXTENDED_ATTEMPTS_MAX = 3;
/** After a conflict, a family takes locks first for this long. Competition for these locks renews that time. */
const CONTENDED_MS = 1_000;
/** How long the next batch waits for the shards to apply the last one, which avoids a conflict. */
const APPLY_WAIT_MS = 100;

interface QueuedJob extends Job {
  readonly keys: readonly string[];
  /** The shard count with which the job's steps were routed. */
  readonly shardCount: number;
  /** Whether the job is a local read, whose copies need no check. */
  readonly mayBeStale: boolean;
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  readonly sink: ReplySink;
}

export class CrossShardExecutor implements CrossShardApi {
  readonly counters = { jobs: 0, commits: 0, conflicts: 0 };
  readonly #deps: AttemptDeps;
  readonly #waits: CrossShardWaits;
  readonly #queues = new Map<string, QueuedJob[]>();
  readonly #conflicting = new RecentFamilies();
  /** Families whose last attempt has competed for its locks. */
  readonly #competing = new RecentFamilies();
  /** By family: resolves when the shards have applied its last commit, or after {@link APPLY_WAIT_MS}. */
  readonly #applying = new Map<string, Promise<void>>();
  #queued = 0;

  constructor(deps: AttemptDeps) {
    this.#deps = deps;
    this.#waits = new CrossShardWaits(deps.router, deps.clock);
  }

  canRun(steps: readonly TransactionStep[]): boolean {
    return steps.every((step) => isSupported(step, this.#deps));
  }

  run(job: Job, mayBeStale: boolean, timeoutMs: number, sink: ReplySink): void {
    if (this.#queued >= QUEUED_JOBS_MAX) {
      sink.fail(overloadError(QUEUED_JOBS_MAX));
      return;
    }
    const { clock, router } = this.#deps;
    const shardCount = router.shardMap.count;
    const keys = declaredKeys(job, this.#deps);
    const queued = {
      ...job,
      keys,
      shardCount,
      mayBeStale,
      timeoutMs,
      deadlineMs: clock.nowMs() + timeoutMs,
      sink,
    };
    const family = familyOf(keys[0] ?? "");
    this.#queued++;
    const queue = this.#queues.get(family);
    if (queue !== undefined) {
      queue.push(queued);
      return;
    }
    this.#queues.set(family, [queued]);
    // At the end of the turn, so that a pipeline becomes one batch.
    clock.defer(() => void this.#drain(family));
  }

  wait(call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink): WaitingCall {
    return this.#waits.wait(call, forMs, timeoutMs, sink);
  }

  get owesPutBack(): boolean {
    return this.#waits.owesPutBack;
  }

  async #drain(family: string): Promise<void> {
    const queue = this.#queues.get(family) as QueuedJob[];
    // After a batch has failed, its jobs run one by one, so that one job's error does not fail the others.
    let singles = 0;
    const { clock } = this.#deps;
    let beganMs = clock.nowMs();
    let earlierBatchMs = 0;
    while (queue.length > 0) {
      const nowMs = clock.nowMs();
      const futile = queue.findIndex((job) => !isFutile(job, nowMs, nowMs - beganMs, earlierBatchMs));
      for (const { sink } of this.#take(queue, futile < 0 ? queue.length : futile)) sink.fail(timedOut());
      if (queue.length === 0) break;
      earlierBatchMs = nowMs - beganMs;
      beganMs = nowMs;
      const jobsMax = singles > 0 ? 1 : BATCH_JOBS_MAX;
      const batch = nextBatch(queue, jobsMax);
      singles = Math.max(0, singles - 1);
      let outcome: Outcome;
      try {
        outcome = await this.#runBatch(family, batch, () => nextBatch(queue, jobsMax));
      } catch (cause) {
        const error = asCremaError(cause);
        if (batch.length > 1 && !error.ambiguous) singles = batch.length;
        else for (const { sink } of this.#take(queue, batch.length)) sink.fail(error);
        continue;
      }
      const { replies, applied } = outcome;
      const jobs = this.#take(queue, replies.length);
      if (outcome.overdue !== undefined) {
        void answerLate(jobs, replies, outcome.overdue);
        continue;
      }
      const answer = (): void => {
        for (const [at, { sink }] of jobs.entries()) sink.reply(replies[at] ?? null);
      };
      // A caller can wait for the delivery of its messages only when their shard has applied them.
      const answersLater = applied !== null && outcome.publishes === true;
      if (!answersLater) answer();
      if (applied !== null) this.#noteApplying(family, applied);
      if (answersLater) void this.#applying.get(family)?.then(answer);
    }
    this.#queues.delete(family);
  }

  /** Commits the first jobs of the queue, at least one, and leaves those that it tries in `batch`. `refill` returns the batch with later arrivals. */
  async #runBatch(family: string, batch: QueuedJob[], refill: () => QueuedJob[]): Promise<Outcome> {
    const { router, clock } = this.#deps;
    let deadlineMs = Math.min(...batch.map((job) => job.deadlineMs));
    const keys = new Set(batch.flatMap((job) => job.keys));
    let locks: "none" | "keys" | "all-shards" = this.#conflicting.has(family, clock.nowMs())
      ? "keys"
      : "none";
    let extraMs = 0;
    for (let attempts = 1; ; attempts++) {
      if (clock.nowMs() >= deadlineMs) throw timedOut();
      const { version } = router.shardMap;
      const isOutdated = (): boolean => router.shardMap.version !== version;
      const isLayoutError = (error: unknown): boolean =>
        error instanceof CremaError && error.code === "CREMA_MISPLACED" && isOutdated();
      const wanted = this.#wantedLocks(locks === "none" ? [] : keys, locks === "all-shards");
      let holds: Holds | null = null;
      try {
        const queues = this.#competing.has(family, clock.nowMs());
        if (wanted.size > 0) holds = await Holds.acquire(router.writes, wanted, deadlineMs, extraMs, queues);
      } catch (error) {
        if (isLayoutError(error)) continue;
        throw error;
      }
      if (holds?.hasCompeted === true) {
        this.#competing.add(family, clock.nowMs());
        if (locks === "keys") this.#conflicting.add(family, clock.nowMs());
      } else if (holds !== null) this.#competing.delete(family);
      // The locks follow the last commit in each lane, so both waits overlap.
      await this.#applying.get(family);
      for (const job of attempts === 1 ? refill().slice(batch.length) : []) {
        batch.push(job);
        for (const key of job.keys) keys.add(key);
        deadlineMs = Math.min(deadlineMs, job.deadlineMs);
      }
      const attempt = new Attempt(this.#deps, deadlineMs, holds, locks === "all-shards");
      try {
        // The locks are those of the former shards, which cannot split or merge until they are released.
        if (isOutdated()) continue;
        const replies = await this.#try(attempt, batch, [...keys], holds !== null);
        if (isOutdated()) continue;
        attempt.reportProgress();
        const parts = attempt.trial.parts();
        const needsNoCheck = batch.every((job) => job.mayBeStale);
        const committed = needsNoCheck || (await commit(attempt, parts, batch));
        if (typeof committed !== "boolean") return { replies, applied: null, overdue: committed };
        if (committed) {
          this.#count(replies.length, parts);
          return { replies, applied: attempt.applied, publishes: attempt.trial.publishes };
        }
      } catch (error) {
        if (isLayoutError(error)) continue;
        // A larger batch fails, and its jobs are then tried singly.
        if (error instanceof LimitExceeded && batch.length === 1)
          return { replies: [error.reply], applied: null };
        // The attempt's locks have timed out before it could extend them.
        if (
          error instanceof CremaError &&
          error.code === "CREMA_BUSY" &&
          !error.ambiguous &&
          attempt.extraMs > extraMs
        )
          continue;
        if (!(error instanceof Restart)) throw error;
        if (error.reason === "all-shards") {
          locks = "all-shards";
          continue;
        }
      } finally {
        attempt.abandon();
        extraMs = Math.max(extraMs, 2 * attempt.extraMs);
        if (attempts <= EXTENDED_ATTEMPTS_MAX) deadlineMs += attempt.extraMs;
      }
      this.counters.conflicts++;
      this.#conflicting.add(family, clock.nowMs());
      for (const { conditions } of attempt.trial.parts()) for (const { key } of conditions) keys.add(key);
      if (locks === "none") locks = "keys";
    }
  }

  async #try(
    attempt: Attempt,
    batch: QueuedJob[],
    keys: readonly string[],
    hasLocks: boolean,
  ): Promise<Reply[]> {
    const { trial } = attempt;
    const { shardMap } = this.#deps.router;
    const isReadOnly = batch.every(onlyReads);
    // A local read is not checked afterwards, so it must copy its keys at one moment.
    const perTurn = isReadOnly ? keys.length : ITEMS_PER_TURN;
    await attempt.drive(trial.prefetch(keys.slice(0, perTurn)));
    for (let at = perTurn; at < keys.length; at += perTurn) {
      await nextTurn(this.#deps.clock);
      await attempt.drive(trial.prefetch(keys.slice(at, at + perTurn)));
    }
    const replies: Reply[] = [];
    const sharesMax = isReadOnly && !hasLocks ? READ_SHARES_MAX : 1;
    for (const queued of batch) {
      if (trial.shares > 1) await nextTurn(this.#deps.clock);
      const plan = shardMap.hasChanged
        ? replanJob(queued, queued.shardCount, shardMap, this.#deps.commands)
        : null;
      const reply = await attempt.drive(trial.run(plan?.job ?? queued));
      replies.push(plan === null || reply === null ? reply : plan.merge(reply));
      if (trial.shares > sharesMax) break;
    }
    batch.length = replies.length;
    return replies;
  }

  #wantedLocks(keys: Iterable<string>, allShards: boolean): WantedLocks {
    const { shardMap } = this.#deps.router;
    if (allShards) return new Map(shardMap.ids.map((shard) => [shard, []]));
    const wanted = new Map<ShardId, string[]>();
    for (const key of keys) {
      const shard = shardMap.shardOf(key);
      const own = wanted.get(shard);
      if (own === undefined) wanted.set(shard, [key]);
      else own.push(key);
    }
    return wanted;
  }

  #count(jobs: number, parts: readonly ShardPart[]): void {
    this.counters.jobs += jobs;
    this.counters.commits++;
    if (parts.length > 1)
      this.#deps.router.prefixes.note(parts.flatMap(({ conditions }) => conditions.map(({ key }) => key)));
  }

  #take(queue: QueuedJob[], count: number): QueuedJob[] {
    this.#queued -= count;
    return queue.splice(0, count);
  }

  #noteApplying(family: string, applied: Promise<void>): void {
    const applying = new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        if (this.#applying.get(family) === applying) this.#applying.delete(family);
        resolve();
      };
      const timer = this.#deps.clock.setTimer(APPLY_WAIT_MS, end);
      void applied.then(end);
    });
    this.#applying.set(family, applying);
  }
}

/** A set of key families, each of which expires {@link CONTENDED_MS} after it was added. */
class RecentFamilies {
  /** The expiry time of each family, in ascending order. */
  readonly #untilMs = new Map<string, number>();

  add(family: string, nowMs: number): void {
    this.#untilMs.delete(family);
    this.#untilMs.set(family, nowMs + CONTENDED_MS);
  }

  delete(family: string): void {
    this.#untilMs.delete(family);
  }

  has(family: string, nowMs: number): boolean {
    for (const [oldest, untilMs] of this.#untilMs) {
      if (untilMs > nowMs) break;
      this.#untilMs.delete(oldest);
    }
    return this.#untilMs.has(family);
  }
}

interface Outcome {
  readonly publishes?: boolean;
  readonly replies: readonly Reply[];
  readonly applied: Promise<void> | null;
  /** Set if the commit's outcome, and so the validity of `replies`, is still unknown. */
  readonly overdue?: OverdueCommit;
}

/** A commit that has outlived its deadline. Later jobs of its family do not wait for it, and so keep their own deadlines. */
interface OverdueCommit {
  readonly error: CremaError;
  readonly committed: Promise<boolean>;
}

/** Commits `attempt`. If a job of `batch` must learn its outcome, the commit goes on beyond its deadline, and is returned then. */
function commit(
  attempt: Attempt,
  parts: readonly ShardPart[],
  batch: readonly QueuedJob[],
): Promise<boolean | OverdueCommit> {
  if (batch.every(({ sink }) => sink.overdue === undefined)) return attempt.commit(parts, undefined);
  return new Promise((resolve, reject) => {
    const committed = attempt.commit(parts, (error) => resolve({ error, committed }));
    committed.then(resolve, reject);
  });
}

/** Reports the timeout to all `jobs`, and later the outcome to those that must learn it. */
async function answerLate(
  jobs: readonly QueuedJob[],
  replies: readonly Reply[],
  { error, committed }: OverdueCommit,
): Promise<void> {
  for (const { sink } of jobs) {
    if (sink.overdue === undefined) sink.fail(error);
    else sink.overdue(error);
  }
  const failure = await committed.then((isCommitted) => (isCommitted ? null : timedOut()), asCremaError);
  for (const [at, { sink }] of jobs.entries()) {
    if (sink.overdue === undefined) continue;
    if (failure === null) sink.reply(replies[at] ?? null);
    else sink.fail(failure);
  }
}

function onlyReads({ steps }: Job): boolean {
  return steps.every(({ command }) => command === null);
}

/**
 * Whether a queued job would time out if it took twice as long as the last batch, or is a read that nobody waits for. A write is judged by
 * the faster of the last two batches, so that a single stall, as in a failover, refuses none.
 */
function isFutile(job: QueuedJob, nowMs: number, lastBatchMs: number, earlierBatchMs: number): boolean {
  const isRead = onlyReads(job);
  if (isRead && job.sink.isAbandoned?.() === true) return true;
  const batchMs = isRead ? lastBatchMs : Math.min(lastBatchMs, earlierBatchMs);
  return job.deadlineMs - nowMs < Math.min(2 * batchMs, job.timeoutMs / 2);
}

function asCremaError(cause: unknown): CremaError {
  return cause instanceof CremaError ? cause : new CremaError("CREMA_INTERNAL", String(cause), { cause });
}

/** Returns the jobs of the next batch. A job with conditions must be the first of its batch. */
function nextBatch(queue: readonly QueuedJob[], jobsMax: number): QueuedJob[] {
  const jobs = queue.slice(0, jobsMax);
  const end = jobs.findIndex(({ conditions }, at) => at > 0 && conditions.length > 0);
  return end < 0 ? jobs : jobs.slice(0, end);
}
