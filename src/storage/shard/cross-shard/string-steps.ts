/** What a step needs of a long string that stays on another node. */
import type { CommandInvocation } from "../execution/shard-context.ts";
import type { Step } from "../transactions/step.ts";

const IGNORING_VALUES: ReadonlySet<string> = new Set([
  "delete",
  "exists",
  "expire",
  "expiry",
  "persist",
  "set-many",
  "ttl",
  "type-of",
  "versions",
]);

/** Whether the step has the same effect on a placeholder. */
export function ignoresValue({ command, query }: Step): boolean {
  return command?.type === "set" ? !command.returnOld : IGNORING_VALUES.has((command ?? query)?.type ?? "");
}

/** The call by which a replica tries a step on a part of a string; null for other steps. @see tried-call.ts */
export function partialCallOf({ command, query }: Step): CommandInvocation | null {
  const op = command ?? query;
  switch (op?.type) {
    case "append":
      return typeof op.value === "string" ? { args: ["APPEND", op.key, op.value] } : null;
    case "set-range":
      return typeof op.value === "string"
        ? { args: ["SETRANGE", op.key, String(op.offset), op.value] }
        : null;
    case "set-bit":
      return { args: ["SETBIT", op.key, String(op.offset), String(op.bit)] };
    case "get-range":
      return { args: ["GETRANGE", op.key, String(op.first), String(op.last)] };
    case "length":
      return { args: ["STRLEN", op.key] };
    default:
      return null;
  }
}
