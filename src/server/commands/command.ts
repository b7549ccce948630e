/** COMMAND: the command table, told from the specs themselves. */

import { findCategory } from "../../base/categories.ts";
import { forEachKey, hasKeys, keyFlagsOf } from "../../commands/command-facts.ts";
import type { Subcommands } from "../../commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../commands/define-command.ts";
import { SYNTAX_ERROR } from "../../commands/replies/error-text.ts";
import { integerForm, plainForm, type ReplyForm } from "../../commands/replies/reply-forms.ts";
import type { ReplyWriter } from "../../commands/replies/reply-writer.ts";
import { runSubcommand } from "../../commands/subcommands.ts";
import { arityAllows } from "../../shard/execution/command-metadata.ts";
import { writeCommandDocs } from "../command-docs.ts";
import { categoriesOf, rightsOf } from "../command-rights.ts";
import type { CommandTable, ServerCommand } from "../command-table.ts";
import { namePattern } from "../name-pattern.ts";
import type { Request } from "../request.ts";

export const COMMAND = defineCommand<Request>({
  name: "command",
  executes: "node",
  arity: -1,
  flags: ["loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  categories: ["connection"],
  syntax: "",
  summary: "Returns detailed information about all commands.",
  differences: "No tips or key specifications. DOCS returns the summary, group, arguments and subcommands.",
  subcommands: () => SUBCOMMANDS,
  run(request) {
    if (request.args.length === 1) describe(request, null);
    else runSubcommand(request, SUBCOMMANDS);
  },
});

const SUBCOMMANDS: Subcommands<Request> = {
  count: {
    arity: 2,
    usage: "COUNT",
    summary: "Return the total number of commands in this server.",
    run: (request) => request.answer(integerForm, tableOf(request).entries.length),
  },
  docs: {
    arity: -2,
    usage: "DOCS [<command-name> ...]",
    summary: "Return documentation details about multiple commands.",
    run: document,
  },
  getkeys: {
    arity: -4,
    usage: "GETKEYS <full-command>",
    summary: "Return the keys from a full command.",
    run: (request) => withKeys(request, (_, keys) => request.answer(plainForm, keys)),
  },
  getkeysandflags: {
    arity: -4,
    usage: "GETKEYSANDFLAGS <full-command>",
    summary: "Return the keys from a full command, and what it does with each.",
    run: (request) => withKeys(request, (spec, keys) => replyKeyFlags(request, spec, keys)),
  },
  info: {
    arity: -2,
    usage: "INFO [<command-name> ...]",
    summary: "Return details about multiple commands; all of them when none is given.",
    run: (request) => describe(request, request.args.length === 2 ? null : request.args.slice(2)),
  },
  list: {
    arity: -2,
    usage: "LIST [FILTERBY (MODULE <module-name>|ACLCAT <category>|PATTERN <pattern>)]",
    summary: "Return a list of all commands in this server.",
    run: list,
  },
};

function tableOf(request: Request): CommandTable {
  return request.client.services.commands;
}

/** Answers COMMAND INFO for `names`, null for those unknown; for all commands when `names` is null. */
function describe(request: Request, names: readonly string[] | null): void {
  const table = tableOf(request);
  const specs =
    names === null ? table.entries.map(({ spec }) => spec) : names.map((name) => table.find(name)?.spec);
  const form: ReplyForm = (writer) => {
    writer.array(specs.length);
    for (const spec of specs) writeInfo(writer, spec);
  };
  request.answer(form, null);
}

function writeInfo(writer: ReplyWriter, spec: ServerCommand | undefined): void {
  if (spec === undefined) {
    writer.null();
    return;
  }
  writer.array(10);
  writer.bulk(spec.name);
  writer.integer(spec.arity);
  const isFamily = spec.subcommands !== undefined;
  const movesKeys = spec.findPatterns !== undefined || (spec.findKeys !== undefined && !isFamily);
  const flags = movesKeys ? [...spec.flags, "movablekeys"] : spec.flags;
  writer.set(flags.length);
  for (const flag of flags) writer.simple(flag);
  writer.integer(spec.firstKey);
  writer.integer(spec.lastKey);
  writer.integer(spec.keyStep);
  const categories = categoriesOf(spec);
  writer.set(categories.length);
  for (const category of categories) writer.simple(`@${category}`);
  // Tips, key specifications, subcommands: none are told.
  writer.array(0);
  writer.array(0);
  writer.array(0);
}

function document(request: Request): void {
  const table = tableOf(request);
  const names = request.args.slice(2);
  const specs = table.entries
    .map(({ spec }) => spec)
    .filter(({ name }) => names.length === 0 || names.some((wanted) => wanted.toLowerCase() === name));
  request.answer((writer) => writeCommandDocs(writer, specs), null);
}

/** FILTERBY MODULE, ACLCAT and PATTERN. There are no modules. */
function list(request: Request): void {
  const commands = rightsOf(tableOf(request).entries.map(({ spec }) => spec));
  const [, , option, by, wanted, ...rest] = request.args;
  const answer = (listed: typeof commands): void =>
    request.answer(
      plainForm,
      listed.map(({ name }) => name),
    );
  if (option === undefined) {
    answer(commands);
  } else if (option.toUpperCase() !== "FILTERBY" || wanted === undefined || rest.length > 0) {
    request.refuse(SYNTAX_ERROR);
  } else if (by?.toUpperCase() === "PATTERN") {
    const matches = namePattern(wanted);
    answer(commands.filter(({ name }) => matches(name)));
  } else if (by?.toUpperCase() === "ACLCAT") {
    const category = findCategory(wanted.toLowerCase());
    answer(commands.filter(({ categories }) => category !== undefined && categories.includes(category)));
  } else if (by?.toUpperCase() === "MODULE") {
    answer([]);
  } else {
    request.refuse(SYNTAX_ERROR);
  }
}

/** Gives `take` the keys of the command that `request` asks about. */
function withKeys(request: Request, take: (spec: ServerCommand, keys: readonly string[]) => void): void {
  const args = request.args.slice(2);
  const spec = tableOf(request).find(args[0] as string)?.spec;
  if (spec === undefined) {
    request.refuse("ERR Invalid command specified");
  } else if (!hasKeys(spec)) {
    request.refuse("ERR The command has no key arguments");
  } else if (!arityAllows(spec.arity, args.length)) {
    request.refuse("ERR Invalid number of arguments specified for command");
  } else {
    const keys: string[] = [];
    forEachKey(spec, args, (key) => keys.push(key));
    take(spec, keys);
  }
}

function replyKeyFlags(request: Request, spec: ServerCommand, keys: readonly string[]): void {
  const args = request.args.slice(2);
  request.answer((writer) => {
    writer.array(keys.length);
    for (const [at, key] of keys.entries()) {
      writer.array(2);
      writer.bulk(key);
      const flags = keyFlagsOf(spec, args, at).split(" ");
      writer.set(flags.length);
      for (const flag of flags) writer.simple(flag);
    }
  }, null);
}
