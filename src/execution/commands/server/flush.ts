/** FLUSHALL and FLUSHDB: remove every key, or every key of one database, on all shards at one moment. ASYNC and SYNC are accepted; the answer always means done. */

import type { SingleOp } from "../../../storage/shard/transactions/step.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { SYNTAX_ERROR } from "../replies/error-text.ts";
import { commitSteps } from "../shared/cross-shard.ts";
import { allShards, gather } from "../shared/scatter-gather.ts";

export const FLUSHALL = flushSpec("flushall", "Removes all keys from all databases.");
export const FLUSHDB = flushSpec("flushdb", "Removes all keys from the current database.");

function flushSpec(name: string, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: -1,
    flags: ["write"],
    keys: NO_KEYS,
    family: "keyspace",
    order: "alone",
    group: "server",
    categories: ["keyspace", "dangerous"],
    syntax: "[ASYNC|SYNC]",
    summary,
    run(context) {
      const option = context.args[1]?.toUpperCase();
      if (context.args.length > 2 || (option !== undefined && option !== "ASYNC" && option !== "SYNC")) {
        context.refuse(SYNTAX_ERROR);
        return;
      }
      const { shardApi, database, timeoutMs } = context;
      const command: SingleOp =
        name === "flushdb" ? { type: "clear-database", database } : { type: "clear-all" };
      const ok = (): void => context.ok();
      const shards = allShards(shardApi);
      if (shardApi.transact === null)
        gather(context, shards, (shard, sink) => shardApi.write(shard, command, timeoutMs, sink), ok);
      else
        commitSteps(
          context,
          shards.map((shard) => ({ shard, command, query: null })),
          ok,
        );
    },
  });
}
