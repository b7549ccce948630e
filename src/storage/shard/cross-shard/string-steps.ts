/**
 * Cross-shard execution does not copy long strings. This file decides whether a step can run without the value, or on a part of
 * it.
 */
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

/**
 * Returns the Redis command with which a replica can try a step on a part of a string, or null if the step has no such form.
 *
 * @see tried-call.ts
 */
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
