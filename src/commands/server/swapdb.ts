/** SWAPDB: two databases change their places, on all shards at one moment. */

import { SINCE } from "../../base/cluster-version.ts";
import type { ShardId } from "../../base/ids.ts";
import { ErrorReply } from "../../shard/reply.ts";
import type { ReplySink } from "../../shard/shard-api.ts";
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
  since: SINCE.databases,
  run(call) {
    const { door, timeoutMs } = call;
    const which = parseInteger(call.arg(1)) === null ? "first" : "second";
    if (which === "first" || parseInteger(call.arg(2)) === null) {
      call.refuse(`ERR invalid ${which} DB index`);
      return;
    }
    const first = databaseArgument(call.arg(1));
    const second = databaseArgument(call.arg(2));
    if (typeof first === "string" || typeof second === "string") {
      call.refuse(DATABASE_OUT_OF_RANGE);
      return;
    }
    const command = { type: "swap-databases", first, second } as const;
    const shards = allShards(door);
    const transact = transactOf(call);
    if (transact === null) {
      const ask = (shard: ShardId, sink: ReplySink): void => door.write(shard, command, timeoutMs, sink);
      gather(call, shards, ask, () => call.ok());
      return;
    }
    const steps = shards.map((shard) => ({ shard, command, query: null }));
    transact(steps, [], timeoutMs, {
      reply: (value) =>
        value instanceof ErrorReply
          ? call.reply(value)
          : mergeUnlessRefused(call, replyArray(value), () => call.ok()),
      fail: (error) => call.fail(error),
    });
  },
});
