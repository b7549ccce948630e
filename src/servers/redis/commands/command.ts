/** COMMAND: the command table, told from the specs themselves. */

import { forEachKey, hasKeys, keyFlagsOf } from "../../../execution/commands/command-facts.ts";
import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { integerForm, plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { ReplyWriter } from "../../../execution/commands/replies/reply-writer.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { type Category, findCategory } from "../../../foundation/base/categories.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import { type KeySpec, keySpecsOf, subcommandKeySpecs, writeKeySpecs } from "../cluster/key-specs.ts";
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
  differences: "No tips. DOCS returns the summary, group, arguments and subcommands.",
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

/** What COMMAND INFO reports of a command or subcommand. */
interface Info {
  readonly name: string;
  readonly arity: number;
  readonly flags: readonly string[];
  readonly keys: readonly [first: number, last: number, step: number];
  readonly categories: readonly Category[];
  readonly keySpecs: readonly KeySpec[];
  readonly subcommands: readonly Info[];
}

/** Answers COMMAND INFO for `names`, such as `get` or `xgroup|create`, null for those unknown; for all commands when `names` is null. */
function describe(request: Request, names: readonly string[] | null): void {
  const table = tableOf(request);
  const known = new Map<ServerCommand, Info>();
  const find = (name: string): Info | undefined => {
    const spec = table.find(name.split("|", 1)[0] as string)?.spec;
    if (spec === undefined) return undefined;
    const info = known.get(spec) ?? infoOf(spec);
    known.set(spec, info);
    return name.includes("|") ? info.subcommands.find((each) => each.name === name.toLowerCase()) : info;
  };
  const infos = names === null ? table.entries.map(({ spec }) => infoOf(spec)) : names.map(find);
  request.answer((writer) => writeInfos(writer, infos), null);
}

function infoOf(spec: ServerCommand): Info {
  const members = spec.subcommands?.();
  const movesKeys = spec.findPatterns !== undefined || (spec.findKeys !== undefined && members === undefined);
  const subcommands = rightsOf([spec])
    .slice(1)
    .map(({ name, categories }): Info => {
      const member = name.slice(spec.name.length + 1);
      const keySpecs = subcommandKeySpecs(spec, member);
      const flags = [
        ...FLAGS_OF_CATEGORIES.flatMap(([category, flag]) => (categories.includes(category) ? flag : [])),
        ...spec.flags.filter((flag) => FLAGS_OF_CATEGORIES.every(([, derived]) => derived !== flag)),
      ];
      const keys = keySpecs.length === 0 ? ([0, 0, 0] as const) : ([2, 2, 1] as const);
      return {
        name,
        arity: members?.[member]?.arity ?? 2,
        flags,
        keys,
        categories,
        keySpecs,
        subcommands: [],
      };
    });
  return {
    name: spec.name,
    arity: spec.arity,
    flags: movesKeys ? [...spec.flags, "movablekeys"] : spec.flags,
    keys: [spec.firstKey, spec.lastKey, spec.keyStep],
    categories: categoriesOf(spec),
    keySpecs: keySpecsOf(spec),
    subcommands,
  };
}

/** The flags in which a subcommand can differ from its command. */
const FLAGS_OF_CATEGORIES = [
  ["write", "write"],
  ["read", "readonly"],
  ["admin", "admin"],
] as const;

function writeInfos(writer: ReplyWriter, infos: readonly (Info | undefined)[]): void {
  writer.array(infos.length);
  for (const info of infos) {
    if (info === undefined) {
      writer.null();
      continue;
    }
    writer.array(10);
    writer.bulk(info.name);
    writer.integer(info.arity);
    writer.set(info.flags.length);
    for (const flag of info.flags) writer.simple(flag);
    for (const position of info.keys) writer.integer(position);
    writer.set(info.categories.length);
    for (const category of info.categories) writer.simple(`@${category}`);
    // No tips: they would make a client send a command to every node, and any one node serves it for the whole cluster.
    writer.array(0);
    writeKeySpecs(writer, info.keySpecs);
    writeInfos(writer, info.subcommands);
  }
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
