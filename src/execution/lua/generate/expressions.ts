/**
 * Generates JavaScript for expressions. Both languages evaluate operands from left to right, so an operation is a call with its operands
 * as arguments. Every result can be used as an operand without parentheses.
 */
import { createClosure, hasMany, readVarargs, subjectOf } from "../compile/expressions.ts";
import { intern } from "../compile/operands.ts";
import { joinValues, lengthOf } from "../compile/operators.ts";
import { listTable, namedTable } from "../compile/tables.ts";
import { concatenate, negate } from "../runtime/arithmetic.ts";
import { indexValue } from "../runtime/indexing.ts";
import { SHORT_TEXT } from "../runtime/interpreter.ts";
import { firstOf, LuaFunction, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { CallExpression, Expression, FunctionTree, TableField, Variable } from "../syntax/tree.ts";
import type { Generation } from "./generation.ts";
import {
  arrayOf,
  invoke,
  invokeLast,
  mixedTable,
  NamedCallSite,
  OPERATORS,
  readField,
  readGlobal,
  withRest,
} from "./operations.ts";
import { commas, index, js, type Source } from "./source.ts";

/** A longer list is an array literal, whose values take no room on the stack. */
const STACK_LIST_MAX = 8;

/** Returns code for the first value of `expression`. */
export function generateValue(unit: Generation, expression: Expression): Source {
  const value = (operand: Expression): Source => generateValue(unit, operand);
  switch (expression.type) {
    case "constant":
      return unit.constant(
        typeof expression.value === "string" ? intern(expression.value) : expression.value,
      );
    case "varargs":
      return js`frame.varargs[0]`;
    case "call":
    case "method":
      return js`${unit.constant(firstOf)}(${generateCall(unit, expression, "value")})`;
    case "single": {
      // Parentheses do not count as levels, so they must not recurse.
      let { inner } = expression;
      while (inner.type === "single") inner = inner.inner;
      return value(inner);
    }
    case "local":
      return expression.variable.captured
        ? js`${slotOf(expression.variable)}.value`
        : slotOf(expression.variable);
    case "captured":
      return js`captures[${index(expression.index)}].value`;
    case "global": {
      const name = unit.constant(intern(expression.name));
      return orBuiltIn(unit, expression, unit.call(readGlobal, name, siteOf(unit, expression.line, null)));
    }
    case "index": {
      const { object, key, line } = expression;
      return orBuiltIn(
        unit,
        expression,
        unit.call(readField, value(object), value(key), siteOf(unit, line, object)),
      );
    }
    case "function":
      return generateClosure(unit, expression.tree);
    case "table":
      return generateTable(unit, expression.fields, unit.constant(expression.line));
    case "and":
      return js`(${generateTest(unit, expression.left)}?${value(expression.right)}:t)`;
    case "or":
      return js`(${generateTest(unit, expression.left)}?t:${value(expression.right)})`;
    case "unary": {
      const { operator, operand, line } = expression;
      if (operator === "not") return js`(!${generateTest(unit, operand)})`;
      return unit.call(operator === "#" ? lengthOf : negate, value(operand), siteOf(unit, line, operand));
    }
    case "binary":
      return generatePair(
        unit,
        OPERATORS[expression.operator],
        expression.left,
        expression.right,
        expression.line,
      );
    case "concat": {
      const { parts, line } = expression;
      if (parts.length === 2)
        return generatePair(unit, concatenate, parts[0] as Expression, parts[1] as Expression, line);
      const subjects = unit.constant(parts.map(subjectOf));
      return unit.call(joinValues, js`[${commas(parts.map(value))}]`, subjects, unit.constant(line));
    }
  }
}

/** Returns code that tests whether `expression` is true in Lua, and leaves its value in `t`. */
export function generateTest(unit: Generation, expression: Expression): Source {
  return js`((t=${generateValue(unit, expression)})!==undefined&&t!==false)`;
}

/** Returns code for all values of `expression`. */
export function generateResults(unit: Generation, expression: Expression): Source {
  if (!hasMany(expression)) return generateValue(unit, expression);
  return expression.type === "varargs"
    ? unit.call(readVarargs, js`frame`)
    : generateCall(unit, expression, "value");
}

/** Returns code for a new array with `leading` and the values of `list`, whose last expression may have any number of values. */
export function generateList(
  unit: Generation,
  list: readonly Expression[],
  leading: readonly Source[] = [],
): Source {
  const last = list.at(-1);
  const hasRest = last !== undefined && hasMany(last);
  const single = (hasRest ? list.slice(0, -1) : list).map((each) => generateValue(unit, each));
  const items = commas([...leading, ...single]);
  const array = single.length <= STACK_LIST_MAX ? js`${unit.constant(arrayOf)}(${items})` : js`[${items}]`;
  return hasRest ? unit.call(withRest, array, generateResults(unit, last)) : array;
}

/** Returns code for all results of a call. As in the closures, `position` has no effect on the call of a method. */
export function generateCall(
  unit: Generation,
  call: CallExpression,
  position: "value" | "statement" | "tail",
): Source {
  const { line } = call;
  if (call.type === "method") {
    const object = js`t=${generateValue(unit, call.object)}`;
    const method = unit.call(
      indexValue,
      object,
      unit.constant(intern(call.name)),
      siteOf(unit, line, call.object),
    );
    const site = unit.constant({ line, subject: `method '${call.name}'` });
    return unit.call(invoke, method, generateList(unit, call.args, [js`t`]), site);
  }
  const callee = generateCallee(unit, call.callee, call.args[0]);
  const list = generateList(unit, call.args);
  const args = position === "statement" ? js`lua.statementArgs=${list}` : list;
  return unit.call(position === "tail" ? invokeLast : invoke, callee, args, siteOf(unit, line, call.callee));
}

function generateCallee(unit: Generation, callee: Expression, first: Expression | undefined): Source {
  const code = generateValue(unit, callee);
  if (first?.type !== "constant" || typeof first.value !== "string") return code;
  return js`${unit.constant(new NamedCallSite(first.value))}.resolve(${code})`;
}

/** Returns code that creates a closure. The inner function gets generated code of its own when it is called often. */
export function generateClosure(unit: Generation, tree: FunctionTree): Source {
  const cells = tree.captures.map((capture) =>
    capture.variable === null ? js`captures[${index(capture.index)}]` : slotOf(capture.variable),
  );
  return unit.call(
    createClosure,
    unit.constant(unit.listing.functions.get(tree)?.code),
    js`[${commas(cells)}]`,
  );
}

/** Returns the identifier that holds the value of a variable, or its cell if it is captured. */
export function slotOf({ slot }: Pick<Variable, "slot">): Source {
  return js`v${index(slot)}`;
}

/** Returns the constant by which an error names its line and its `subject`. */
export function siteOf(unit: Generation, line: number, subject: Expression | null): Source {
  return unit.constant({ line, subject: subject === null ? "" : subjectOf(subject) });
}

function generatePair(
  unit: Generation,
  operator: typeof concatenate,
  left: Expression,
  right: Expression,
  line: number,
): Source {
  const site = unit.constant({ line, left: subjectOf(left), right: subjectOf(right) });
  return unit.call(operator, generateValue(unit, left), generateValue(unit, right), site);
}

function generateTable(unit: Generation, fields: readonly TableField[], line: Source): Source {
  const parts = fields.flatMap(({ key, value }): Expression[] =>
    key === null ? [value] : [key, { type: "single", inner: value }],
  );
  const values = generateList(unit, parts);
  if (parts.length === fields.length) return unit.call(listTable, values, line);
  if (parts.length === 2 * fields.length) return unit.call(namedTable, js`[]`, values, line);
  const isListed = fields.flatMap(({ key }) => (key === null ? [true] : [false, false]));
  return unit.call(mixedTable, values, unit.constant(isListed), line);
}

/** Skips the `lookup` of a built-in function, such as `redis.call`. A library of functions is loaded with other global variables. */
function orBuiltIn(unit: Generation, expression: Expression, lookup: Source): Source {
  const known = builtInOf(unit, expression);
  if (!(known instanceof LuaFunction)) return lookup;
  return js`(lua.globals===${unit.constant(unit.builtIns.globals)}?${unit.constant(known)}:${lookup})`;
}

/** Returns the built-in value that `expression` names, if reading it is free of charge. */
function builtInOf(unit: Generation, expression: Expression): LuaValue {
  if (expression.type === "global") return unit.builtIns.values.get(expression.name);
  if (expression.type !== "index" || expression.key.type !== "constant") return undefined;
  const library = builtInOf(unit, expression.object);
  const name = expression.key.value;
  // The table `_G` also holds the variables of the current run.
  if (!(library instanceof LuaTable) || library === unit.builtIns.globals) return undefined;
  return typeof name === "string" && name.length <= SHORT_TEXT ? library.get(name) : undefined;
}
