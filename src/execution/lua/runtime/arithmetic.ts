/**
 * Arithmetic and comparison of what are not two numbers: strings that look like numbers, and metatables.
 */

import { power } from "./elementary.ts";
import { described, type Site } from "./indexing.ts";
import type { Interpreter } from "./interpreter.ts";
import { numberText, readNumber } from "./number-text.ts";
import { numberTextSteps, numeralSteps } from "./prices.ts";
import { firstOf, type LuaValue, typeName } from "./value.ts";

export type ArithmeticOperator = "+" | "-" | "*" | "/" | "%" | "^";

const EVENTS: Readonly<Record<ArithmeticOperator, string>> = Object.freeze({
  "+": "__add",
  "-": "__sub",
  "*": "__mul",
  "/": "__div",
  "%": "__mod",
  "^": "__pow",
});

/** Names of both operands, for errors. */
export interface PairSite {
  readonly line: number;
  readonly left: string;
  readonly right: string;
}

export function calculate(operator: ArithmeticOperator, left: number, right: number): number {
  switch (operator) {
    case "+":
      return left + right;
    case "-":
      return left - right;
    case "*":
      return left * right;
    case "/":
      return left / right;
    case "%":
      return modulo(left, right);
    case "^":
      return power(left, right);
  }
}

/** As Lua 5.1: the sign of the result is that of `right`. */
export function modulo(left: number, right: number): number {
  return left - Math.floor(left / right) * right;
}

/** A number, or a string that says one; else undefined. */
export function toNumber(interpreter: Interpreter, value: LuaValue): number | undefined {
  if (typeof value === "number") return value;
  if (typeof value !== "string") return undefined;
  interpreter.charge(numeralSteps(value));
  return readNumber(value);
}

/** A string, or the text of a number; else undefined. */
export function toText(interpreter: Interpreter, value: LuaValue): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value !== "number") return undefined;
  interpreter.charge(numberTextSteps(value));
  return numberText(value);
}

export function arithmetic(
  interpreter: Interpreter,
  operator: ArithmeticOperator,
  left: LuaValue,
  right: LuaValue,
  site: PairSite,
): LuaValue {
  interpreter.charge(operator !== "^" ? 1 : Number.isInteger(right) ? 4 : 20);
  const first = toNumber(interpreter, left);
  const second = toNumber(interpreter, right);
  if (first !== undefined && second !== undefined) return calculate(operator, first, second);
  const event = EVENTS[operator];
  const handler = interpreter.metamethod(left, event) ?? interpreter.metamethod(right, event);
  if (handler !== undefined) return firstOf(interpreter.callFrom(site.line, handler, [left, right]));
  const isLeft = first === undefined;
  const culprit = isLeft ? described(left, site.left) : described(right, site.right);
  throw interpreter.failure(site.line, `attempt to perform arithmetic on ${culprit}`);
}

export function negate(interpreter: Interpreter, value: LuaValue, site: Site): LuaValue {
  const number = toNumber(interpreter, value);
  if (number !== undefined) return -number;
  const handler = interpreter.metamethod(value, "__unm");
  if (handler !== undefined) return firstOf(interpreter.callFrom(site.line, handler, [value, value]));
  throw interpreter.failure(site.line, `attempt to perform arithmetic on ${described(value, site.subject)}`);
}

export function concatenate(
  interpreter: Interpreter,
  left: LuaValue,
  right: LuaValue,
  site: PairSite,
): LuaValue {
  const first = toText(interpreter, left);
  const second = toText(interpreter, right);
  if (first !== undefined && second !== undefined) {
    interpreter.line = site.line;
    interpreter.allocate(first.length + second.length);
    return first + second;
  }
  const handler = interpreter.metamethod(left, "__concat") ?? interpreter.metamethod(right, "__concat");
  if (handler !== undefined) return firstOf(interpreter.callFrom(site.line, handler, [left, right]));
  const culprit = first === undefined ? described(left, site.left) : described(right, site.right);
  throw interpreter.failure(site.line, `attempt to concatenate ${culprit}`);
}

/** Two different tables are equal if a metamethod that both have says so. */
export function areEqual(interpreter: Interpreter, left: LuaValue, right: LuaValue, line: number): boolean {
  if (typeof left === "string" && typeof right === "string" && left.length === right.length) {
    interpreter.read(left);
  }
  if (left === right) return true;
  if (typeof left !== "object" || typeof right !== "object") return false;
  const handler = interpreter.metamethod(left, "__eq");
  if (handler === undefined || handler !== interpreter.metamethod(right, "__eq")) return false;
  return isTrue(firstOf(interpreter.callFrom(line, handler, [left, right])));
}

export function isLess(interpreter: Interpreter, left: LuaValue, right: LuaValue, line: number): boolean {
  if (typeof left === "number" && typeof right === "number") return left < right;
  if (typeof left === "string" && typeof right === "string") {
    interpreter.read(left);
    return left < right;
  }
  return (
    comparedByMetatable(interpreter, "__lt", left, right, line) ?? refuseOrder(interpreter, left, right, line)
  );
}

export function isLessOrEqual(
  interpreter: Interpreter,
  left: LuaValue,
  right: LuaValue,
  line: number,
): boolean {
  if (typeof left === "number" && typeof right === "number") return left <= right;
  if (typeof left === "string" && typeof right === "string") {
    interpreter.read(left);
    return left <= right;
  }
  const answer = comparedByMetatable(interpreter, "__le", left, right, line);
  if (answer !== undefined) return answer;
  const greater = comparedByMetatable(interpreter, "__lt", right, left, line);
  return greater === undefined ? refuseOrder(interpreter, left, right, line) : !greater;
}

export function isTrue(value: LuaValue): boolean {
  return value !== undefined && value !== false;
}

function comparedByMetatable(
  interpreter: Interpreter,
  event: string,
  left: LuaValue,
  right: LuaValue,
  line: number,
): boolean | undefined {
  if (typeName(left) !== typeName(right)) return undefined;
  const handler = interpreter.metamethod(left, event);
  if (handler === undefined || handler !== interpreter.metamethod(right, event)) return undefined;
  return isTrue(firstOf(interpreter.callFrom(line, handler, [left, right])));
}

function refuseOrder(interpreter: Interpreter, left: LuaValue, right: LuaValue, line: number): never {
  const [first, second] = [typeName(left), typeName(right)];
  throw interpreter.failure(
    line,
    first === second
      ? `attempt to compare two ${first} values`
      : `attempt to compare ${first} with ${second}`,
  );
}
