/** A client that follows the key specifications finds the same keys as the server. */
import { expect, it } from "vitest";
import { forEachKey, hasKeys } from "../../../../src/execution/commands/command-facts.ts";
import { keySpecsOf, subcommandKeySpecs } from "../../../../src/servers/redis/cluster/key-specs.ts";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { parseSyntax } from "../../../../src/servers/redis/syntax.ts";

/** The algorithm of Redis' documentation. */
function positionsBy(specs, args: readonly string[]): number[] {
  return specs.flatMap(({ begin: [how, from], find: [kind, keys] }) => {
    let first = how === "keyword" ? args.indexOf(from.keyword, from.startfrom) + 1 : from.index;
    if (!first) return [];
    let last = keys.lastkey >= 0 ? first + keys.lastkey : args.length + keys.lastkey;
    if (keys.limit > 1) last = first + (args.length - first) / keys.limit - 1;
    if (kind === "keynum")
      [first, last] = [first + keys.firstkey, first + Number(args[first + keys.keynumidx]) * keys.keystep];
    const positions = [];
    for (let at = first; at <= last; at += keys.keystep) positions.push(at);
    return positions;
  });
}

/** Every repeated argument twice; of the optional ones, those with a key. */
function sample(args): string[] {
  const hasKey = ({ type, parts = [] }) => type === "key" || parts.some(hasKey);
  return args.flatMap((arg) => {
    if (arg.isOptional && !hasKey(arg)) return [];
    const parts = arg.type === "oneof" ? arg.parts.slice(0, 1) : arg.parts;
    const value = parts
      ? sample(parts)
      : arg.type === "pure-token"
        ? []
        : [arg.name === "numkeys" ? "2" : "1"];
    return [...(arg.token ? [arg.token] : []), ...value, ...(arg.isMultiple ? value : [])];
  });
}

const withKeys = COMMAND_SPECS.filter((spec) => hasKeys(spec) && spec.subcommands === undefined);

it.each(withKeys.map((spec) => [spec.name, spec]))("the key specifications of %s", (name, spec) => {
  const args = [name, ...sample(parseSyntax(spec.syntax))];
  const positions = [];
  forEachKey(spec, args, (_, at) => positions.push(at));
  expect(positions, args.join(" ")).not.toEqual([]);
  expect(positionsBy(keySpecsOf(spec), args), args.join(" ")).toEqual(positions);
});

it.each([
  ["xgroup", "create", ["RW", "insert"]],
  ["xinfo", "groups", ["RO", "access"]],
  ["object", "encoding", ["RO"]],
  ["memory", "usage", ["RO"]],
  ["memory", "doctor", undefined],
  ["xgroup", "help", undefined],
])("%s %s has the key flags %j", (name, member, flags) => {
  const spec = COMMAND_SPECS.find((each) => each.name === name);
  expect(subcommandKeySpecs(spec, member)[0]?.flags).toEqual(flags);
});

it("the documentation of all commands has only argument types that redis-cli knows", () => {
  const typesIn = (args) => args.flatMap(({ type, parts = [] }) => [type, ...typesIn(parts)]);
  const syntaxes = COMMAND_SPECS.flatMap(({ syntax, subcommands }) => [
    syntax,
    ...Object.values(subcommands?.() ?? {}).map(({ usage }) => usage),
  ]);
  for (const type of new Set(syntaxes.flatMap((syntax) => typesIn(parseSyntax(syntax)))))
    expect("string integer double key pattern unix-time pure-token oneof block".split(" ")).toContain(type);
});
