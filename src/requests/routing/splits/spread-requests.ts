/** Requests to one shard that a split has spread over several. */
import { CremaError } from "../../../foundation/base/errors.ts";
import { mayHaveChanged } from "../../../foundation/base/partial-writes.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { RoutedRequest } from "../pending-request.ts";
import type { Merge } from "./replan.ts";

/** A sink for each of `requests`. After the last outcome, `sink` gets the merged replies or the first failure. */
export function mergingSinks(
  requests: readonly RoutedRequest[],
  merge: Merge,
  sink: ReplySink,
): readonly ReplySink[] {
  const replies: Reply[] = [];
  const failures: CremaError[] = [];
  let left = requests.length;
  const ended = (): void => {
    if (--left > 0) return;
    const failure = failures.find(({ ambiguous }) => ambiguous) ?? failures[0];
    const isPartial = requests[0]?.kind === "write" && failures.length < requests.length;
    if (failure === undefined) sink.reply(merge(replies));
    else sink.fail(isPartial && !failure.ambiguous ? mayHaveChanged(failure) : failure);
  };
  return requests.map((_, at) => ({
    reply(reply) {
      replies[at] = reply;
      ended();
    },
    fail(error) {
      failures.push(error);
      ended();
    },
  }));
}

/** Wraps `request` in a transaction on its former shard. Also returns the sink for that transaction, which calls `onEnd` first. */
export function spreadJob(
  { shard, command, query, sink, kind }: RoutedRequest,
  onEnd: () => void,
): { readonly job: Job; readonly sink: ReplySink } {
  const ending = (replyOf: (reply: Reply) => Reply): ReplySink => ({
    reply(reply) {
      onEnd();
      sink.reply(replyOf(reply));
    },
    fail(error) {
      onEnd();
      const isUnchanged = kind !== "write" && error.ambiguous;
      sink.fail(isUnchanged ? new CremaError(error.code, error.message, { retryable: true }) : error);
    },
  });
  if (command?.type === "transaction") {
    const steps = command.steps.map((step) => ({ ...step, shard }));
    const conditions = command.conditions.map((condition) => ({ ...condition, shard }));
    return { job: { steps, conditions }, sink: ending((reply) => reply) };
  }
  return {
    job: { steps: [{ shard, command, query } as TransactionStep], conditions: [] },
    sink: ending((replies) =>
      Array.isArray(replies) ? ((replies as readonly Reply[])[0] ?? null) : replies,
    ),
  };
}
