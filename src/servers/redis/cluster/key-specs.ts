/** The key specifications of `COMMAND INFO`, by which cluster clients find the keys of a request. They follow from a command's declaration. */

import { hasKeys, keyFlagsOf } from "../../../execution/commands/command-facts.ts";
import type { ReplyWriter } from "../../../execution/commands/replies/reply-writer.ts";
import { keyPositions } from "../../../storage/shard/execution/command-metadata.ts";
import type { ServerCommand } from "../command-table.ts";
import { type Argument, parseSyntax } from "../syntax.ts";

type Search = readonly [type: string, fields: Readonly<Record<string, string | number>>];

export interface KeySpec {
  readonly flags: readonly string[];
  readonly begin: Search;
  readonly find: Search;
}

const at = (index: number): Search => ["index", { index }];
const range = (lastkey: number, keystep = 1, limit = 0): Search => ["range", { lastkey, keystep, limit }];
const counted = (keystep: number): Search => ["keynum", { keynumidx: 0, firstkey: 1, keystep }];
const UNKNOWN: Search = ["unknown", {}];

export function keySpecsOf(spec: ServerCommand): readonly KeySpec[] {
  if (!hasKeys(spec) || spec.subcommands !== undefined) return [];
  const searches = spec.findKeys === undefined ? fixedSearches(spec) : searchesInSyntax(spec);
  const specs = searches.map(([begin, find], ordinal) => ({
    flags: flagsOf(spec, [spec.name], ordinal),
    begin,
    find,
  }));
  return spec.findPatterns === undefined
    ? specs
    : [...specs, { flags: ["RO", "access"], begin: UNKNOWN, find: UNKNOWN }];
}

/** Returns the key specifications of a subcommand, which has either no key or one after its name. */
export function subcommandKeySpecs(spec: ServerCommand, name: string): readonly KeySpec[] {
  const args = [spec.name, name, "key"];
  if (name === "help" || !hasKeys(spec) || !keyPositions(spec, args).includes(2)) return [];
  return [{ flags: flagsOf(spec, args, 0), begin: at(2), find: range(0) }];
}

export function writeKeySpecs(writer: ReplyWriter, specs: readonly KeySpec[]): void {
  writer.set(specs.length);
  for (const { flags, begin, find } of specs) {
    writer.map(3);
    writer.bulk("flags");
    writer.set(flags.length);
    for (const flag of flags) writer.simple(flag);
    writeSearch(writer, "begin_search", begin);
    writeSearch(writer, "find_keys", find);
  }
}

function writeSearch(writer: ReplyWriter, name: string, [type, fields]: Search): void {
  writer.bulk(name);
  writer.map(2);
  for (const text of ["type", type, "spec"]) writer.bulk(text);
  const entries = Object.entries(fields);
  writer.map(entries.length);
  for (const [field, value] of entries) {
    writer.bulk(field);
    if (typeof value === "string") writer.bulk(value);
    else writer.integer(value);
  }
}

function flagsOf(spec: ServerCommand, args: readonly string[], ordinal: number): readonly string[] {
  const flags = keyFlagsOf(spec, args, ordinal).split(" ");
  return typeof spec.keyFlags === "function" && spec.subcommands === undefined
    ? [...flags, "variable_flags"]
    : flags;
}

/** Returns the searches for keys at fixed positions. The first key has its own if its flags differ from the others'. */
function fixedSearches({
  firstKey,
  lastKey,
  keyStep,
  keyFlags,
}: ServerCommand): readonly (readonly [Search, Search])[] {
  const from = (first: number) =>
    [at(first), range(lastKey < 0 ? lastKey : lastKey - first, keyStep)] as const;
  return Array.isArray(keyFlags) && lastKey !== firstKey
    ? [[at(firstKey), range(0)], from(firstKey + keyStep)]
    : [from(firstKey)];
}

/** Derives key searches from the syntax: at fixed positions, after `numkeys`, and after a keyword such as `STORE` or `STREAMS`. */
function searchesInSyntax({ syntax }: ServerCommand): readonly (readonly [Search, Search])[] {
  const searches: (readonly [Search, Search])[] = [];
  let position = 1;
  let isFixed = true;
  const args = parseSyntax(syntax);
  for (const [ordinal, arg] of args.entries()) {
    isFixed &&=
      arg.isOptional !== true &&
      arg.isMultiple !== true &&
      arg.token === undefined &&
      arg.parts === undefined;
    if (!isFixed) {
      for (const { token = "", isMultiple } of keywordsIn(arg))
        searches.push([
          ["keyword", { keyword: token, startfrom: position }],
          isMultiple ? range(-1, 1, 2) : range(0),
        ]);
      // Mandatory arguments are not searched, since they may equal the keyword.
      if (arg.isOptional !== true && arg.token !== undefined) position += 1 + (arg.parts?.length ?? 1);
      continue;
    }
    if (arg.name === "numkeys") searches.push([at(position), counted(args[ordinal + 1]?.parts?.length ?? 1)]);
    else if (arg.type === "key") searches.push([at(position), range(0)]);
    position++;
  }
  return searches;
}

function keywordsIn(arg: Argument): readonly Argument[] {
  return arg.type === "key" && arg.token !== undefined ? [arg] : (arg.parts ?? []).flatMap(keywordsIn);
}
