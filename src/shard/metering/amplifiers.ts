/** Commands that can make a shard grow by much more than they carry. The meter checks their growth while they are applied. */
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { callSpec, checkedCall } from "../execution/command-table.ts";
import type { MadeValue } from "../execution/shard-command.ts";
import { type Growth, growthOfValue, NO_GROWTH, valueBytes } from "../growth.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { SingleOp, Step } from "../transactions/step.ts";

/** Scripts are not meant: their growth cannot be estimated. */
export function amplifies(command: SingleOp): boolean {
  if (command.type !== "call") return command.type === "set-bit" || command.type === "set-range";
  const spec = callSpec(command.args[0] ?? "");
  return spec?.copies === true || spec?.makes !== undefined;
}

/**
 * The growth of `steps` that is known in advance: that of values whose size follows from the arguments and the present state. A key that
 * several steps write counts once.
 */
export function certainGrowthOf(shard: ShardState, steps: readonly Step[]): Growth {
  let sizes: Map<string, number> | null = null;
  for (const { command } of steps) {
    const made = command === null ? undefined : madeBy(shard, command);
    if (made === undefined) continue;
    sizes ??= new Map();
    sizes.set(made.key, Math.max(sizes.get(made.key) ?? 0, made.bytes));
  }
  if (sizes === null) return NO_GROWTH;
  const sum = { bytes: 0, entries: 0 };
  for (const [key, bytes] of sizes) {
    const growth = growthOfValue(shard, key, bytes);
    sum.bytes += growth.bytes;
    sum.entries += growth.entries;
  }
  return sum;
}

function madeBy(shard: ShardState, command: SingleOp): MadeValue | undefined {
  if (command.type === "call") {
    const spec = checkedCall(command.args);
    return spec instanceof ErrorReply ? undefined : spec.makes?.(shard, command.args);
  }
  if (command.type !== "set-bit" && command.type !== "set-range") return undefined;
  const { key, offset } = command;
  const end = command.type === "set-bit" ? Math.floor(offset / 8) + 1 : offset + command.value.length;
  return { key, bytes: Math.max(valueBytes(shard, key), Math.min(end, VALUE_BYTES_MAX)) };
}
