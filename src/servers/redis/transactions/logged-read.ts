/**
 * A read as a transaction of its own. It then has a place in the log, and its session stores the reply, so it cannot see a later write of its
 * connection even if it is sent again to a new leader.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Request } from "../request.ts";
import { RecordedSteps } from "./recorded-steps.ts";

export function runLoggedRead(request: Request): void {
  const { shardApi } = request.client;
  const recorded = new RecordedSteps(shardApi);
  request.steps = recorded;
  request.run();
  if (recorded.steps.length === 0) return;
  shardApi.transact(recorded.steps, [], request.timeoutMs, {
    reply: (replies) => (Array.isArray(replies) ? recorded.answer(replies) : request.reply(replies)),
    fail: (error) =>
      request.fail(
        error.ambiguous
          ? new CremaError(error.code, "the read was not answered in time", { retryable: true, cause: error })
          : error,
      ),
  });
}
