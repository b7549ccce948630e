/**
 * Statements: from the syntax tree to closures that answer how they ended.
 */

import { isTrue } from "../runtime/arithmetic.ts";
import { Cell, Closure } from "../runtime/closure.ts";
import { LuaFunction, type LuaValue } from "../runtime/value.ts";
import type { Branch, Expression, Statement, Variable } from "../syntax/tree.ts";
import { compileAssignment } from "./assignments.ts";
import { callByMetatable, listOfArguments } from "./calls.ts";
import { BREAK, type Compilation, type Execute, GO_ON, REPLACE, RETURN } from "./compilation.ts";
import {
  compileArguments,
  compileClosure,
  compileExpression,
  compileMany,
  subjectOf,
} from "./expressions.ts";
import { forEach, forNumber, repeatUntil, whileLoop } from "./loops.ts";

export function compileBlock(compilation: Compilation, body: readonly Statement[]): Execute {
  const statements = body.map((statement) =>
    compilation.node(() => compileStatement(compilation, statement)),
  );
  const [first, second] = statements;
  if (first === undefined) return () => GO_ON;
  if (second === undefined) return first;
  if (statements.length === 2) return (frame) => first(frame) || second(frame);
  return (frame) => {
    for (let at = 0; at < statements.length; at++) {
      const signal = (statements[at] as Execute)(frame);
      if (signal !== GO_ON) return signal;
    }
    return GO_ON;
  };
}

function compileStatement(compilation: Compilation, statement: Statement): Execute {
  const { interpreter } = compilation;
  switch (statement.type) {
    case "local":
      return compileLocal(compilation, statement.variables, statement.values);
    case "local-function": {
      const closure = compileClosure(compilation, statement.tree);
      const { slot, captured } = statement.variable;
      if (!captured) return setSlot(slot, closure);
      return (frame) => {
        // The function can call itself, so its variable is there first.
        const cell = new Cell(undefined);
        frame.slots[slot] = cell;
        cell.value = closure(frame);
        return GO_ON;
      };
    }
    case "assign":
      return compileAssignment(compilation, statement.targets, statement.values);
    case "call-statement": {
      const call = compileMany(compilation, statement.call, true);
      return (frame) => {
        call(frame);
        return GO_ON;
      };
    }
    case "do":
      return compileBlock(compilation, statement.body);
    case "if":
      return compileIf(compilation, statement.branches, statement.otherwise);
    case "while": {
      const { code, cost } = compilation.apart(() => ({
        condition: compileExpression(compilation, statement.condition),
        body: compileBlock(compilation, statement.body),
      }));
      return whileLoop(interpreter, code.condition, code.body, compilation.turn(statement, cost));
    }
    case "repeat": {
      const { code, cost } = compilation.apart(() => ({
        body: compileBlock(compilation, statement.body),
        condition: compileExpression(compilation, statement.condition),
      }));
      return repeatUntil(interpreter, code.body, code.condition, compilation.turn(statement, cost));
    }
    case "for-number": {
      const { variable, line } = statement;
      const start = compileExpression(compilation, statement.start);
      const limit = compileExpression(compilation, statement.limit);
      const step = statement.step === null ? () => 1 : compileExpression(compilation, statement.step);
      const { code, cost } = compilation.apart(() => compileBlock(compilation, statement.body));
      const body = { body: code, cost: compilation.turn(statement, cost + 1), line };
      return forNumber(interpreter, variable, { start, limit, step }, body);
    }
    case "for-each": {
      const { variables, line } = statement;
      const values = listOfArguments(compileArguments(compilation, statement.values));
      const { code, cost } = compilation.apart(() => compileBlock(compilation, statement.body));
      return forEach(interpreter, variables, values, {
        body: compilation.setting(variables.length, code),
        cost: compilation.turn(statement, cost + 1),
        line,
      });
    }
    case "return":
      return compileReturn(compilation, statement.values);
    case "break":
      return () => BREAK;
  }
}

function setSlot(slot: number, value: (frame: Parameters<Execute>[0]) => LuaValue): Execute {
  return (frame) => {
    frame.slots[slot] = value(frame);
    return GO_ON;
  };
}

function compileLocal(
  compilation: Compilation,
  variables: readonly Variable[],
  values: readonly Expression[],
): Execute {
  const [only] = variables;
  const [value] = values;
  if (only !== undefined && variables.length === 1 && values.length <= 1) {
    const { slot, captured } = only;
    const code = value === undefined ? () => undefined : compileExpression(compilation, value);
    if (!captured) return setSlot(slot, code);
    return (frame) => {
      frame.slots[slot] = new Cell(code(frame));
      return GO_ON;
    };
  }
  const list = listOfArguments(compileArguments(compilation, values));
  return compilation.setting(variables.length, (frame) => {
    const results = list(frame);
    for (let at = 0; at < variables.length; at++) {
      const { slot, captured } = variables[at] as Variable;
      frame.slots[slot] = captured ? new Cell(results[at]) : results[at];
    }
    return GO_ON;
  });
}

/** Steps are those of the longest branch, whichever is taken. */
function compileIf(
  compilation: Compilation,
  branches: readonly Branch[],
  otherwise: readonly Statement[],
): Execute {
  let longest = 0;
  const block = (body: readonly Statement[]): Execute => {
    const { code, cost } = compilation.apart(() => compileBlock(compilation, body));
    longest = Math.max(longest, cost);
    return code;
  };
  const compiled = branches.map(({ condition, body }) => ({
    condition: compileExpression(compilation, condition),
    body: block(body),
  }));
  const last = block(otherwise);
  compilation.cost += longest;
  const [first] = compiled;
  if (first !== undefined && compiled.length === 1) {
    const { condition, body } = first;
    if (otherwise.length === 0) return (frame) => (isTrue(condition(frame)) ? body(frame) : GO_ON);
    return (frame) => (isTrue(condition(frame)) ? body(frame) : last(frame));
  }
  return (frame) => {
    for (let at = 0; at < compiled.length; at++) {
      const { condition, body } = compiled[at] as (typeof compiled)[number];
      if (isTrue(condition(frame))) return body(frame);
    }
    return last(frame);
  };
}

function compileReturn(compilation: Compilation, values: readonly Expression[]): Execute {
  const [only] = values;
  if (only === undefined || values.length > 1) {
    const list = listOfArguments(compileArguments(compilation, values));
    return (frame) => {
      frame.results = list(frame);
      return RETURN;
    };
  }
  if (only.type === "call") return compileTailCall(compilation, only);
  const value = compileMany(compilation, only);
  return (frame) => {
    frame.results = value(frame);
    return RETURN;
  };
}

/** `return f(x)`: a function of a script takes the place of this one, so that it can go on for ever. */
function compileTailCall(
  compilation: Compilation,
  expression: Extract<Expression, { type: "call" }>,
): Execute {
  const { interpreter } = compilation;
  const callee = compileExpression(compilation, expression.callee);
  const list = listOfArguments(compileArguments(compilation, expression.args));
  const { line } = expression;
  const subject = subjectOf(expression.callee);
  return (frame) => {
    const target = callee(frame);
    const args = list(frame);
    interpreter.line = line;
    if (target instanceof Closure) {
      interpreter.tailFunction = target;
      interpreter.tailArgs = args;
      return REPLACE;
    }
    frame.results =
      target instanceof LuaFunction
        ? target.invoke(args)
        : callByMetatable(interpreter, target, args, subject);
    return RETURN;
  };
}
