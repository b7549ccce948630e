/**
 * Expressions: from the syntax tree to closures. The parts of an expression are compiled here, and joined in the
 * files beside this one.
 */

import { isTrue } from "../runtime/arithmetic.ts";
import { type Cell, Closure, type Frame, type FunctionCode } from "../runtime/closure.ts";
import { indexValue } from "../runtime/indexing.ts";
import { type Interpreter, SHORT_TEXT } from "../runtime/interpreter.ts";
import { SMALL_VALUE_BYTES } from "../runtime/prices.ts";
import { firstOf, isMany, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { Capture, Expression, FunctionTree, TableField } from "../syntax/tree.ts";
import { type Arguments, call, callMethod } from "./calls.ts";
import type { Compilation, Evaluate, EvaluateMany } from "./compilation.ts";
import { intern, leafOf, type Operand, readLeaf } from "./operands.ts";
import { binary, joined, unary } from "./operators.ts";
import { tableOf } from "./tables.ts";

/** Code for one value. */
export function compileExpression(compilation: Compilation, expression: Expression): Evaluate {
  const evaluated = compilation.evaluated?.get(expression);
  if (evaluated !== undefined) return (frame) => firstOf(evaluated(frame));
  return compilation.node(() => build(compilation, expression));
}

/** As {@link compileExpression} and at the same price, but without a closure for a constant or a variable. */
export function compileOperand(compilation: Compilation, expression: Expression): Operand {
  if (compilation.evaluated?.has(expression) === true) return compileExpression(compilation, expression);
  return compilation.node(() => leafOf(expression) ?? build(compilation, expression));
}

/** Code for all values of a call or `...`; of anything else for its one. */
export function compileMany(
  compilation: Compilation,
  expression: Expression,
  isStatement = false,
): EvaluateMany {
  return hasMany(expression)
    ? (compilation.evaluated?.get(expression) ??
        compilation.node(() => buildMany(compilation, expression, isStatement)))
    : compileExpression(compilation, expression);
}

/** Code for a list, whose last expression may add any number of values. */
export function compileArguments(compilation: Compilation, list: readonly Expression[]): Arguments {
  const last = list.at(-1);
  const hasRest = last !== undefined && hasMany(last);
  const single = hasRest ? list.slice(0, -1) : list;
  compilation.list(single.length);
  return {
    interpreter: compilation.interpreter,
    single: single.map((expression) => compileOperand(compilation, expression)),
    rest: hasRest ? compileMany(compilation, last) : null,
  };
}

type ManyExpression = Extract<Expression, { type: "call" | "method" | "varargs" }>;

/** Whether `expression` may have any number of values. */
export function hasMany(expression: Expression): expression is ManyExpression {
  return expression.type === "call" || expression.type === "method" || expression.type === "varargs";
}

function buildMany(compilation: Compilation, expression: ManyExpression, isStatement = false): EvaluateMany {
  const { interpreter } = compilation;
  switch (expression.type) {
    case "varargs":
      return (frame) => readVarargs(interpreter, frame);
    case "call": {
      const callee = compileOperand(compilation, expression.callee);
      const args = compileArguments(compilation, expression.args);
      return call(
        interpreter,
        callee,
        args,
        {
          line: expression.line,
          subject: subjectOf(expression.callee),
        },
        isStatement,
      );
    }
    case "method": {
      const { line, name } = expression;
      const object = compileExpression(compilation, expression.object);
      const args = compileArguments(compilation, expression.args);
      const site = { line, subject: subjectOf(expression.object) };
      return callMethod(interpreter, object, name, args, site);
    }
  }
}

/** Returns the values of `...`, and pays for the copy that the caller makes. */
export function readVarargs(interpreter: Interpreter, { varargs }: Frame): readonly LuaValue[] {
  if (varargs.length > 8) interpreter.spend(varargs.length >>> 2);
  return varargs;
}

function build(compilation: Compilation, expression: Expression): Evaluate {
  const { interpreter } = compilation;
  switch (expression.type) {
    case "constant": {
      const { value } = expression;
      return () => value;
    }
    case "varargs":
      return (frame) => frame.varargs[0];
    case "call":
    case "method": {
      const many = buildMany(compilation, expression);
      return (frame) => {
        const results = many(frame);
        return isMany(results) ? results[0] : results;
      };
    }
    case "single": {
      let { inner } = expression;
      while (inner.type === "single") inner = inner.inner;
      return build(compilation, inner);
    }
    case "local": {
      const { slot, captured } = expression.variable;
      if (captured) return (frame) => (frame.slots[slot] as Cell).value;
      return (frame) => frame.slots[slot] as LuaValue;
    }
    case "captured": {
      const { index } = expression;
      return (frame) => (frame.closure.captures[index] as Cell).value;
    }
    case "global": {
      const name = intern(expression.name);
      const site = { line: expression.line, subject: "" };
      return () => interpreter.globals.get(name) ?? indexValue(interpreter, interpreter.globals, name, site);
    }
    case "index": {
      const object = compileOperand(compilation, expression.object);
      const key = compileOperand(compilation, expression.key);
      const site = { line: expression.line, subject: subjectOf(expression.object) };
      const field = freeKeyOf(key);
      const global = globalNameOf(compilation, expression.object);
      return (frame) => {
        const table =
          (global === null ? undefined : interpreter.globals.get(global)) ??
          (typeof object === "function" ? object(frame) : readLeaf(object, frame));
        const name = field ?? (typeof key === "function" ? key(frame) : readLeaf(key, frame));
        if (field === undefined && typeof name === "string") interpreter.read(name);
        if (table instanceof LuaTable) {
          const value = table.get(name);
          if (value !== undefined || table.metatable === null) return value;
        }
        return indexValue(interpreter, table, name, site);
      };
    }
    case "function":
      return compileClosure(compilation, expression.tree);
    case "table":
      return compileTable(compilation, expression.fields, expression.line);
    case "and": {
      const left = compileExpression(compilation, expression.left);
      const right = compileExpression(compilation, expression.right);
      return (frame) => {
        const value = left(frame);
        return isTrue(value) ? right(frame) : value;
      };
    }
    case "or": {
      const left = compileExpression(compilation, expression.left);
      const right = compileExpression(compilation, expression.right);
      return (frame) => {
        const value = left(frame);
        return isTrue(value) ? value : right(frame);
      };
    }
    case "unary": {
      const operand = compileExpression(compilation, expression.operand);
      const site = { line: expression.line, subject: subjectOf(expression.operand) };
      return unary(interpreter, expression.operator, operand, site);
    }
    case "binary": {
      const left = compileExpression(compilation, expression.left);
      const right = compileExpression(compilation, expression.right);
      const site = {
        line: expression.line,
        left: subjectOf(expression.left),
        right: subjectOf(expression.right),
      };
      return binary(interpreter, expression.operator, left, right, site);
    }
    case "concat": {
      compilation.list(expression.parts.length);
      const parts = expression.parts.map((part) => compileOperand(compilation, part));
      return joined(interpreter, parts, expression.parts.map(subjectOf), expression.line);
    }
  }
}

/** Returns the name of a global variable that can be read without its closure, as in `redis.call` and `KEYS[1]`; otherwise null. */
function globalNameOf(compilation: Compilation, expression: Expression): string | null {
  return expression.type === "global" && compilation.evaluated?.has(expression) !== true
    ? intern(expression.name)
    : null;
}

/** Returns the value of `key` if it is a constant whose lookup is free of charge, as in `KEYS[1]` and `options.delay`. */
function freeKeyOf(key: Operand): LuaValue {
  if (typeof key === "function" || key.kind !== "constant") return undefined;
  return typeof key.value === "string" && key.value.length > SHORT_TEXT ? undefined : key.value;
}

/** Creates a closure whenever it is evaluated. */
export function compileClosure(compilation: Compilation, tree: FunctionTree): Evaluate {
  const { interpreter } = compilation;
  const code = compilation.innerFunction(tree);
  const { captures } = tree;
  return (frame) => {
    const cells = new Array<Cell>(captures.length);
    for (let at = 0; at < captures.length; at++) {
      const { variable, index } = captures[at] as Capture;
      cells[at] = (variable === null ? frame.closure.captures[index] : frame.slots[variable.slot]) as Cell;
    }
    return createClosure(interpreter, code, cells);
  };
}

/** Pays for a closure, and creates it. */
export function createClosure(interpreter: Interpreter, code: FunctionCode, cells: readonly Cell[]): Closure {
  // Each captured variable is a cell, and its value may be a small object.
  interpreter.allocate(64 + 8 * cells.length, 32 + (32 + SMALL_VALUE_BYTES) * cells.length);
  return new Closure(code, cells, interpreter);
}

function compileTable(compilation: Compilation, fields: readonly TableField[], line: number): Evaluate {
  const last = fields.at(-1);
  const hasRest = last !== undefined && last.key === null && hasMany(last.value);
  const compiled = (hasRest ? fields.slice(0, -1) : fields).map(({ key, value }) => ({
    key: key === null ? null : compileExpression(compilation, key),
    value: compileExpression(compilation, value),
  }));
  const rest = hasRest ? compileMany(compilation, last.value) : null;
  compilation.list(2 * compiled.length);
  return tableOf(compilation.interpreter, compiled, rest, line);
}

/** How errors name what `expression` is: "local 'x'"; empty: it has no name. */
export function subjectOf(expression: Expression): string {
  switch (expression.type) {
    case "local":
      return `local '${expression.variable.name}'`;
    case "captured":
      return `upvalue '${expression.name}'`;
    case "global":
      return `global '${expression.name}'`;
    case "index": {
      const { key } = expression;
      return key.type === "constant" && typeof key.value === "string" ? `field '${key.value}'` : "field '?'";
    }
    default:
      return "";
  }
}
