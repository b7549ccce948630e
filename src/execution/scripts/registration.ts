/** What the text of a library can do while it is read: register functions, and nothing else. */

import type { LibraryFunction } from "../../storage/shard/scripts/script-runner.ts";
import type { Arguments, Native } from "../lua/libraries/library.ts";
import { toText } from "../lua/runtime/arithmetic.ts";
import { isLongKey } from "../lua/runtime/linked-fields.ts";
import { RECORD_BYTES } from "../lua/runtime/prices.ts";
import { TableWalk } from "../lua/runtime/table-walk.ts";
import { LuaFunction, LuaTable, type LuaValue, NOTHING } from "../lua/runtime/value.ts";
import { failure, sharedFields } from "./redis-library.ts";
import { isLibraryName, SCRIPT_FLAGS, WRONG_NAME } from "./shebang.ts";

export interface Registered extends LibraryFunction {
  readonly callback: LuaFunction;
}

const HERE = "redis.register_function";

/** `current`: where functions go, by their names in lower case; null: no library is being read. */
export function registeringLibrary(
  current: () => Map<string, Registered> | null,
): Readonly<Record<string, Native | LuaValue>> {
  return Object.freeze({
    ...sharedFields,
    register_function(args, check) {
      const registered = current();
      if (registered === null) throw failure(check, `${HERE} can only be called on FUNCTION LOAD command`);
      const wanted = args.length === 1 ? readNamed(args[0], check) : readPlain(args, check);
      const { length } = wanted.name;
      // Very long names of equal length share a bucket of the map.
      check.interpreter.charge((length >>> 3) * (isLongKey(wanted.name) ? registered.size + 1 : 1));
      check.interpreter.chargeBytes(RECORD_BYTES + length);
      if (!isLibraryName(wanted.name)) throw failure(check, WRONG_NAME);
      const lower = wanted.name.toLowerCase();
      if (registered.has(lower)) throw failure(check, "Function already exists in the library");
      registered.set(lower, wanted);
      return NOTHING;
    },
  } satisfies Record<string, Native | LuaValue>);
}

function readPlain(args: readonly LuaValue[], check: Arguments): Registered {
  if (args.length !== 2) throw failure(check, `wrong number of arguments to ${HERE}`);
  const [given, callback] = args;
  const name = toText(check.interpreter, given);
  if (name === undefined) throw failure(check, `first argument to ${HERE} must be a string`);
  if (!(callback instanceof LuaFunction))
    throw failure(check, `second argument to ${HERE} must be a function`);
  return { name, callback, description: null, flags: [] };
}

function readNamed(given: LuaValue, check: Arguments): Registered {
  if (!(given instanceof LuaTable)) {
    throw failure(
      check,
      `calling ${HERE} with a single argument is only applicable to Lua table (representing named arguments).`,
    );
  }
  let name: string | null = null;
  let description: string | null = null;
  let callback: LuaFunction | null = null;
  let flags: readonly string[] = [];
  const text = (value: LuaValue, argument: string): string => {
    const found = toText(check.interpreter, value);
    if (found !== undefined) return found;
    throw failure(check, `${argument} argument given to ${HERE} must be a string`);
  };
  const walk = new TableWalk(given);
  while (walk.advance()) {
    const { value } = walk;
    const key = toText(check.interpreter, walk.key);
    if (key === undefined) throw failure(check, `named argument key given to ${HERE} is not a string`);
    if (key === "function_name") name = text(value, key);
    else if (key === "description") description = text(value, key);
    else if (key === "flags") flags = readFlags(value, check);
    else if (key !== "callback") throw failure(check, `unknown argument given to ${HERE}`);
    else if (value instanceof LuaFunction) callback = value;
    else throw failure(check, `callback argument given to ${HERE} must be a function`);
  }
  if (name === null) throw failure(check, `${HERE} must get a function name argument`);
  if (callback === null) throw failure(check, `${HERE} must get a callback argument`);
  return { name, callback, description, flags };
}

function readFlags(given: LuaValue, check: Arguments): readonly string[] {
  if (!(given instanceof LuaTable)) {
    throw failure(check, `flags argument to ${HERE} must be a table representing function flags`);
  }
  check.interpreter.charge(given.length * 2);
  check.interpreter.chargeBytes(given.length * 8);
  return given.list.map((flag) => {
    if (typeof flag !== "string" || !SCRIPT_FLAGS.has(flag)) throw failure(check, "unknown flag given");
    return flag;
  });
}
