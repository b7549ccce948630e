import { checkedCommand, type ShardCommands } from "../execution/command-table.ts";
import { nameOfCall } from "../execution/encoded-call.ts";
import type { MadeValue } from "../execution/shard-command.ts";
import { type Growth, growthOfValue, NO_GROWTH } from "../growth.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { type SingleOp, type Step, singleOpSpec } from "../transactions/step.ts";

/** Whether `command` can store much more than its own size. Scripts are excluded, because their growth cannot be estimated. */
export function amplifies(command: SingleOp, commands: ShardCommands): boolean {
  if (command.type !== "call") return singleOpSpec(command).makes !== undefined;
  const spec = commands.find(nameOfCall(command));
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
    const spec = checkedCommand(shard.commands, command);
    return spec instanceof ErrorReply ? undefined : spec.makes?.(shard, command.args);
  }
  return singleOpSpec(command).makes?.(shard, command);
}
