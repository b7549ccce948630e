import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { refusalOfMembers } from "../migration/script-members.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { checkedCommand } from "./command-table.ts";
import { EFFORT_AT_ONCE_MAX } from "./incremental.ts";
import type { ShardCommand } from "./shard-command.ts";
import { type CommandInvocation, ShardContext } from "./shard-context.ts";

/** As `ShardCommand.effort` has it; 0 for a call that is never long, or refused. */
export function effortOf(
  shard: ShardState,
  call: CommandInvocation & { readonly resolved?: ShardCommand },
): number {
  const spec = call.resolved ?? checkedCommand(shard.commands, call);
  if (spec instanceof ErrorReply || spec.effort === undefined) return 0;
  return spec.effort(new ShardContext(shard, call, false));
}

/** Whether {@link refusalInScript} can refuse a call of the current entry. */
export function limitsMembers({ entry }: ShardState): boolean {
  return !entry.allows(STORED_SINCE.largerScripts);
}

/** Why a script may not make `call`, apart from its price; null if it may. */
export function refusalInScript(shard: ShardState, call: CommandInvocation): ErrorReply | null {
  return limitsMembers(shard) ? refusalOfMembers(effortOf(shard, call)) : null;
}

/** Whether `call` is worth pauses. */
export function isLong(shard: ShardState, call: CommandInvocation): boolean {
  return effortOf(shard, call) > EFFORT_AT_ONCE_MAX;
}
