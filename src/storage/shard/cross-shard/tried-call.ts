/** Runs a call on the copy of one key. Steps on parts of a string are tried as calls too. @see workspace.ts */
import { STRING_COMMANDS } from "../changes/apply-record.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { runCall } from "../execution/run-command.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { ScanCursors } from "../queries/scan-cursors.ts";
import { getRangeQuery, lengthQuery } from "../queries/strings.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";

/** Runs `call` on the scratch state, and returns its reply. `key` must be the only key of the call. */
export function runTriedCall(scratch: ShardState, key: string, call: CommandInvocation): Reply {
  const { args } = call;
  const [name = "", , first, last] = args;
  const write = STRING_COMMANDS.get(name);
  if (write !== undefined) return write(scratch, key, args);
  if (name === "GETRANGE" || name === "STRLEN") {
    const asked = { shard: scratch, cursors: new ScanCursors() };
    const range = { type: "get-range", key, first: Number(first), last: Number(last) } as const;
    // The query runs at the shard's own machine time, so it never has to wait for an expiry and always returns a reply.
    return (
      name === "STRLEN"
        ? lengthQuery.answer(asked, { type: "length", key }, null)
        : getRangeQuery.answer(asked, range, null)
    ) as Reply;
  }
  const spec = checkedCommand(scratch.commands, { args });
  return spec instanceof ErrorReply ? spec : runCall(scratch, spec, call, true);
}
