/** Compiles expressions to generators. These only evaluate operands and make calls: the ordinary code of each node does the rest. */
import { listOfArguments } from "../compile/calls.ts";
import type { Compilation } from "../compile/compilation.ts";
import { compileArguments, compileExpression, compileMany, subjectOf } from "../compile/expressions.ts";
import { isTrue } from "../runtime/arithmetic.ts";
import type { Frame } from "../runtime/closure.ts";
import { indexValue } from "../runtime/indexing.ts";
import type { CallRequest, Resumable } from "../runtime/resumable.ts";
import { firstOf, type LuaResults, type LuaValue } from "../runtime/value.ts";
import type { CallExpression, Expression } from "../syntax/tree.ts";
import { hasCall, operandsOf } from "./call-sites.ts";

export type ResumableCode<Result> = (frame: Frame) => Resumable<Result>;

/** Evaluates `operands` from left to right, and then runs the ordinary code from `compile`, which finds their values in their places. */
export function withOperands<Result>(
  compilation: Compilation,
  operands: readonly Expression[],
  compile: () => (frame: Frame) => Result,
): ResumableCode<Result> {
  // The ordinary code can evaluate what follows the last call, and what no call can change.
  const early = operands
    .slice(0, operands.findLastIndex(hasCall) + 1)
    .filter(({ type }) => type !== "constant" && type !== "varargs");
  const codes = early.map((operand) => resumableExpression(compilation, operand));
  // Ordinary code never enters resumable code, so a recursion cannot overwrite `current` while it is read.
  let current: readonly LuaResults[] = [];
  compilation.evaluated = new Map(early.map((operand, at) => [operand, () => current[at]]));
  const finish = compile();
  compilation.evaluated = null;
  return function* (frame) {
    const values: LuaResults[] = [];
    for (const code of codes) values.push(yield* code(frame));
    current = values;
    return finish(frame);
  };
}

/** Code for all values of `expression`. */
export function resumableExpression(
  compilation: Compilation,
  expression: Expression,
): ResumableCode<LuaResults> {
  if (!hasCall(expression)) return withOperands(compilation, [], () => compileMany(compilation, expression));
  switch (expression.type) {
    case "call":
    case "method": {
      const prepare = preparedCall(compilation, expression);
      return function* (frame) {
        return yield yield* prepare(frame);
      };
    }
    case "single": {
      const inner = resumableExpression(compilation, expression.inner);
      return function* (frame) {
        return firstOf(yield* inner(frame));
      };
    }
    case "and":
    case "or": {
      compilation.cost++;
      const left = resumableExpression(compilation, expression.left);
      const right = resumableExpression(compilation, expression.right);
      return function* (frame) {
        const value = firstOf(yield* left(frame));
        return isTrue(value) === (expression.type === "or") ? value : firstOf(yield* right(frame));
      };
    }
    default:
      return withOperands(compilation, operandsOf(expression), () =>
        compileExpression(compilation, expression),
      );
  }
}

/** Code for a list whose last expression may add any number of values. */
export function resumableList(
  compilation: Compilation,
  list: readonly Expression[],
): ResumableCode<LuaValue[]> {
  return withOperands(compilation, list, () => listOfArguments(compileArguments(compilation, list)));
}

/** Code that evaluates the target and the arguments of `call`, without making the call. */
export function preparedCall(compilation: Compilation, call: CallExpression): ResumableCode<CallRequest> {
  const { interpreter } = compilation;
  compilation.cost++;
  const first = call.type === "call" ? call.callee : call.object;
  const site = { line: call.line, subject: subjectOf(first) };
  const subject = call.type === "call" ? site.subject : `method '${call.name}'`;
  const head = resumableExpression(compilation, first);
  const list = resumableList(compilation, call.args);
  return function* (frame) {
    const value = firstOf(yield* head(frame));
    const target = call.type === "call" ? value : indexValue(interpreter, value, call.name, site);
    const args = yield* list(frame);
    if (call.type === "method") args.unshift(value);
    interpreter.line = call.line;
    return { target, args, subject };
  };
}
