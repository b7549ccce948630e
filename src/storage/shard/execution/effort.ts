import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { refusalOfMembers } from "../migration/script-members.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { checkedCommand } from "./command-table.ts";
import { EFFORT_AT_ONCE_MAX } from "./incremental.ts";
import { type CommandInvocation, ShardContext } from "./shard-context.ts";

/** As `ShardCommand.effort` has it; 0 for a call that is never long, or refused. */
export function effortOf(shard: ShardState, call: CommandInvocation): number {
  const spec = checkedCommand(shard.commands, call);
  if (spec instanceof ErrorReply || spec.effort === undefined) return 0;
  return spec.effort(new ShardContext(shard, call, false));
}

/** Why a script may not make `call`, apart from its price; null if it may. */
export function refusalInScript(shard: ShardState, call: CommandInvocation): ErrorReply | null {
  return shard.entry.allows(STORED_SINCE.largerScripts) ? null : refusalOfMembers(effortOf(shard, call));
}

/** Whether `call` is worth pauses. */
export function isLong(shard: ShardState, call: CommandInvocation): boolean {
  return effortOf(shard, call) > EFFORT_AT_ONCE_MAX;
}
