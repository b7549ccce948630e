import { carryInvocation, readCall, writeArguments } from "../execution/command-codec.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { runCall } from "../execution/run-command.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { lookUpMany } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { ErrorReply, refusal } from "../reply.ts";

/**
 * One of Redis' commands on collections that only read, with its own arguments, name first. Reply: as it declares, or a
 * fault. Needs `SINCE.collections`.
 */
export interface CallQuery extends CommandInvocation {
  readonly type: "call";
}

export const callQuery: QuerySpec<CallQuery> = {
  type: "call",
  tag: 20,
  uses: true,
  write: writeArguments,
  read: readCall,
  carry: ({ args }, payload, commands) => carryInvocation(args, payload, commands),
  answer({ shard }, query, nowMs) {
    const { args } = query;
    const spec = checkedCommand(shard.commands, args);
    if (spec instanceof ErrorReply) return spec;
    if (!spec.flags.includes("readonly"))
      return refusal(`ERR '${spec.name}' changes data and cannot be asked`);
    const keys = keyPositions(spec, args).map((at) => args[at] as string);
    const found = lookUpMany(shard, keys, nowMs);
    return found instanceof ExpiredFirst ? found : runCall(shard, spec, query, false);
  },
};
