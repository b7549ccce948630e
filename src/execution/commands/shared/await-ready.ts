/**
 * `await-ready key command [argument ...]` waits until the blocking `command` would be served from `key`, and takes nothing. Clients cannot send
 * it: a node uses it for blocking commands whose keys are on several shards. Needs `STORED_SINCE.crossShardExecution`.
 *
 * `await-turn` does the same, and its answer also reserves the key. @see blocked-clients.ts
 */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { checkedCommand, type ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import { READ_ONLY_EFFECTS, type ShardCommand } from "../../../storage/shard/execution/shard-command.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";

/** Creates the command `await-ready` or `await-turn`, which can wait for any blocking command in `commands`. */
export function awaitReady(name: string, commands: ShardCommands): ShardCommand {
  const isServed = (context: ShardContext): boolean => {
    const args = context.args.slice(2);
    const spec = checkedCommand(commands, { args });
    if (spec instanceof ErrorReply) return true;
    return spec.waits?.isServed(context.withArguments(args), context.arg(1)) ?? true;
  };
  return waitingCommand(name, isServed);
}

/** Creates an internal command that waits until `isServed` holds for its key, and takes nothing. */
export function waitingCommand(name: string, isServed: (context: ShardContext) => boolean): ShardCommand {
  return {
    ...READ_ONLY_EFFECTS,
    name,
    arity: -3,
    flags: ["readonly", "blocking"],
    group: "generic",
    syntax: "key command [argument [argument ...]]",
    summary: "Waits until a blocking command would be served.",
    since: STORED_SINCE.crossShardExecution,
    firstKey: 1,
    lastKey: 1,
    keyStep: 1,
    findKeys: undefined,
    keyFlags: "RO",
    keyAccess: undefined,
    waits: { forMs: () => 0, ofKey: (args) => args, isServed },
    run: (context) => (isServed(context) ? 1 : null),
  };
}
