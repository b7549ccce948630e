/** SWAPDB: two databases change their places, on all shards at one moment. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { DATABASE_OUT_OF_RANGE, databaseArgument } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { replyArray } from "../replies/reply-forms.ts";
import { transactOf } from "../shared/cross-shard.ts";
import { SEE_DATABASES } from "../shared/differences.ts";
import { parseInteger } from "../shared/number-arguments.ts";
import { allShards, gather, mergeUnlessRefused } from "../shared/scatter-gather.ts";

export const SWAPDB = defineCommand({
  name: "swapdb",
  executes: "node",
  arity: 3,
  flags: ["write", "fast"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "server",
  categories: ["keyspace", "dangerous"],
  syntax: "index1 index2",
  summary: "Swaps two Redis databases.",
  differences: SEE_DATABASES,
  run(context) {
    const { shardApi, timeoutMs } = context;
    const which = parseInteger(context.arg(1)) === null ? "first" : "second";
    if (which === "first" || parseInteger(context.arg(2)) === null) {
      context.refuse(`ERR invalid ${which} DB index`);
      return;
    }
    const first = databaseArgument(context.arg(1));
    const second = databaseArgument(context.arg(2));
    if (typeof first === "string" || typeof second === "string") {
      context.refuse(DATABASE_OUT_OF_RANGE);
      return;
    }
    const command = { type: "swap-databases", first, second } as const;
    const shards = allShards(shardApi);
    const transact = transactOf(context);
    if (transact === null) {
      const ask = (shard: ShardId, sink: ReplySink): void => shardApi.write(shard, command, timeoutMs, sink);
      gather(context, shards, ask, () => context.ok());
      return;
    }
    const steps = shards.map((shard) => ({ shard, command, query: null }));
    transact(steps, [], timeoutMs, {
      reply: (value) =>
        value instanceof ErrorReply
          ? context.reply(value)
          : mergeUnlessRefused(context, replyArray(value), () => context.ok()),
      fail: (error) => context.fail(error),
    });
  },
});
