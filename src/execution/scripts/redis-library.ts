/** The library `redis`, by which scripts reach the data. */

import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { FORMER_REDIS_VERSION, REDIS_VERSION } from "../commands/server/redis-version.ts";
import type { Arguments, Native, ResumableNative } from "../lua/libraries/library.ts";
import { toNumber, toText } from "../lua/runtime/arithmetic.ts";
import { RECORD_BYTES } from "../lua/runtime/prices.ts";
import { type LuaTable, type LuaValue, NOTHING } from "../lua/runtime/value.ts";
import { tableWith } from "./lua-reply-writer.ts";
import { SCRIPT_COMMANDS, type ScriptCommand } from "./script-commands.ts";
import { ScriptFailure, type ScriptRun } from "./script-run.ts";

const REPL_ALL = 3;
/** Converting and checking one argument, also of a command that is then rejected. */
const ARGUMENT_STEPS = 8;
/** A command that fails or is rejected. */
const FAILURE_STEPS = 60;

/** What libraries of functions find as well while they are read. */
export const sharedFields: Readonly<Record<string, Native | LuaValue>> = Object.freeze({
  /** Every replica runs the script, so that nobody would know whose log to read. The arguments are checked. */
  log(args, check) {
    if (args.length < 2) throw failure(check, "redis.log() requires two arguments or more.");
    const level = toNumber(check.interpreter, args[0]);
    if (level === undefined) throw failure(check, "First argument must be a number (log level).");
    if (level < 0 || level > 3) throw failure(check, "Invalid debug level.");
    return NOTHING;
  },
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REDIS_VERSION: FORMER_REDIS_VERSION.text,
  REDIS_VERSION_NUM: FORMER_REDIS_VERSION.number,
} satisfies Record<string, Native | LuaValue>);

/** The script that an engine is running. A library function is called only while there is one. */
export interface CurrentScript {
  readonly run: ScriptRun;
}

/** Sets the version in the library `redis` of `globals`. */
export function reportVersion(globals: LuaTable, isCurrent: boolean): void {
  const { text, number } = isCurrent ? REDIS_VERSION : FORMER_REDIS_VERSION;
  const redis = globals.get("redis") as LuaTable;
  redis.set("REDIS_VERSION", text);
  redis.set("REDIS_VERSION_NUM", number);
}

/** Returns the fields of the library `redis`. */
export function redisLibrary(current: CurrentScript): Readonly<Record<string, Native | LuaValue>> {
  return Object.freeze({
    ...sharedFields,
    call: commandCaller(current, false),
    pcall: commandCaller(current, true),
    error_reply(args, { interpreter }) {
      interpreter.chargeBytes(RECORD_BYTES);
      const [text] = args;
      if (args.length !== 1 || typeof text !== "string")
        return errorTable("ERR wrong number or type of arguments");
      const message = text.startsWith("-") ? text.slice(1) : text;
      const space = message.indexOf(" ");
      if (space >= 0) {
        interpreter.charge(space >>> 8);
        return errorTable(message);
      }
      interpreter.chargeBytes(message.length);
      return errorTable(`ERR ${message}`);
    },
    status_reply(args, { interpreter }) {
      interpreter.chargeBytes(RECORD_BYTES);
      const [text] = args;
      if (args.length === 1 && typeof text === "string") return tableWith("ok", text);
      return errorTable("ERR wrong number or type of arguments");
    },
    sha1hex(args, check) {
      if (args.length !== 1) throw failure(check, "wrong number of arguments");
      const text = toText(check.interpreter, args[0]) ?? "";
      check.interpreter.spend(text.length);
      check.interpreter.charge(text.length);
      check.interpreter.chargeBytes(128);
      return hash("sha1", Buffer.from(text, "latin1"));
    },
    setresp(args, check) {
      if (args.length !== 1) throw failure(check, "redis.setresp() requires one argument.");
      if (args[0] !== 2 && args[0] !== 3) throw failure(check, "RESP version must be 2 or 3.");
      current.run.isResp3 = args[0] === 3;
      return NOTHING;
    },
    acl_check_cmd(args, check) {
      const texts = args.map((arg) => toText(check.interpreter, arg) ?? "");
      for (const { length } of texts) check.interpreter.charge(ARGUMENT_STEPS + (length >>> 3));
      if (texts.length === 0)
        throw failure(check, "Please specify at least one argument for this redis lib call");
      const answer = current.run.mayRun(texts);
      if (answer === null) throw failure(check, "Invalid command passed to redis.acl_check_cmd()");
      return answer;
    },
    /** What scripts write always reaches all replicas. */
    set_repl(args, check) {
      if (args.length !== 1) throw failure(check, "redis.set_repl() requires one argument.");
      if (args[0] === REPL_ALL) return NOTHING;
      throw failure(check, "Only REPL_ALL is supported: all replicas run the script.");
    },
    replicate_commands: () => true,
    REPL_NONE: 0,
    REPL_AOF: 1,
    REPL_SLAVE: 2,
    REPL_REPLICA: 2,
    REPL_ALL,
  } satisfies Record<string, Native | LuaValue>);
}

/** Returns `redis.call` or `redis.pcall`. A call site in generated code looks up a constant command name only once. */
function commandCaller(current: CurrentScript, isProtected: boolean): Native {
  const callerOf =
    (known: ScriptCommand | undefined): Native =>
    (args, check) => {
      const { interpreter } = check;
      const texts = commandOf(args, check);
      const result =
        texts instanceof ScriptFailure
          ? texts
          : current.run.call(
              known ?? SCRIPT_COMMANDS.find(texts[0] as string),
              texts,
              interpreter,
              args === interpreter.statementArgs,
            );
      return result instanceof ScriptFailure ? reportFailure(check, result, isProtected) : result;
    };
  return Object.assign(callerOf(undefined), {
    specialize: (name: string) => callerOf(SCRIPT_COMMANDS.find(name)),
  });
}

/** The forms of `call` and `pcall` that suspend the script while their command waits. */
export function resumableRedisCalls(current: CurrentScript): Readonly<Record<string, ResumableNative>> {
  const calling = (isProtected: boolean): ResumableNative =>
    function* (args, check) {
      const texts = commandOf(args, check);
      const result =
        texts instanceof ScriptFailure ? texts : yield* current.run.callResumably(texts, check.interpreter);
      return result instanceof ScriptFailure ? reportFailure(check, result, isProtected) : result;
    };
  return { call: calling(false), pcall: calling(true) };
}

/** Converts `args` to strings in place. */
function commandOf(args: LuaValue[], check: Arguments): string[] | ScriptFailure {
  if (args.length === 0) {
    return new ScriptFailure("ERR Please specify at least one argument for this redis lib call");
  }
  check.interpreter.charge(args.length * ARGUMENT_STEPS);
  for (let at = 0; at < args.length; at++) {
    const arg = args[at];
    if (typeof arg === "number") args[at] = argumentText(arg);
    else if (typeof arg !== "string")
      return new ScriptFailure("ERR Lua redis lib command arguments must be strings or integers");
  }
  const nameSteps = (args[0] as string).length >>> 3;
  if (nameSteps !== 0) check.interpreter.charge(nameSteps);
  return args as string[];
}

/** An error of the script. */
export function failure({ interpreter }: Arguments, text: string): object {
  interpreter.chargeBytes(RECORD_BYTES);
  return interpreter.thrown(errorTable(`ERR ${text}`));
}

/** Returns the error of a command if the call is protected, and throws it otherwise. */
function reportFailure({ interpreter }: Arguments, { text }: ScriptFailure, isProtected: boolean): LuaTable {
  interpreter.charge(FAILURE_STEPS);
  interpreter.chargeBytes(RECORD_BYTES + text.length);
  const error = errorTable(text, true);
  if (isProtected) return error;
  throw interpreter.thrown(error);
}

function errorTable(text: string, isOfCommand = false): LuaTable {
  const table = tableWith("err", text);
  if (isOfCommand) table.set("ignore_error_stats_update", true);
  return table;
}

/** Numbers keep all their digits, which `tostring` cuts. */
function argumentText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return Number.isNaN(value) ? "nan" : value > 0 ? "inf" : "-inf";
}
