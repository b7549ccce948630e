/** One attempt of cross-shard execution: runs jobs on copies of their keys, and commits the result if none of these keys has changed. */
import { CremaError } from "../../base/errors.ts";
import type { ShardId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import { promisedReply } from "../../contracts/promised-reply.ts";
import type { Clock } from "../../ports/clock.ts";
import { limitError } from "../../replica/request-limits.ts";
import type { ShardService } from "../../replica/shard-service.ts";
import type { Interpreters } from "../../shard/cross-shard/scratch.ts";
import type { KeySource, Task } from "../../shard/cross-shard/task.ts";
import { Trial } from "../../shard/cross-shard/trial.ts";
import type { WorkspaceDeps } from "../../shard/cross-shard/workspace.ts";
import type { Query } from "../../shard/query.ts";
import type { Reply } from "../../shard/reply.ts";
import type { Consistency } from "../../shard/shard-api.ts";
import { misplacedError } from "../pending-request.ts";
import type { Router } from "../router.ts";
import { type ShardPart, wholeOf } from "../transactions/shard-parts.ts";
import { TwoPhaseCoordinator } from "../transactions/two-phase-coordinator.ts";
import type { Holds } from "./holds.ts";

export interface AttemptDeps extends Interpreters {
  readonly router: Router;
  readonly shards: Pick<ShardService, "canReadLocally" | "copyHere">;
  readonly clock: Clock;
  readonly random: Random;
  /** The cluster version and the limits for a trial that begins now. */
  trialLimits(): Pick<WorkspaceDeps, "version" | "scriptSteps" | "growthBytesMax">;
}

export class Attempt {
  readonly trial: Trial;
  /** After a commit, resolves when all shards have applied their parts. */
  applied: Promise<void> | null = null;
  readonly #deps: AttemptDeps;
  readonly #deadlineMs: number;
  readonly #shardCount: number;
  #holds: Holds | null;

  /** Takes `holds` over: they end with {@link commit} or {@link abandon}. */
  constructor(deps: AttemptDeps, deadlineMs: number, holds: Holds | null, holdsAllShards: boolean) {
    this.#deps = deps;
    this.#deadlineMs = deadlineMs;
    this.#holds = holds;
    const { router, shards, commands, runner, random } = deps;
    this.#shardCount = router.shardMap.count;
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
      commands,
      runner,
      random,
      source,
      wallMs,
      holdsAllShards,
      ...deps.trialLimits(),
    });
  }

  /** Runs a task of the trial to its end. */
  async drive<Result>(task: Task<Result>): Promise<Result> {
    let next = task.next([]);
    while (next.done !== true) {
      if (this.#deps.clock.nowMs() >= this.#deadlineMs) throw timedOut();
      if (next.value.length === 0) await new Promise<void>((resolve) => this.#deps.clock.defer(resolve));
      const replies = next.value.map(({ shard, query, isFinal }) =>
        this.#read(shard, query, isFinal ? "linearizable" : "local"),
      );
      next = task.next(await Promise.all(replies));
    }
    return next.value;
  }

  /** Resolves false, with nothing changed, if a key has changed since it was copied. */
  async commit(planned: readonly ShardPart[]): Promise<boolean> {
    const { router, commands } = this.#deps;
    const holds = this.#holds;
    const parts = holds?.takeOver(planned) ?? planned;
    for (const part of parts) {
      const refused = limitError(wholeOf(part), commands);
      if (refused !== null) throw refused;
    }
    const unwritten = parts.filter(({ conditions }) => conditions.some(({ version }) => version === 0));
    const onlyReads = parts.every(({ steps }) => steps.length === 0);
    if (onlyReads && unwritten.length <= 1) return this.#validate(parts, unwritten[0]);
    const [first, second] = parts as [ShardPart, ShardPart?];
    this.#holds = null;
    const reply = await promisedReply((sink) => {
      if (holds === null && second === undefined) {
        router.writes.send(first.shard, wholeOf(first), this.#deadlineMs, sink);
        return;
      }
      this.applied = new Promise((applied) => {
        const tried = { id: holds?.id ?? null, held: holds?.shards ?? [], applied };
        new TwoPhaseCoordinator(router.writes, [], parts, this.#deadlineMs, sink, tried).begin();
      });
    });
    return reply !== null;
  }

  /** Has no effect after {@link commit} has asked the shards. */
  abandon(): void {
    this.#holds?.release();
    this.#holds = null;
  }

  /**
   * Checks reads without a log entry. A version never recurs, so a key that still has it has had it ever since it was copied. An absent key may
   * have existed in between: `withAbsent` is therefore asked first, and all reads take effect at that moment.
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
    if (router.shardMap.count !== this.#shardCount) return Promise.reject(misplacedError(shard));
    const timeoutMs = Math.max(1, this.#deadlineMs - clock.nowMs());
    return new Promise((reply, fail) =>
      router.readStep(shard, query, consistency, timeoutMs, { reply, fail }),
    );
  }
}

export function timedOut(): CremaError {
  return new CremaError("CREMA_TIMEOUT", "the cross-shard request timed out; nothing was changed", {
    retryable: true,
  });
}
