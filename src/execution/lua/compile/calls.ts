/**
 * Calls of functions and methods. Most have few arguments, so those go without a loop.
 */
import type { Frame } from "../runtime/closure.ts";
import { described, indexValue, type Site } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { isMany, LuaFunction, type LuaResults, type LuaValue, prepended } from "../runtime/value.ts";
import type { Evaluate, EvaluateMany } from "./compilation.ts";
import { type Operand, readLeaf } from "./operands.ts";

/** A list of expressions; `rest` is the last one if it may have many values. */
export interface Arguments {
  readonly interpreter: Interpreter;
  readonly single: readonly Operand[];
  readonly rest: EvaluateMany | null;
}

/** Whether the list is short enough to be evaluated without a loop. */
function isUnrolled({ single, rest }: Arguments): boolean {
  return rest === null && single.length <= 3;
}

/** Evaluates them from left to right into a new array. */
export function listOfArguments(list: Arguments): (frame: Frame) => LuaValue[] {
  const { interpreter, single, rest } = list;
  const [first, second, third] = single;
  if (isUnrolled(list)) {
    if (first === undefined) return () => [];
    if (second === undefined)
      return (frame) => [typeof first === "function" ? first(frame) : readLeaf(first, frame)];
    if (third === undefined)
      return (frame) => [
        typeof first === "function" ? first(frame) : readLeaf(first, frame),
        typeof second === "function" ? second(frame) : readLeaf(second, frame),
      ];
    return (frame) => [
      typeof first === "function" ? first(frame) : readLeaf(first, frame),
      typeof second === "function" ? second(frame) : readLeaf(second, frame),
      typeof third === "function" ? third(frame) : readLeaf(third, frame),
    ];
  }
  return (frame) => {
    const args = new Array<LuaValue>(single.length);
    // Loops that can be part of a recursion use an index: `for ... of` makes the frame of cold code much larger.
    for (let at = 0; at < single.length; at++) {
      const operand = single[at] as Operand;
      args[at] = typeof operand === "function" ? operand(frame) : readLeaf(operand, frame);
    }
    if (rest !== null) append(interpreter, args, rest(frame));
    return args;
  };
}

export function append(interpreter: Interpreter, list: LuaValue[], results: LuaResults): void {
  if (!isMany(results)) {
    list.push(results);
    return;
  }
  interpreter.chargeValues(results.length);
  for (const value of results) list.push(value);
}

export function call(
  interpreter: Interpreter,
  callee: Operand,
  args: Arguments,
  site: Site,
  isStatement = false,
): EvaluateMany {
  if (!isUnrolled(args)) return callWithLoop(interpreter, callee, args, site, isStatement);
  const { line } = site;
  const list = listOfArguments(args);
  return (frame) => {
    const target = typeof callee === "function" ? callee(frame) : readLeaf(callee, frame);
    const values = list(frame);
    interpreter.line = line;
    if (isStatement) interpreter.statementArgs = values;
    if (target instanceof LuaFunction) return target.invoke(values);
    return callByMetatable(interpreter, target, values, site.subject);
  };
}

/**
 * As {@link call}, with the loop of {@link listOfArguments} in place. That loop has the largest stack frame of all expressions, and
 * together with the frame of a separate call, the deepest recursion of an unmetered script could exhaust V8's stack.
 */
function callWithLoop(
  interpreter: Interpreter,
  callee: Operand,
  { single, rest }: Arguments,
  site: Site,
  isStatement: boolean,
): EvaluateMany {
  const { line } = site;
  return (frame) => {
    const target = typeof callee === "function" ? callee(frame) : readLeaf(callee, frame);
    const values = new Array<LuaValue>(single.length);
    for (let at = 0; at < single.length; at++) {
      const operand = single[at] as Operand;
      values[at] = typeof operand === "function" ? operand(frame) : readLeaf(operand, frame);
    }
    if (rest !== null) append(interpreter, values, rest(frame));
    interpreter.line = line;
    if (isStatement) interpreter.statementArgs = values;
    if (target instanceof LuaFunction) return target.invoke(values);
    return callByMetatable(interpreter, target, values, site.subject);
  };
}

/** The loop is in place for the same reason as in {@link callWithLoop}. */
export function callMethod(
  interpreter: Interpreter,
  object: Evaluate,
  name: string,
  { single, rest }: Arguments,
  site: Site,
): EvaluateMany {
  const { line } = site;
  return (frame) => {
    const target = object(frame);
    const method = indexValue(interpreter, target, name, site);
    const values = new Array<LuaValue>(single.length + 1);
    values[0] = target;
    for (let at = 0; at < single.length; at++) {
      const operand = single[at] as Operand;
      values[at + 1] = typeof operand === "function" ? operand(frame) : readLeaf(operand, frame);
    }
    if (rest !== null) append(interpreter, values, rest(frame));
    interpreter.line = line;
    if (method instanceof LuaFunction) return method.invoke(values);
    return callByMetatable(interpreter, method, values, `method '${name}'`);
  };
}

/** What is called is no function. */
export function callByMetatable(
  interpreter: Interpreter,
  target: LuaValue,
  args: readonly LuaValue[],
  subject: string,
): LuaResults {
  const handler = interpreter.metamethod(target, "__call");
  interpreter.charge(4 + (args.length >>> 2));
  if (handler instanceof LuaFunction) return handler.invoke(prepended(target, args));
  throw interpreter.error(`attempt to call ${described(target, subject)}`);
}
