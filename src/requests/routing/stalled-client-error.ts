/** Separates requests that timed out because their own program was not running from those that the cluster failed to answer. */
import { CremaError } from "../../foundation/base/errors.ts";

/** A shorter delay of a timer is usual on a busy machine. */
const BLOCKED_MS_MIN = 100;

/** A missed deadline of a `CremaClient` whose event loop was blocked. It keeps the code and the flags of the original error. */
export class StalledClientError extends CremaError {}

/** Returns the error for a request that failed with `error` in a check of deadlines that ran `lateMs` late. */
export function attributeTimeout(error: CremaError, lateMs: number): CremaError {
  const { code, retryable, ambiguous } = error;
  if (lateMs < BLOCKED_MS_MIN || (code !== "CREMA_NO_LEADER" && code !== "CREMA_TIMEOUT")) return error;
  const outcome = ambiguous ? "the write may or may not have been applied" : "nothing was changed";
  const message = `the deadline passed while the event loop of this client was blocked for ${Math.round(lateMs)} ms; ${outcome}`;
  return new StalledClientError(code, message, { retryable, ambiguous, cause: error });
}
