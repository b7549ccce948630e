/** A request to one shard that a split has turned into a transaction. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { RoutedRequest } from "../pending-request.ts";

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
