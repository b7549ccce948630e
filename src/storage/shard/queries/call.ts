import { carryInvocation, readCall, writeArguments } from "../execution/command-codec.ts";
import { hasOnlyFirstKey, keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { runCall } from "../execution/run-command.ts";
import type { ShardCommand } from "../execution/shard-command.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { lookUp, lookUpMany } from "../key-lookup.ts";
import type { QuerySpec } from "../query-spec.ts";
import { ErrorReply, refusal } from "../reply.ts";
import { dueFirst } from "./key-listing.ts";

/**
 * One of Redis' commands on collections that only read, with its own arguments, name first. Reply: as it declares, or a
 * fault.
 */
export interface CallQuery extends CommandInvocation {
  readonly type: "call";
  /** @see CallOp.resolved */
  readonly resolved?: ShardCommand;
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
    const spec = query.resolved ?? checkedCommand(shard.commands, query);
    if (spec instanceof ErrorReply) return spec;
    if (!spec.flags.includes("readonly"))
      return refusal(`ERR '${spec.name}' changes data and cannot be asked`);
    const found = hasOnlyFirstKey(spec)
      ? lookUp(shard, args[1] as string, nowMs)
      : lookUpMany(
          shard,
          keyPositions(spec, args).map((at) => args[at] as string),
          nowMs,
        );
    if (found instanceof ExpiredFirst) return found;
    // Patterns can name any key of the shard.
    const due = (spec.findPatterns?.(args).length ?? 0) > 0 ? dueFirst(shard, nowMs) : null;
    if (due !== null) return due;
    // Nothing in the hash expires until `nowMs`, but its fields have less time left.
    if (nowMs !== null && shard.keyspace.fieldExpiries.size !== 0 && spec.group === "hash")
      return shard.readAt(nowMs, () => runCall(shard, spec, query, false));
    return runCall(shard, spec, query, false);
  },
};
