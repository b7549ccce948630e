/**
 * Operators on values that are already compiled. Two numbers take the short way; whatever else is left to
 * `runtime/arithmetic`.
 */
import {
  areEqual,
  arithmetic,
  concatenate,
  isLess,
  isLessOrEqual,
  isTrue,
  modulo,
  negate,
  type PairSite,
} from "../runtime/arithmetic.ts";
import { described, type Site } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { LuaTable, type LuaValue } from "../runtime/value.ts";
import type { BinaryOperator, UnaryOperator } from "../syntax/tree.ts";
import type { Evaluate } from "./compilation.ts";
import { type Operand, readLeaf } from "./operands.ts";

export function binary(
  interpreter: Interpreter,
  operator: BinaryOperator,
  left: Evaluate,
  right: Evaluate,
  site: PairSite,
): Evaluate {
  const { line } = site;
  switch (operator) {
    case "+":
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === "number" && typeof b === "number") return a + b;
        return arithmetic(interpreter, "+", a, b, site);
      };
    case "-":
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === "number" && typeof b === "number") return a - b;
        return arithmetic(interpreter, "-", a, b, site);
      };
    case "*":
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === "number" && typeof b === "number") return a * b;
        return arithmetic(interpreter, "*", a, b, site);
      };
    case "/":
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === "number" && typeof b === "number") return a / b;
        return arithmetic(interpreter, "/", a, b, site);
      };
    case "%":
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === "number" && typeof b === "number") return modulo(a, b);
        return arithmetic(interpreter, "%", a, b, site);
      };
    case "^":
      return (frame) => arithmetic(interpreter, "^", left(frame), right(frame), site);
    case "==":
      return (frame) => areEqual(interpreter, left(frame), right(frame), line);
    case "~=":
      return (frame) => !areEqual(interpreter, left(frame), right(frame), line);
    case "<":
      return (frame) => isLess(interpreter, left(frame), right(frame), line);
    case "<=":
      return (frame) => isLessOrEqual(interpreter, left(frame), right(frame), line);
    case ">":
      return (frame) => {
        const a = left(frame);
        return isLess(interpreter, right(frame), a, line);
      };
    case ">=":
      return (frame) => {
        const a = left(frame);
        return isLessOrEqual(interpreter, right(frame), a, line);
      };
  }
}

export function unary(
  interpreter: Interpreter,
  operator: UnaryOperator,
  operand: Evaluate,
  site: Site,
): Evaluate {
  switch (operator) {
    case "not":
      return (frame) => !isTrue(operand(frame));
    case "-":
      return (frame) => {
        const value = operand(frame);
        return typeof value === "number" ? -value : negate(interpreter, value, site);
      };
    case "#":
      return (frame) => lengthOf(interpreter, operand(frame), site);
  }
}

/** The operator `#`. */
export function lengthOf(interpreter: Interpreter, value: LuaValue, site: Site): number {
  if (typeof value === "string" || value instanceof LuaTable) return value.length;
  interpreter.line = site.line;
  throw interpreter.error(`attempt to get length of ${described(value, site.subject)}`);
}

/** `a .. b .. c`: text is joined at once; metatables are asked from the right, pair by pair. */
export function joined(
  interpreter: Interpreter,
  parts: readonly Operand[],
  subjects: readonly string[],
  line: number,
): Evaluate {
  return (frame) => {
    const values = new Array<LuaValue>(parts.length);
    for (let at = 0; at < parts.length; at++) {
      const part = parts[at] as Operand;
      values[at] = typeof part === "function" ? part(frame) : readLeaf(part, frame);
    }
    return joinValues(interpreter, values, subjects, line);
  };
}

/** Concatenates `values`, and may change that array. `subjects` name them in errors. */
export function joinValues(
  interpreter: Interpreter,
  values: LuaValue[],
  subjects: readonly string[],
  line: number,
): LuaValue {
  let result = values.pop();
  for (let at = values.length - 1; at >= 0; at--) {
    const left = values[at];
    if (typeof left === "string" && typeof result === "string") {
      interpreter.line = line;
      interpreter.allocate(left.length + result.length);
      result = left + result;
    } else {
      const site = { line, left: subjects[at] ?? "", right: subjects[at + 1] ?? "" };
      result = concatenate(interpreter, left, result, site);
    }
  }
  return result;
}
