/**
 * Errors of calls that consist of several writes. `ambiguous: false` promises that the whole call changed nothing, so the failure of one write
 * becomes ambiguous as soon as another one was, or may have been, applied.
 */
import { CremaError } from "./errors.ts";

const OTHERS_APPLIED = "other writes of this call may have been applied";

/** `error` as an ambiguous error. `what` says what may have changed. */
export function mayHaveChanged(error: CremaError, what: string = OTHERS_APPLIED): CremaError {
  if (error.ambiguous) return error;
  const reason = error.message.replace(/[;:] nothing was changed.*$/, "");
  return new CremaError(error.code, `${reason}; ${what}`, { ambiguous: true, cause: error });
}

/** Returns the error to throw after some writes of a call were applied: a `CremaError` becomes ambiguous, and others stay unchanged. */
export function afterWrites(error: unknown): unknown {
  return error instanceof CremaError ? mayHaveChanged(error) : error;
}

/**
 * `Promise.all` for the writes of one call. Waits for all of them and rejects with the first failure, which is ambiguous unless all failed
 * without a change. `hasBegun`: earlier writes of the call were applied.
 */
export async function allWrites<Result>(
  writes: readonly Promise<Result>[],
  hasBegun = false,
): Promise<Result[]> {
  const results: Result[] = [];
  const failures: unknown[] = [];
  for (const outcome of await Promise.allSettled(writes)) {
    if (outcome.status === "fulfilled") results.push(outcome.value);
    else failures.push(outcome.reason);
  }
  if (failures.length === 0) return results;
  const isPartial =
    hasBegun ||
    results.length > 0 ||
    failures.some((error) => error instanceof CremaError && error.ambiguous);
  throw isPartial ? afterWrites(failures[0]) : failures[0];
}
