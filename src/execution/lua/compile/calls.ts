/**
 * Calls of functions and methods. Most have few arguments, so those go without a loop.
 */
import { listFor } from "../../../foundation/base/short-list.ts";
import type { Frame } from "../runtime/closure.ts";
import { described, indexValue, type Site } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { isMany, LuaFunction, type LuaResults, type LuaValue, prepended } from "../runtime/value.ts";
import type { Evaluate, EvaluateMany } from "./compilation.ts";
import { type Operand, readLeaf } from "./operands.ts";

/** Keeps the first place of the arguments for the object of a method. */
const PLACEHOLDER: Evaluate = () => undefined;

/** A list of expressions; `rest` is the last one if it may have many values. */
export interface Arguments {
  readonly interpreter: Interpreter;
  readonly single: readonly Operand[];
  readonly rest: EvaluateMany | null;
}

/** Evaluates them from left to right into a new array. */
export function listOfArguments({ interpreter, single, rest }: Arguments): (frame: Frame) => LuaValue[] {
  const [first, second, third] = single;
  if (rest === null && single.length <= 3) {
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
    const args = listFor<LuaValue>(single.length);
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

export function callMethod(
  interpreter: Interpreter,
  object: Evaluate,
  name: string,
  args: Arguments,
  site: Site,
): EvaluateMany {
  const { line } = site;
  const list = listOfArguments({ ...args, single: [PLACEHOLDER, ...args.single] });
  return (frame) => {
    const target = object(frame);
    const method = indexValue(interpreter, target, name, site);
    const values = list(frame);
    values[0] = target;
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
