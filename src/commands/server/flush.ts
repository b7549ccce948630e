/** FLUSHALL and FLUSHDB: remove every key, or every key of one database, on every shard. ASYNC and SYNC are accepted; the answer always means done. */

import { clearing } from "../../shard/log-op.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { SYNTAX_ERROR } from "../replies/error-text.ts";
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
    differences: "Atomic per shard. OK means that every shard was flushed.",
    run(call) {
      const option = call.args[1]?.toUpperCase();
      if (call.args.length > 2 || (option !== undefined && option !== "ASYNC" && option !== "SYNC")) {
        call.refuse(SYNTAX_ERROR);
        return;
      }
      const { door, timeoutMs } = call;
      const command = clearing(door, name === "flushdb" ? call.database : null);
      gather(
        call,
        allShards(door),
        (shard, sink) => door.write(shard, command, timeoutMs, sink),
        () => call.ok(),
      );
    },
  });
}
