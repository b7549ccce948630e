/** Chooses how a transaction is committed: as one log entry, by two-phase commit, or by cross-shard execution. */
import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { COMMAND_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import { detachValues, hasLongValue } from "../../../storage/shard/long-strings/op-values.ts";
import { needsOtherShards } from "../../../storage/shard/reply.ts";
import { overdueOf, type ReplySink, type TransactionStep } from "../../../storage/shard/shard-api.ts";
import { extraTimeMs, operationsIn } from "../../../storage/shard/transactions/extra-time.ts";
import { isBounded } from "../../../storage/shard/transactions/journaling.ts";
import { EXTRA_MS_MAX, type PartOptions } from "../../../storage/shard/transactions/part-options.ts";
import { isScript, keysOfSteps, type Step } from "../../../storage/shard/transactions/step.ts";
import type { RequestApi } from "../../contracts/request-api.ts";
import { commandBytes, limitError } from "../../replica/request-limits.ts";
import type { CrossShardPrefixes } from "../cross-shard-prefixes.ts";
import { type UploadDeps, upload } from "../long-strings/upload.ts";
import type { Handover } from "../splits/handover.ts";
import { replanJob } from "../splits/replan.ts";
import type { CrossShardApi } from "./cross-shard-api.ts";
import { partsOf, type ShardPart, wholeOf } from "./shard-parts.ts";
import { TwoPhaseCoordinator } from "./two-phase-coordinator.ts";

export interface RouteDeps extends Pick<RequestApi, "write">, UploadDeps {
  readonly handover: Pick<Handover, "readdress">;
  readonly crossShard: CrossShardApi | null;
  readonly prefixes: CrossShardPrefixes;
}

/** Starts `job`, or returns why it cannot. `isExclusive`: see `HandoverDeps.transact`. */
export function startTransaction(
  router: RouteDeps,
  job: Job,
  timeoutMs: number,
  sink: ReplySink,
  isExclusive = false,
): CremaError | null {
  const { steps, conditions } = job;
  if (steps.some(({ shard }) => shard === ANY_SHARD)) return execute(router, job, false, timeoutMs, sink);
  // A script may use keys of any shard. A single-shard transaction can then be undone, but a prepared part cannot.
  const mayLeave = steps.some(isScript) && router.crossShard?.canRun(steps) === true;
  const isConfined = !mayLeave && steps.some(isScript);
  const parts = partsOf(isConfined ? steps.map(confineScript) : steps, conditions);
  const [first, second] = parts;
  const sizes = parts.map((part) => commandBytes(wholeOf(part)));
  const hasLongValues =
    sizes.some((bytes) => bytes > VALUE_BYTES_MAX) && steps.some(({ command }) => hasLongValue(command));
  if (hasLongValues) {
    const refused = firstLimitError(router, parts.map(withoutLongValues));
    if (refused === null && !mayLeave) {
      const { extraMs = 0, ...options } = optionsOf(steps, sizes);
      const deadlineMs = router.writes.nowMs + Math.min(EXTRA_MS_MAX, timeoutMs + extraMs);
      const retrying = retryingSink(router, job, deadlineMs, sink, isExclusive);
      upload(router, { ...job, parts, options, timeoutMs, deadlineMs }).then(retrying.reply, retrying.fail);
      return null;
    }
  }
  const needsStaging =
    (hasLongValues || sizes.some((bytes) => bytes > COMMAND_BYTES_MAX)) &&
    // A trial does not know the versions that its writes will get.
    steps.every(({ command, ignoresVersion }) => command === null || ignoresVersion === true) &&
    // It has no copy of the lock table either.
    conditions.every(({ ticket }) => ticket === undefined) &&
    router.crossShard?.canRun(steps) === true;
  if (first === undefined) {
    sink.reply([]);
  } else if (needsStaging) {
    return execute(router, job, false, timeoutMs, sink);
  } else if (second === undefined) {
    const deadlineMs = router.writes.nowMs + timeoutMs;
    const again = (): void => router.crossShard?.run(job, false, deadlineMs - router.writes.nowMs, sink);
    const checking: ReplySink = {
      origin: sink.origin,
      reply: (reply) => (needsOtherShards(reply) ? again() : sink.reply(reply)),
      fail: (error) => sink.fail(error),
    };
    const own = mayLeave ? checking : sink;
    if (!isExclusive) router.write(first.shard, wholeOf(first), timeoutMs, own);
    else
      router.writes.send(
        first.shard,
        wholeOf(first),
        deadlineMs,
        retryingSink(router, job, deadlineMs, own, true),
      );
  } else if (mayLeave) {
    return execute(router, job, false, timeoutMs, sink);
  } else {
    const refused = firstLimitError(router, parts);
    if (refused !== null) return refused;
    router.prefixes.note(keysOfSteps(steps, router.commands) ?? []);
    const deadlineMs = router.writes.nowMs + timeoutMs;
    const retrying = retryingSink(router, job, deadlineMs, sink, isExclusive);
    const options = optionsOf(steps, sizes);
    new TwoPhaseCoordinator(router.writes, steps, parts, deadlineMs, retrying, null, options).begin();
  }
  return null;
}

function firstLimitError(router: RouteDeps, parts: readonly ShardPart[]): CremaError | null {
  let refused: CremaError | null = null;
  for (const part of parts) refused ??= limitError(wholeOf(part), router.commands);
  return refused;
}

function withoutLongValues(part: ShardPart): ShardPart {
  return { ...part, steps: detachValues(part.steps).steps };
}

function confineScript(step: TransactionStep): TransactionStep {
  const { command } = step;
  if (command?.type !== "run-script" && command?.type !== "call-function") return step;
  return { ...step, command: { ...command, order: { ...command.order, isConfined: true } } };
}

function optionsOf(steps: readonly Step[], partSizes: readonly number[]): Partial<PartOptions> {
  const bytes = partSizes.reduce((sum, each) => sum + each, 0);
  return {
    extraMs: extraTimeMs(operationsIn(steps), bytes),
    checksLimits:
      steps.some(({ command }) => command !== null) &&
      !steps.every((step) => isBounded(step) || step.command?.type === "set-many"),
  };
}

/** Reroutes a job that was routed with `formerCount` shards, and passes it to {@link startTransaction}. */
export function restartTransaction(
  router: RouteDeps,
  former: Job,
  formerCount: number,
  deadlineMs: number,
  sink: ReplySink,
  isExclusive: boolean,
): void {
  const { shardMap, nowMs } = router.writes;
  const { job, merge } = replanJob(former, formerCount, shardMap, router.commands);
  const merging: ReplySink = {
    reply: (reply) => sink.reply(Array.isArray(reply) ? merge(reply) : reply),
    fail: (error) => sink.fail(error),
    ...overdueOf(sink),
  };
  const refused = startTransaction(router, job, Math.max(1, deadlineMs - nowMs), merging, isExclusive);
  if (refused !== null) sink.fail(refused);
}

/** A sink that starts `job` again if a split or a merge has made a shard refuse it. */
function retryingSink(
  router: RouteDeps,
  job: Job,
  deadlineMs: number,
  sink: ReplySink,
  isExclusive: boolean,
): ReplySink {
  const { writes, commands } = router;
  const { count, version } = writes.shardMap;
  const hasMoved = (): boolean => {
    const shardsOf = ({ steps, conditions }: Job): string =>
      [...steps, ...conditions].map(({ shard }) => shard).join();
    const { shardMap } = writes;
    return (
      shardMap.version !== version || shardsOf(replanJob(job, 0, shardMap, commands).job) !== shardsOf(job)
    );
  };
  return {
    reply: (reply) => sink.reply(reply),
    fail(error) {
      if (error.code !== "CREMA_MISPLACED" || !hasMoved()) sink.fail(error);
      else if (isExclusive) restartTransaction(router, job, count, deadlineMs, sink, true);
      else router.handover.readdress({ job, deadlineMs, sink }, count);
    },
    ...overdueOf(sink),
  };
}

/** Wraps one command or query in a job, and returns it with a sink that unwraps the reply. */
export function spreadStep(
  step: Step,
  sink: ReplySink,
  shard: ShardId = ANY_SHARD,
): { readonly job: Job; readonly sink: ReplySink } {
  return {
    job: { steps: [{ ...step, shard }], conditions: [] },
    sink: {
      reply: (replies) => sink.reply(Array.isArray(replies) ? (replies[0] ?? null) : replies),
      fail: (error) => sink.fail(error),
      isAbandoned: () => sink.isAbandoned?.() === true,
      ...overdueOf(sink),
    },
  };
}

/** Starts `job` by cross-shard execution, or returns why it cannot. */
export function execute(
  { crossShard }: RouteDeps,
  job: Job,
  mayBeStale: boolean,
  timeoutMs: number,
  sink: ReplySink,
): CremaError | null {
  if (crossShard === null) return new CremaError("CREMA_INTERNAL", "only a member runs cross-shard commands");
  crossShard.run(job, mayBeStale, timeoutMs, sink);
  return null;
}
