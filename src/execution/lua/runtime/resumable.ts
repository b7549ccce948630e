/** How resumable code calls functions and waits. @see ../resumable/resumable-calls.ts */
import type { Interpreter } from "./interpreter.ts";
import type { LuaResults, LuaValue } from "./value.ts";

export interface CallRequest {
  readonly target: LuaValue;
  readonly args: LuaValue[];
  /** How an error names the target. */
  readonly subject: string;
}

/** Yields a call and is resumed with its results, or yields undefined to suspend the script. */
export type Resumable<Result> = Generator<CallRequest | undefined, Result, LuaResults>;

/** The resumable form of {@link Interpreter.callFrom}. */
export function* callResumably(
  interpreter: Interpreter,
  line: number,
  callee: LuaValue,
  args: LuaValue[],
): Resumable<LuaResults> {
  const { line: before, nativeDepth } = interpreter;
  const results = yield { target: interpreter.beginCall(line, callee, args), args, subject: "" };
  interpreter.nativeDepth = nativeDepth;
  interpreter.line = before;
  return results;
}
