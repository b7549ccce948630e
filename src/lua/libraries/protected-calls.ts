/** `pcall` and `xpcall`. */
import type { Interpreter } from "../runtime/interpreter.ts";
import { LuaError } from "../runtime/lua-error.ts";
import { CATCH_STEPS, UNWIND_STEPS } from "../runtime/prices.ts";
import { isMany, type LuaResults, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { Arguments, Native } from "./library.ts";

export const protectedCalls: Readonly<Record<string, Native>> = Object.freeze({
  /** As in Redis, of an error of a command only the text is answered. */
  pcall(args, check) {
    const callee = check.any(args, 1);
    // In place: nested calls would each keep a copy of the arguments.
    args.shift();
    return attempt(check, callee, args, (error) => {
      const text = error instanceof LuaTable ? error.get("err") : undefined;
      return typeof text === "string" ? text : error;
    });
  },
  xpcall(args, check) {
    const handler = check.any(args, 2);
    return attempt(check, args[0], [], (error) => check.interpreter.call(handler, [error]));
  },
});

function attempt(
  { interpreter }: Arguments,
  callee: LuaValue,
  args: LuaValue[],
  onError: (error: LuaValue) => LuaResults,
): LuaResults {
  const { frame, line, nativeDepth } = interpreter;
  try {
    return withStatus(interpreter, true, interpreter.call(callee, args));
  } catch (error) {
    // A limit is no error of the script: it ends everything.
    if (!(error instanceof LuaError)) throw error;
    const levels = interpreter.frame.depth - frame.depth + 4 * (interpreter.nativeDepth - nativeDepth);
    interpreter.charge(CATCH_STEPS + UNWIND_STEPS * levels);
    interpreter.nativeDepth = nativeDepth;
    interpreter.frame = frame;
    interpreter.line = line;
    return withStatus(interpreter, false, onError(error.value));
  }
}

function withStatus(interpreter: Interpreter, isOk: boolean, results: LuaResults): LuaResults {
  if (!isMany(results)) return [isOk, results];
  interpreter.chargeValues(results.length);
  return [isOk, ...results];
}
