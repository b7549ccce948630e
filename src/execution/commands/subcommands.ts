/**
 * Commands that are families of subcommands: CLIENT, COMMAND, CONFIG. Dispatch, arity and HELP in one place.
 */

import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { CommandContext } from "./command-context.ts";
import type { CommandSpec, Subcommand, Subcommands } from "./command-spec.ts";
import { wrongArguments } from "./replies/error-text.ts";
import { plainForm } from "./replies/reply-forms.ts";

/** The one called `name`, in any case. */
export function findSubcommand<Caller extends CommandContext>(
  subcommands: Subcommands<Caller>,
  name: string,
): Subcommand<Caller> | undefined {
  const known = name.toLowerCase();
  return Object.hasOwn(subcommands, known) ? subcommands[known] : undefined;
}

/** What a call is called in lists: `client|list` for a member of a family. */
export function fullName<Caller extends CommandContext>(
  { name, subcommands }: CommandSpec<Caller>,
  args: readonly string[],
): string {
  const member = args[1]?.toLowerCase();
  const isKnown = member !== undefined && findSubcommand(subcommands?.() ?? {}, member) !== undefined;
  return isKnown ? `${name}|${member}` : name;
}

/** Runs the subcommand that `context` names, or refuses it in Redis' words. */
export function runSubcommand<Caller extends CommandContext>(
  context: Caller,
  subcommands: Subcommands<Caller>,
): void {
  const { spec, args } = context;
  const refusal = refusalOfMember(spec.name, subcommands, args);
  const found = findSubcommand(subcommands, context.arg(1));
  if (refusal !== null) context.refuse(refusal);
  else if (found === undefined) context.answer(plainForm, helpOf(spec.name, subcommands));
  else found.run(context);
}

/** Why there is no member of the family `command` for `args`, in Redis' words; null when there is, or HELP is asked for. */
export function refusalOfMember<Caller extends CommandContext>(
  command: string,
  subcommands: Subcommands<Caller>,
  args: readonly string[],
): string | null {
  const given = args[1] as string;
  const found = findSubcommand(subcommands, given);
  if (found !== undefined)
    return arityAllows(found.arity, args.length) ? null : wrongArguments(`${command}|${given.toLowerCase()}`);
  if (given.toLowerCase() === "help") return args.length === 2 ? null : wrongArguments(`${command}|help`);
  return `ERR unknown subcommand '${given.slice(0, 128)}'. Try ${command.toUpperCase()} HELP.`;
}

function helpOf<Caller extends CommandContext>(
  command: string,
  subcommands: Subcommands<Caller>,
): readonly string[] {
  const lines = [`${command.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const { usage, summary } of Object.values(subcommands)) lines.push(usage, `    ${summary}`);
  lines.push("HELP", "    Print this help.");
  return lines;
}
