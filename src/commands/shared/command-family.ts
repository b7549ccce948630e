/** Calls that are families of others: XGROUP CREATE, XINFO STREAM. The key follows the name of the member. */

import { wrongArguments } from "../../shard/execution/arguments.ts";
import type { CallMember, CallMembers, ShardCommand } from "../../shard/execution/shard-command.ts";
import { type ErrorReply, refusal } from "../../shard/reply.ts";

export function familyCall(
  spec: Pick<ShardCommand, "name" | "flags" | "group" | "summary" | "isTimed"> & {
    readonly members: CallMembers;
  },
): ShardCommand {
  const { name, members } = spec;
  return {
    ...spec,
    arity: -2,
    firstKey: 0,
    lastKey: 0,
    keyStep: 0,
    findKeys: (args) => (args.length > 2 ? [2] : []),
    syntax: "",
    form: (args) => memberOf(members, args)?.form ?? "plain",
    run(call) {
      const member = memberOf(members, call.args);
      if (member === undefined)
        return refusal(`ERR unknown subcommand '${call.arg(1)}'. Try ${name.toUpperCase()} HELP.`);
      const { arity } = member;
      const fits = arity < 0 ? call.args.length >= -arity : call.args.length === arity;
      return fits ? member.run(call) : wrongArguments(`${name}|${call.arg(1).toLowerCase()}`);
    },
  };
}

/** Its arguments are wrong in a way that Redis takes for another member. */
export function unknownMember(family: string, member: string): ErrorReply {
  const name = family.toUpperCase();
  return refusal(`ERR unknown subcommand or wrong number of arguments for '${member}'. Try ${name} HELP.`);
}

function memberOf(members: CallMembers, args: readonly string[]): CallMember | undefined {
  const name = args[1]?.toLowerCase() ?? "";
  return Object.hasOwn(members, name) ? members[name] : undefined;
}
