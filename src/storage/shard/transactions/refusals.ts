/** The refusals of required steps, as a program reads them. A client loads this file before it connects, so it imports no operation. */
import { ErrorReply, type ErrorReplyCode, type Reply, refusal } from "../reply.ts";

export const REFUSAL_PREFIX = "REFUSED ";

/** The refusal of a step that is a guard. Its transaction counts as one whose condition has failed. */
export const GUARD_FAILED = refusal("ERR the guard does not hold");

/** Returns the key and the fault in a refusal, or null for any other reply. */
export function parseRefusal(reply: Reply): { readonly key: string; readonly fault: ErrorReply } | null {
  if (!(reply instanceof ErrorReply && reply.text.startsWith(REFUSAL_PREFIX))) return null;
  const json = reply.text.slice(REFUSAL_PREFIX.length, reply.text.lastIndexOf("]") + 1);
  const [key, code, text] = JSON.parse(json) as [string, ErrorReplyCode, string];
  return { key, fault: new ErrorReply(code, text) };
}
