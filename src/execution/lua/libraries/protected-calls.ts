/** `pcall` and `xpcall`. */
import type { Interpreter } from "../runtime/interpreter.ts";
import { LuaError } from "../runtime/lua-error.ts";
import { CATCH_STEPS, UNWIND_STEPS } from "../runtime/prices.ts";
import { callResumably, type Resumable } from "../runtime/resumable.ts";
import { isMany, type LuaResults, LuaTable, type LuaValue, prepended } from "../runtime/value.ts";
import type { Arguments, Native, ResumableNative } from "./library.ts";

interface ProtectedCall {
  readonly callee: LuaValue;
  readonly args: LuaValue[];
  readonly onError: (error: LuaValue) => LuaResults;
}

export const protectedCalls: Readonly<Record<string, Native>> = Object.freeze({
  pcall: (args, check) => attempt(check, pcall(args, check)),
  xpcall: (args, check) => attempt(check, xpcall(args, check)),
});

export const resumableProtectedCalls: Readonly<Record<string, ResumableNative>> = Object.freeze({
  pcall: (args, check) => attemptResumably(check, pcall(args, check)),
  xpcall: (args, check) => attemptResumably(check, xpcall(args, check)),
});

function pcall(args: LuaValue[], check: Arguments): ProtectedCall {
  const callee = check.any(args, 1);
  // In place: nested calls would each keep a copy of the arguments.
  args.shift();
  return { callee, args, onError: commandErrorAsText };
}

/** As in Redis, `pcall` returns only the text of a command's error. */
function commandErrorAsText(error: LuaValue): LuaValue {
  const text = error instanceof LuaTable ? error.get("err") : undefined;
  return typeof text === "string" ? text : error;
}

function xpcall(args: LuaValue[], check: Arguments): ProtectedCall {
  const handler = check.any(args, 2);
  return { callee: args[0], args: [], onError: (error) => check.interpreter.call(handler, [error]) };
}

function attempt({ interpreter }: Arguments, { callee, args, onError }: ProtectedCall): LuaResults {
  const { frame, line, nativeDepth } = interpreter;
  try {
    return withStatus(interpreter, true, interpreter.call(callee, args));
  } catch (error) {
    return withStatus(interpreter, false, onError(unwind(interpreter, { frame, line, nativeDepth }, error)));
  }
}

function* attemptResumably(
  { interpreter }: Arguments,
  { callee, args, onError }: ProtectedCall,
): Resumable<LuaResults> {
  const { frame, line, nativeDepth } = interpreter;
  try {
    return withStatus(interpreter, true, yield* callResumably(interpreter, 0, callee, args));
  } catch (error) {
    return withStatus(interpreter, false, onError(unwind(interpreter, { frame, line, nativeDepth }, error)));
  }
}

/** Restores the state from before the protected call, and returns the value of the error. */
function unwind(
  interpreter: Interpreter,
  { frame, line, nativeDepth }: Pick<Interpreter, "frame" | "line" | "nativeDepth">,
  error: unknown,
): LuaValue {
  // A limit is no error of the script: it ends everything.
  if (!(error instanceof LuaError)) throw error;
  const levels = interpreter.frame.depth - frame.depth + 4 * (interpreter.nativeDepth - nativeDepth);
  interpreter.charge(CATCH_STEPS + UNWIND_STEPS * levels);
  interpreter.nativeDepth = nativeDepth;
  interpreter.frame = frame;
  interpreter.line = line;
  return error.value;
}

function withStatus(interpreter: Interpreter, isOk: boolean, results: LuaResults): LuaResults {
  if (!isMany(results)) return [isOk, results];
  interpreter.chargeValues(results.length);
  return prepended(isOk, results);
}
