/** How long a call will take on a shard as it is now. */
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { checkedCommand } from "./command-table.ts";
import { EFFORT_AT_ONCE_MAX } from "./incremental.ts";
import { type CommandInvocation, ShardContext } from "./shard-context.ts";

/** As `ShardCommand.effort` has it; 0 for a call that is never long, or refused. */
export function effortOf(shard: ShardState, call: CommandInvocation): number {
  const spec = checkedCommand(shard.commands, call.args);
  if (spec instanceof ErrorReply || spec.effort === undefined) return 0;
  return spec.effort(new ShardContext(shard, call, false));
}

/** Whether `call` is worth pauses. */
export function isLong(shard: ShardState, call: CommandInvocation): boolean {
  return effortOf(shard, call) > EFFORT_AT_ONCE_MAX;
}
