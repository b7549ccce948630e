/** One attempt of cross-shard execution: runs jobs on copies of their keys, and commits the result if none of these keys has changed. */

import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { Interpreters } from "../../../storage/shard/cross-shard/scratch.ts";
import type { KeySource, Task } from "../../../storage/shard/cross-shard/task.ts";
import { Trial } from "../../../storage/shard/cross-shard/trial.ts";
import type { WorkspaceDeps } from "../../../storage/shard/cross-shard/workspace.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { Consistency, ReplySink } from "../../../storage/shard/shard-api.ts";
import { promisedReply } from "../../contracts/promised-reply.ts";
import { limitError } from "../../replica/request-limits.ts";
import type { ShardService } from "../../replica/shard-service.ts";
import { misplacedError } from "../pending-request.ts";
import type { Router } from "../router.ts";
import { type ShardPart, wholeOf } from "../transactions/shard-parts.ts";
import { TwoPhaseCoordinator } from "../transactions/two-phase-coordinator.ts";
import type { Holds } from "./holds.ts";
import { Staging, type StagingDeps } from "./staging.ts";

export interface AttemptDeps extends Interpreters, StagingDeps {
  readonly router: Router;
  readonly shards: Pick<ShardService, "canReadLocally" | "copyHere">;
  readonly clock: Clock;
  readonly random: Random;
  /** The cluster version and the limits for a trial that begins now. */
  trialLimits(): Pick<WorkspaceDeps, "version" | "scriptSteps" | "growthBytesMax">;
}

/** Extra time for each round of queries, and the maximum number of rounds that extend the deadline. */
const ROUND_MS = 2;
const ROUNDS_MAX = 15_000;
/** Extra time added to each extension of the locks, so that extensions are rare. */
const HOLD_RESERVE_MS = 2_000;

export class Attempt {
  readonly trial: Trial;
  /** After a commit, resolves when all shards have applied their parts. */
  applied: Promise<void> | null = null;
  readonly #deps: AttemptDeps;
  readonly #baseDeadlineMs: number;
  readonly #staging: Staging;
  #rounds = 0;
  readonly #layoutVersion: number;
  #holds: Holds | null;

  /** Takes ownership of the locks in `holds`. They are released by {@link commit} or {@link abandon}. */
  constructor(deps: AttemptDeps, deadlineMs: number, holds: Holds | null, holdsAllShards: boolean) {
    this.#deps = deps;
    this.#baseDeadlineMs = deadlineMs;
    this.#staging = new Staging(deps.router.writes, deps);
    this.#holds = holds;
    const { router, shards } = deps;
    this.#layoutVersion = router.shardMap.version;
    // A busy node always has writes that its replicas lack. Only those before the attempt matter.
    const floors = new Map<ShardId, number>();
    const source: KeySource = {
      shardMap: router.shardMap,
      hasReplica: (shard) => shards.canReadLocally(shard),
      copyHere(shard, key) {
        if (!floors.has(shard)) floors.set(shard, router.floorOf(shard));
        return shards.copyHere(shard, key, floors.get(shard) as number);
      },
    };
    const wallMs = Math.floor(router.wallMs());
    this.trial = new Trial({
      ...deps,
      source,
      wallMs,
      holdsAllShards,
      ...deps.trialLimits(),
    });
  }

  /** The extension of the deadline for the work done so far. @see extraTimeMs */
  get extraMs(): number {
    return this.trial.extraMs(Math.min(ROUNDS_MAX, this.#rounds) * ROUND_MS);
  }

  get #deadlineMs(): number {
    return this.#baseDeadlineMs + this.extraMs;
  }

  /** Sends a keep-alive if the next pass over the operations of the trial, which cannot pause, may take long. */
  reportProgress(): void {
    this.#deps.onProgress?.(this.trial.extraMs(0));
  }

  /** Runs a task of the trial to its end. */
  async drive<Result>(task: Task<Result>): Promise<Result> {
    let next = task.next([]);
    while (next.done !== true) {
      if (this.#deps.clock.nowMs() >= this.#deadlineMs) throw timedOut();
      if (next.value.length === 0) await new Promise<void>((resolve) => this.#deps.clock.defer(resolve));
      else this.#rounds++;
      if (this.#needsLongerLocks) await this.#extendHolds();
      const replies = next.value.map(({ shard, query, isFinal }) =>
        this.#read(shard, query, isFinal ? "linearizable" : "local"),
      );
      next = task.next(await Promise.all(replies));
    }
    return next.value;
  }

  /**
   * Commits the parts. Resolves false, with nothing changed, if a key has changed since it was copied. With `onOverdue`, a commit
   * that may have been applied outlives its deadline. @see ReplySink.overdue
   */
  async commit(planned: readonly ShardPart[], onOverdue: ReplySink["overdue"]): Promise<boolean> {
    const { router, commands } = this.#deps;
    const holds = this.#holds;
    const parts = holds?.takeOver(planned) ?? [...planned];
    if (this.#needsLongerLocks) await this.#extendHolds();
    for (const [at, part] of parts.entries()) {
      this.reportProgress();
      const isStaged = this.#staging.isNeeded(part);
      const refused = limitError(wholeOf(isStaged ? { ...part, steps: [] } : part), commands);
      if (refused !== null) throw refused;
      if (isStaged) parts[at] = await this.#staging.stage(part, this.#deadlineMs);
    }
    this.#throwIfSplit();
    this.reportProgress();
    const confirmed = this.#confirmAssumptions();
    const unwritten = parts.filter(({ conditions }) => conditions.some(({ version }) => version === 0));
    const onlyReads = parts.every(({ steps }) => steps.length === 0);
    const hasMarks = unwritten.some(({ conditions }) => conditions.some(({ mark }) => mark !== undefined));
    if (onlyReads && unwritten.length <= 1 && !hasMarks)
      return (await this.#validate(parts, unwritten[0])) && (confirmed ?? true);
    const [first, second] = parts as [ShardPart, ShardPart?];
    if (second === undefined && confirmed !== null) {
      if (!(await confirmed)) return false;
      this.#throwIfSplit();
    }
    this.#holds = null;
    const { usesReserve } = this.trial;
    const reply = await promisedReply((promised) => {
      const sink: ReplySink = {
        reply: (value) => promised.reply(value),
        fail: (error) => promised.fail(error),
        ...(onOverdue && { overdue: onOverdue }),
      };
      if (holds === null && second === undefined && first.staged === undefined && !usesReserve) {
        router.writes.send(first.shard, wholeOf(first), this.#deadlineMs, sink);
        return;
      }
      this.applied = new Promise((applied) => {
        const tried = { id: holds?.id ?? null, held: holds?.shards ?? [], confirmed, applied };
        new TwoPhaseCoordinator(router.writes, [], parts, this.#deadlineMs, sink, tried, {
          extraMs: this.extraMs,
          usesReserve,
        }).begin();
      });
    });
    return reply !== null;
  }

  /** Releases the locks and staged data that {@link commit} has not handed to a transaction. */
  abandon(): void {
    this.#holds?.release();
    this.#holds = null;
    this.#staging.discard();
  }

  /** Resolves whether the leaders agree with all assumptions of the trial; null if it has made none. A failure counts as a conflict. */
  #confirmAssumptions(): Promise<boolean> | null {
    const checks = this.trial.assumptions.map(({ shard, query, reply }) =>
      this.#read(shard, query, "linearizable").then(
        (current) => current === reply,
        () => false,
      ),
    );
    return checks.length === 0 ? null : Promise.all(checks).then((all) => all.every(Boolean));
  }

  get #needsLongerLocks(): boolean {
    return this.#holds !== null && this.extraMs > this.#holds.extraMs;
  }

  async #extendHolds(): Promise<void> {
    this.#throwIfSplit();
    await this.#holds?.extend(2 * this.extraMs + HOLD_RESERVE_MS, this.#deadlineMs);
  }

  #throwIfSplit(): void {
    if (this.#deps.router.shardMap.version !== this.#layoutVersion) throw misplacedError(ANY_SHARD);
  }

  /**
   * Checks reads without a log entry. A version never recurs, so a key that still has it has had it ever since it was copied. An absent key may
   * have existed in between: `withAbsent` is therefore read first, and all reads take effect at that moment.
   */
  async #validate(parts: readonly ShardPart[], withAbsent: ShardPart | undefined): Promise<boolean> {
    const holds = async ({ shard, conditions }: ShardPart): Promise<boolean> => {
      const query = { type: "versions", keys: conditions.map(({ key }) => key), withExpiry: true } as const;
      const found = (await this.#read(shard, query, "linearizable")) as readonly Reply[];
      return conditions.every(
        ({ version, expiresAtMs }, at) => found[2 * at] === version && found[2 * at + 1] === expiresAtMs,
      );
    };
    if (withAbsent !== undefined && !(await holds(withAbsent))) return false;
    return (await Promise.all(parts.filter((part) => part !== withAbsent).map(holds))).every(Boolean);
  }

  #read(shard: ShardId, query: Query, consistency: Consistency): Promise<Reply> {
    const { router, clock } = this.#deps;
    // The read would wait for its shard to split, which may wait for the locks of this attempt.
    if (router.shardMap.version !== this.#layoutVersion) return Promise.reject(misplacedError(shard));
    const timeoutMs = Math.max(1, this.#deadlineMs - clock.nowMs());
    return new Promise((reply, reject) => {
      // The trial copies the collection instead.
      const fail = (error: CremaError): void =>
        query.type === "try-calls" && error.code === "CREMA_VALUE_TOO_LARGE" ? reply(null) : reject(error);
      router.read(shard, query, consistency, timeoutMs, { reply, fail }, "step");
    });
  }
}

export function timedOut(): CremaError {
  return new CremaError("CREMA_TIMEOUT", "the cross-shard request timed out; nothing was changed", {
    retryable: true,
  });
}
