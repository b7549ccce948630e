import type { LogOp } from "../log-op.ts";

/**
 * Returns `op` with its scripts marked as short of memory, or null if it has no unmarked script. The leader cannot know whether a script adds
 * or removes data. A marked script starts on a full shard, and is refused only at a command that needs memory.
 */
export function markedShortOfMemory<Op extends LogOp>(op: Op): Op | null {
  if ("order" in op)
    return op.order.isShortOfMemory === true
      ? null
      : { ...op, order: { ...op.order, isShortOfMemory: true } };
  if (!("steps" in op)) return null;
  const steps = op.steps.map((step) => {
    const command = step.command === null ? null : markedShortOfMemory(step.command);
    return command === null ? step : { ...step, command };
  });
  return steps.some((step, at) => step !== op.steps[at]) ? { ...op, steps } : null;
}
