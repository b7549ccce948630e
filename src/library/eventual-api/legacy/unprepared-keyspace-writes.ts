/**
 * Members of release 0.2.0 cannot prepare and commit a write to an eventual keyspace. They get it in one call, which is not repeated once it
 * may have arrived.
 */
import type { Method } from "../keyspace-calls.ts";
import { type MemberCalls, UnsupportedCallError } from "../member-calls.ts";

/** Sends the write to the members that `error` names as too old. Throws any other `error` again. */
export function retryUnprepared(
  members: MemberCalls,
  method: Method,
  given: readonly unknown[],
  error: unknown,
): Promise<unknown> {
  if (!(error instanceof UnsupportedCallError)) throw error;
  return members.ask(method, given, error.members);
}
