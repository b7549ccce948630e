/** How long a call will take on a shard as it is now. */
import { SCRIPT_MEMBERS_MAX } from "../../base/limits.ts";
import { ErrorReply, refusal } from "../reply.ts";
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

export const TOO_LONG_FOR_SCRIPT = refusal(
  `ERR one command of a script tells up to ${SCRIPT_MEMBERS_MAX} members, and looks for or changes a quarter of that: use ranges, or call it outside of the script`,
);

export function isTooLongForScript(shard: ShardState, call: CommandInvocation): boolean {
  return effortOf(shard, call) > SCRIPT_MEMBERS_MAX;
}

/** Whether `call` is worth pauses. */
export function isLong(shard: ShardState, call: CommandInvocation): boolean {
  return effortOf(shard, call) > EFFORT_AT_ONCE_MAX;
}
