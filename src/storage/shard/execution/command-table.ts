/**
 * Finds Redis commands by name. The log has one operation and one query for all commands that execute in the shard: `call`, which carries the
 * arguments of the request. The state machine is given the table that defines their meaning, and imports no command.
 */
// @public

import { assert, InvariantError } from "../../../foundation/base/assert.ts";
import { type ErrorReply, refusal } from "../reply.ts";
import { wrongArguments } from "./arguments.ts";
import { arityAllows } from "./command-metadata.ts";
import { argumentCountOf, nameOfCall, type WithArguments } from "./encoded-call.ts";
import type { ShardCommand } from "./shard-command.ts";

const NAME_SHOWN_MAX = 128;

/** An immutable index. A lookup allocates nothing for a name in lower or upper case, which is what clients send. */
export class CommandIndex<Entry> {
  readonly entries: readonly Entry[];
  readonly #byName = new Map<string, Entry>();

  constructor(entries: readonly Entry[], nameOf: (entry: Entry) => string) {
    this.entries = entries;
    for (const entry of entries) {
      const name = nameOf(entry);
      assert(!this.#byName.has(name), "a command is declared once", { name });
      // V8 interns property names, as the Lua compiler does the constants of a script, so that a lookup compares only addresses.
      for (const spelling of Object.keys({ [name]: null, [name.toUpperCase()]: null }))
        this.#byName.set(spelling, entry);
    }
  }

  /** The command called `name`, in any case. */
  find(name: string): Entry | undefined {
    return this.#byName.get(name) ?? this.#byName.get(name.toLowerCase());
  }
}

/** The commands that execute in the shard. */
export type ShardCommands = Pick<CommandIndex<ShardCommand>, "entries" | "find">;

/** For a state machine that never gets a `call`. A lookup is a bug, and must not pass for an unknown command. */
export const NO_COMMANDS: ShardCommands = Object.freeze({
  entries: [],
  find(): never {
    throw new InvariantError("invariant broken: a state machine that runs Redis commands has their table");
  },
});

/** For counting the bytes of a request, where keys need not be distinguished from other arguments. */
export const IGNORE_KEYS: ShardCommands = Object.freeze({ entries: [], find: () => undefined });

/** The command that `call` invokes, or the error for an unknown name or a wrong number of arguments. */
export function checkedCommand(commands: ShardCommands, call: WithArguments): ShardCommand | ErrorReply {
  const name = nameOfCall(call);
  const spec = commands.find(name);
  if (spec === undefined) return refusal(`ERR unknown command '${name.slice(0, NAME_SHOWN_MAX)}'`);
  return arityAllows(spec.arity, argumentCountOf(call)) ? spec : wrongArguments(spec.name);
}
