/** One atomic request of a simulated Redis client, and how its replies are classified. */
import { type Reply, ReplyError } from "../../streams/import/resp/reply-parser.ts";
import type { Feature } from "../mix/features.ts";
import type { Command } from "./redis-model.ts";

export interface Operation {
  /** One command, or those from MULTI to EXEC. */
  readonly commands: readonly Command[];
  readonly feature?: Feature | undefined;
  /** Called in the order of the pipeline with the last reply, unless the operation has failed. Returns what is wrong, or null. */
  check(reply: Reply): string | null;
}

/** `refused` and `rolled-back` have changed nothing. After `unknown`, the model cannot tell what the keys hold. */
export type Outcome = "replied" | "refused" | "rolled-back" | "unknown";

/** The errors that faults and full nodes explain. */
const REFUSAL = /^(CLUSTERDOWN|BUSY|TIMEOUT|MISCONF|OOM|EXECABORT) |^ERR the node (is |was )?closed/;

/** Classifies a reply. `mayBeMisplaced` is set if placement rules change; a split alone must never cause TRYAGAIN. */
export function outcomeOfReply(reply: Reply, mayBeMisplaced: boolean): Outcome {
  // At the memory limit, single commands of a script or transaction fail, as in Redis.
  if (Array.isArray(reply)) return textOf(reply).includes('"-OOM ') ? "unknown" : "replied";
  if (!(reply instanceof ReplyError)) return "replied";
  const { message } = reply;
  if (message.includes("(rolled back")) return "rolled-back";
  if (message.includes("(ambiguous") || /^OOM .*script/.test(message)) return "unknown";
  return REFUSAL.test(message) || (mayBeMisplaced && message.startsWith("TRYAGAIN")) ? "refused" : "replied";
}

/** Returns a message for {@link Operation.check} if `reply` differs from `expected`, and otherwise null. */
export function mismatch(reply: Reply, expected: Reply): string | null {
  return textOf(reply) === textOf(expected) ? null : `expected ${textOf(expected)}`;
}

/** Serialises a reply, so that equal replies give equal strings. */
export function textOf(reply: Reply): string {
  return JSON.stringify(reply, (_, value) => (value instanceof ReplyError ? `-${value.message}` : value));
}
