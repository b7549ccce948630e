/**
 * A read as a transaction of its own. It then has a place in the log, and its session stores the reply, so it cannot see a later write of its
 * connection even if it is sent again to a new leader.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Request } from "../request.ts";
import { RecordedSteps } from "../transactions/recorded-steps.ts";

export function runLoggedRead(request: Request): void {
  const { shardApi } = request.client;
  const recorded = new RecordedSteps(shardApi);
  request.steps = recorded;
  request.run();
  if (recorded.steps.length === 0) return;
  const sink = loggedReadSink(request, (replies) => recorded.answer(replies));
  shardApi.transact(recorded.steps, [], request.timeoutMs, sink);
}

/** Returns the sink for the transaction of `read`. Its failure is never ambiguous, because it changes nothing. */
export function loggedReadSink(read: ReplySink, onReplies: (replies: readonly Reply[]) => void): ReplySink {
  return {
    origin: read.origin,
    reply: (replies) => (Array.isArray(replies) ? onReplies(replies) : read.reply(replies)),
    fail: (error) => read.fail(asFailureOfRead(error)),
  };
}

/** Returns the error of a transaction as it applies to a read among its steps. */
export function asFailureOfRead(error: CremaError): CremaError {
  if (!error.ambiguous) return error;
  return new CremaError(error.code, "the read was not answered in time", { retryable: true, cause: error });
}
