/** Generates Redis commands from the syntax that each command declares, so a new command is covered without a change here. */
import type { Random } from "../../../src/foundation/base/random.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { type Argument, parseSyntax } from "../../../src/servers/redis/syntax.ts";

export interface Template {
  /** The name, and that of the subcommand. */
  readonly words: readonly string[];
  readonly group: string;
  readonly family: string;
  readonly parts: readonly Argument[];
}

const REPEATED_BYTES_MAX = 8 * 2 ** 20;

export const TEMPLATES: readonly Template[] = COMMAND_SPECS.flatMap(
  ({ name, group, family, syntax, subcommands }) => {
    if (subcommands === undefined) return [{ words: [name], group, family, parts: parseSyntax(syntax) }];
    return Object.entries(subcommands()).map(([member, { usage }]) => ({
      words: [name, member],
      group,
      family,
      parts: parseSyntax(usage.split(" ").slice(1).join(" ")),
    }));
  },
);

/** These wait, or send more than one reply. */
const NOT_REQUEST_AND_REPLY =
  /^(?:[ps]?(?:un)?subscribe|monitor|p?sync|replconf|wait|debug|client reply|client pause|multi)$/;
/** The commands that get one reply at once. */
export const REQUEST_TEMPLATES = TEMPLATES.filter(
  ({ words }) => !NOT_REQUEST_AND_REPLY.test(words.join(" ")),
);

export function isAboutData({ family }: Template): boolean {
  return family === "read" || family === "write" || family === "keyspace";
}

/** The values that arguments take. */
export interface Values {
  key(group: string): string;
  text(name: string): string;
  integer(name: string): string;
  double(name: string): string;
  pattern(): string;
  /** How often a repeatable argument comes. */
  repeats(): number;
}

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.nextBelow(items.length)] as Item;
}

export function generate(template: Template, values: Values, random: Random): string[] {
  const args = [...template.words];
  /** The number of keys or fields, for the arguments that repeat once for each. */
  let counted: number | null = null;
  const add = (part: Argument): void => {
    if (part.isOptional && random.nextBelow(5) < 3) return;
    if (part.token !== undefined) args.push(part.token);
    const times = part.isMultiple ? (counted ?? values.repeats()) : 1;
    const start = args.length;
    for (let done = 0; done < times; done++) {
      // Many arguments are often the same ones: that is what multiplies stored data.
      if (done === 1 && times > 100 && random.nextBelow(2) === 0) {
        const once = args.slice(start);
        const bytes = once.reduce((sum, arg) => sum + arg.length, 0);
        for (; done < times && done * bytes < REPEATED_BYTES_MAX; done++)
          for (const arg of once) args.push(arg);
        return;
      } else addOne(part);
    }
  };
  const addOne = ({ name, type, parts = [] }: Argument): void => {
    if (name === "numkeys" || name === "numfields" || name === "numids") {
      counted = values.repeats();
      args.push(String(counted));
    } else if (type === "oneof") add(pick(random, parts));
    else if (type === "block") for (const part of parts) add(part);
    else if (type === "key" || /key|source|destination/.test(name)) args.push(values.key(template.group));
    else if (type === "integer" || type === "unix-time") args.push(values.integer(name));
    else if (type === "double") args.push(values.double(name));
    else if (type === "pattern") args.push(values.pattern());
    else if (type === "string") args.push(/^[a-z]/.test(name) ? values.text(name) : name);
  };
  for (const part of template.parts) add(part);
  return args;
}

/** Drops, repeats or replaces one argument, so that malformed commands are covered too. */
export function mutate(args: string[], values: Values, random: Random): string[] {
  if (args.length < 2) return [...args, values.text("")];
  const at = random.nextBetween(1, args.length - 1);
  const replacement = [[], [args[at] as string, args[at] as string], [values.text("")], [values.integer("")]];
  return [...args.slice(0, at), ...pick(random, replacement), ...args.slice(at + 1)];
}

/** A command in one line, with long arguments shortened. */
export function describe(args: readonly string[]): string {
  const shown = args
    .slice(0, 14)
    .map((arg) =>
      arg.length > 90 ? `${JSON.stringify(arg.slice(0, 16))}(${arg.length} bytes)` : JSON.stringify(arg),
    );
  return shown.join(" ") + (args.length > shown.length ? ` ... (${args.length} arguments)` : "");
}
