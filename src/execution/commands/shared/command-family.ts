/** Commands with subcommands that execute in the shard, such as XGROUP CREATE. The key follows the name of the subcommand. */

import { wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import { arityAllows, type KeyFlags } from "../../../storage/shard/execution/command-metadata.ts";
import type {
  ShardExecution,
  ShardSubcommand,
  ShardSubcommands,
} from "../../../storage/shard/execution/shard-command.ts";
import { type ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import type { Keys } from "../define-command.ts";

/** The fields of a declaration that follow from its subcommands. `unknownFlags` apply to a request with an unknown subcommand. */
export function withSubcommands(
  name: string,
  members: ShardSubcommands,
  unknownFlags: KeyFlags,
): ShardExecution & { readonly arity: number; readonly keys: Keys; readonly syntax: string } {
  return {
    arity: -2,
    keys: {
      find: (args) => (args.length > 2 ? [2] : []),
      flags: (args) => memberOf(members, args)?.keyFlags ?? unknownFlags,
    },
    syntax: "",
    subcommands: members,
    form: (args) => memberOf(members, args)?.form ?? "plain",
    run(context) {
      const member = memberOf(members, context.args);
      if (member === undefined)
        return refusal(`ERR unknown subcommand '${context.arg(1)}'. Try ${name.toUpperCase()} HELP.`);
      return arityAllows(member.arity, context.args.length)
        ? member.run(context)
        : wrongArguments(`${name}|${context.arg(1).toLowerCase()}`);
    },
  };
}

/** Its arguments are wrong in a way that Redis takes for another member. */
export function unknownMember(family: string, member: string): ErrorReply {
  const name = family.toUpperCase();
  return refusal(`ERR unknown subcommand or wrong number of arguments for '${member}'. Try ${name} HELP.`);
}

function memberOf(members: ShardSubcommands, args: readonly string[]): ShardSubcommand | undefined {
  const name = args[1]?.toLowerCase() ?? "";
  return Object.hasOwn(members, name) ? members[name] : undefined;
}
