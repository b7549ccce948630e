/** The outcome of a call that consists of several writes or attempts. Its error has `ambiguous: false` only if none of them changed anything. */
import { CremaError } from "../../foundation/base/errors.ts";

/** Waits for all `writes`. Rejects with the first failure, marked as ambiguous if any of them may have been applied. */
export async function allWrites<Result>(writes: readonly Promise<Result>[]): Promise<Result[]> {
  const outcomes = await Promise.allSettled(writes);
  const results = outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
  const errors = outcomes.flatMap((outcome): unknown[] =>
    outcome.status === "rejected" ? [outcome.reason] : [],
  );
  if (errors.length === 0) return results;
  const hasChanged =
    results.length > 0 || errors.some((error) => error instanceof CremaError && error.ambiguous);
  throw hasChanged ? asAmbiguous(errors[0], "some of the writes were applied") : errors[0];
}

/** Returns `error` marked as ambiguous. If it was not yet, `why` is appended to its message. */
export function asAmbiguous(error: unknown, why: string): unknown {
  if (!(error instanceof CremaError) || error.ambiguous) return error;
  const { code, message, retryable } = error;
  return new CremaError(code, `${message}; ${why}`, { retryable, ambiguous: true, cause: error });
}
