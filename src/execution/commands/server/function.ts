/**
 * FUNCTION: libraries of functions that clients call by name. All shards change theirs at one moment, so that each has the same ones and any can be
 * asked for them.
 */

import { shardId } from "../../../foundation/base/ids.ts";
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { dumpOfLibraries, librariesFrom } from "../../../storage/rdb/libraries-dump.ts";
import type { ChangeLibrariesOp } from "../../../storage/shard/ops/functions.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import type { Subcommands } from "../command-spec.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { libraryTooLarge } from "../replies/error-text.ts";
import { bulkForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf } from "../shared/cross-shard.ts";
import { allShards, gather } from "../shared/scatter-gather.ts";
import { runSubcommand } from "../subcommands.ts";
import { listLibraries, tellStatistics } from "./function-list.ts";

export const FUNCTION = defineCommand({
  name: "function",
  executes: "node",
  arity: -2,
  flags: ["noscript"],
  keys: NO_KEYS,
  family: "keyspace",
  // What follows may call a function, on any shard.
  order: "alone",
  group: "scripting",
  syntax: "",
  summary: "A container for function commands.",
  differences: "See [functions](#functions). KILL never finds a running function.",
  subcommands: () => SUBCOMMANDS,
  run: (context) => runSubcommand(context, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands = {
  delete: {
    arity: 3,
    usage: "DELETE <library name>",
    summary: "Delete a library and its functions.",
    writes: true,
    run: (context) => change(context, { removed: [context.arg(2)] }, () => context.ok()),
  },
  dump: {
    arity: 2,
    usage: "DUMP",
    summary: "Return a serialized copy of all libraries for FUNCTION RESTORE.",
    run: (context) =>
      read(context, (libraries) => {
        const sources = libraries.map((library) => String(replyArray(library)[1]));
        context.answer(bulkForm, dumpOfLibraries(sources));
      }),
  },
  flush: {
    arity: -2,
    usage: "FLUSH [ASYNC|SYNC]",
    summary: "Delete all libraries.",
    writes: true,
    run: flush,
  },
  kill: {
    arity: 2,
    usage: "KILL",
    summary: "Kill the function that is running.",
    // As a script, a function runs within one turn of each replica.
    run: (context) => context.refuse("NOTBUSY No scripts in execution right now."),
  },
  list: {
    arity: -2,
    usage: "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    summary: "Return the libraries, their functions and optionally their code.",
    run: (context) => listLibraries(context, read),
  },
  load: {
    arity: -3,
    usage: "LOAD [REPLACE] <function code>",
    summary: "Create a library from its code.",
    writes: true,
    needsMemory: true,
    run: load,
  },
  restore: {
    arity: -3,
    usage: "RESTORE <dump> [FLUSH|APPEND|REPLACE]",
    summary: "Restore libraries from a dump, adding to or replacing the existing ones.",
    writes: true,
    needsMemory: true,
    run: restore,
  },
  stats: {
    arity: 2,
    usage: "STATS",
    summary: "Return the number of libraries and functions.",
    run: (context) => tellStatistics(context, read),
  },
};

type Wanted = Partial<Omit<ChangeLibrariesOp, "type">>;

/** Changes the libraries of all shards, and calls `done` with the names of those that came. */
function change(
  context: CommandContext,
  wanted: Wanted,
  done: (names: readonly Reply[]) => void,
  refused: (fault: ErrorReply) => void = (fault) => context.reply(fault),
): void {
  const { shardApi, timeoutMs } = context;
  const command = { type: "change-libraries", removed: [], added: [], replaces: false, ...wanted } as const;
  // No log entry can carry a larger source.
  const oversized = command.added.find(({ length }) => length > SCRIPT_BYTES_MAX);
  if (oversized !== undefined) {
    context.refuse(libraryTooLarge(oversized.length));
    return;
  }
  const shards = allShards(shardApi);
  const transact = transactOf(context);
  if (transact === null) {
    // All that a transaction asks for happens at one moment anyway.
    gather(
      context,
      shards,
      (shard, sink) => shardApi.write(shard, command, timeoutMs, sink),
      ([names]) => done(replyArray(names ?? null)),
    );
    return;
  }
  const steps = shards.map((shard) => ({ shard, command, query: null }));
  transact(steps, [], timeoutMs, {
    reply(value) {
      const names = value instanceof ErrorReply ? value : (replyArray(value)[0] ?? null);
      if (names instanceof ErrorReply) refused(names);
      else done(replyArray(names));
    },
    fail: (error) => context.fail(error),
  });
}

/** Gives the libraries to `take`, as the query `libraries` tells them. */
function read(context: CommandContext, take: (libraries: readonly Reply[]) => void): void {
  const { shardApi, consistency, timeoutMs } = context;
  shardApi.read(shardId(0), { type: "libraries" }, consistency, timeoutMs, {
    reply: (value) => (value instanceof ErrorReply ? context.reply(value) : take(replyArray(value))),
    fail: (error) => context.fail(error),
  });
}

function load(context: CommandContext): void {
  const given = context.args.slice(2);
  const source = given.pop() ?? "";
  const unknown = given.find((option) => option.toLowerCase() !== "replace");
  if (unknown !== undefined) context.refuse(`ERR Unknown option given: ${unknown}`);
  else
    change(context, { added: [source], replaces: given.length > 0 }, ([name]) =>
      context.answer(bulkForm, name ?? null),
    );
}

function restore(context: CommandContext): void {
  const [, , dump = "", given, ...more] = context.args;
  const policy = given?.toLowerCase() ?? "append";
  const sources = librariesFrom(dump);
  if (more.length > 0) context.refuse(wrongNumber(context));
  else if (!["flush", "append", "replace"].includes(policy))
    context.refuse("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  else if (sources === null) context.refuse("ERR DUMP payload version or checksum are wrong");
  else {
    const wanted = {
      removed: policy === "flush" ? null : [],
      added: sources,
      replaces: policy === "replace",
    };
    // Here Redis names a library without quotes.
    const refused = ({ text }: ErrorReply): void =>
      context.refuse(text.replace(/^ERR Library '(.*)'/, "ERR Library $1"));
    change(context, wanted, () => context.ok(), refused);
  }
}

function flush(context: CommandContext): void {
  const [, , option, ...more] = context.args;
  if (more.length > 0) context.refuse(wrongNumber(context));
  else if (option !== undefined && !/^(?:a?sync)$/i.test(option))
    context.refuse("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  else change(context, { removed: null }, () => context.ok());
}

function wrongNumber(context: CommandContext): string {
  return `ERR unknown subcommand or wrong number of arguments for '${context.arg(1)}'. Try FUNCTION HELP.`;
}
