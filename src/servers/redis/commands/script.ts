/** SCRIPT: makes scripts known to all shards, tells which ones are, and forgets them. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { bulkForm, plainForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { allShards, gather } from "../../../execution/commands/shared/scatter-gather.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Request } from "../request.ts";
import { shareChange } from "../workers/share-change.ts";

export const SCRIPT = defineCommand<Request>({
  name: "script",
  executes: "node",
  arity: -2,
  flags: ["noscript"],
  keys: NO_KEYS,
  // Inside MULTI its shards are asked together with all others.
  family: "keyspace",
  // What follows may need the script, on any shard.
  order: "alone",
  group: "scripting",
  syntax: "",
  summary: "A container for Lua scripts management commands.",
  differences:
    "LOAD reaches all shards. KILL never finds a running script, because a script runs within one turn.",
  needsCluster: true,
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  exists: {
    arity: -3,
    usage: "EXISTS <sha1> [<sha1> ...]",
    summary: "Return information about the existence of the scripts in the script cache.",
    run: tellKnown,
  },
  flush: {
    arity: -2,
    usage: "FLUSH [ASYNC|SYNC]",
    summary: "Flush the Lua scripts cache.",
    run: forget,
  },
  kill: {
    arity: 2,
    usage: "KILL",
    summary: "Kill the currently executing Lua script.",
    // A script runs within one turn of each replica, so that nobody can ask while it does.
    run: (request) => request.refuse("NOTBUSY No scripts in execution right now."),
  },
  load: {
    arity: 3,
    usage: "LOAD <script>",
    summary: "Load a script into the scripts cache without executing it.",
    run: load,
  },
};

function load(request: Request): void {
  const { shardApi, timeoutMs, client } = request;
  const source = request.arg(2);
  if (source.length > SCRIPT_BYTES_MAX) {
    request.refuse(
      `ERR a script of ${source.length} bytes is too large: at most ${SCRIPT_BYTES_MAX} are allowed`,
    );
    return;
  }
  const name = client.services.scripts.learn(source);
  const command = { type: "load-script", name, source, isPinned: true } as const;
  gather(
    request,
    allShards(shardApi),
    (shard, sink) => shardApi.write(shard, command, timeoutMs, sink),
    () => request.answer(bulkForm, name),
  );
}

/** A script exists when it runs for all keys: each shard knows it, or would get it from this node or another shard. */
function tellKnown(request: Request): void {
  const { shardApi, consistency, timeoutMs, client } = request;
  const { scripts } = client.services;
  const names = request.args.slice(2).map((name) => name.toLowerCase());
  const shards = allShards(shardApi);
  gather(
    request,
    shards,
    (shard, sink) => shardApi.read(shard, { type: "known-scripts", names }, consistency, timeoutMs, sink),
    (answers) => {
      const known = answers.map(replyArray);
      const runs = (name: string, at: number): boolean =>
        (scripts.needsLookup(name) && known.some((ofShard) => ofShard[at] === 1)) ||
        shards.every((shard) => known[shard]?.[at] === 1 || scripts.textFor(name, shard) !== null);
      request.answer(
        plainForm,
        names.map((name, at) => (runs(name, at) ? 1 : 0)),
      );
    },
  );
}

function forget(request: Request): void {
  const option = request.args[2]?.toUpperCase();
  if (request.args.length > 3 || (option !== undefined && option !== "ASYNC" && option !== "SYNC")) {
    request.refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    return;
  }
  const { shardApi, timeoutMs, client } = request;
  client.services.scripts.clear();
  gather(
    request,
    allShards(shardApi),
    (shard, sink) => shardApi.write(shard, { type: "forget-scripts" }, timeoutMs, sink),
    () => shareChange(request, { type: "forget-scripts" }, () => request.ok()),
  );
}
