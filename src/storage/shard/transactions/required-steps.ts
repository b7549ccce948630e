/**
 * The reply of a transaction whose required step was refused. It counts as a rollback, so that every route of transactions passes it on
 * like the error of a limit. Its text carries the key and the refusal of the step.
 */
import type { ShardCommands } from "../execution/command-table.ts";
import { rolledBack } from "../metering/limit-replies.ts";
import { ErrorReply, FAULTS, type Reply } from "../reply.ts";
import { REFUSAL_PREFIX } from "./refusals.ts";
import { firstKeyOf, type Step } from "./step.ts";

export function hasRequiredStep(steps: readonly Step[]): boolean {
  return steps.some(({ isRequired }) => isRequired);
}

/** Returns the reply for the first required step that was refused, or null. */
export function refusalOfRequired(
  steps: readonly Step[],
  replies: readonly Reply[],
  commands: ShardCommands,
): ErrorReply | null {
  for (const [at, step] of steps.entries()) {
    const fault = step.isRequired ? faultOf(step, replies[at] ?? null) : null;
    if (fault !== null)
      return rolledBack(
        REFUSAL_PREFIX + JSON.stringify([firstKeyOf([step], commands) ?? "", fault.code, fault.text]),
      );
  }
  return null;
}

function faultOf({ query }: Step, reply: Reply): ErrorReply | null {
  // This query reports a collection by a missing value.
  if (query?.type === "get-versioned" && Array.isArray(reply) && reply[0] === null)
    return FAULTS["wrong-type"];
  return reply instanceof ErrorReply && reply.code !== "long-string" ? reply : null;
}
