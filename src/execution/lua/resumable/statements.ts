/** Compiles statements to generators. Control flow that contains a call must behave as in `compile/statements.ts` and `compile/loops.ts`. */
import { BREAK, type Compilation, GO_ON, REPLACE, RETURN, type Signal } from "../compile/compilation.ts";
import { loopBound } from "../compile/loops.ts";
import { compileBlock } from "../compile/statements.ts";
import { isTrue } from "../runtime/arithmetic.ts";
import { Cell, Closure, type Frame } from "../runtime/closure.ts";
import { callResumably } from "../runtime/resumable.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { firstOf, isMany, type LuaResults, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { CallExpression, Statement, Variable } from "../syntax/tree.ts";
import { hasCall, operandsOf } from "./call-sites.ts";
import {
  preparedCall,
  type ResumableCode,
  resumableExpression,
  resumableList,
  withOperands,
} from "./expressions.ts";

type Code = ResumableCode<Signal>;
type StatementOf<Type> = Extract<Statement, { type: Type }>;

export function resumableBlock(compilation: Compilation, body: readonly Statement[]): Code {
  const statements = body.map((statement) => resumableStatement(compilation, statement));
  return function* (frame) {
    for (const statement of statements) {
      const signal = yield* statement(frame);
      if (signal !== GO_ON) return signal;
    }
    return GO_ON;
  };
}

function resumableStatement(compilation: Compilation, statement: Statement): Code {
  const ordinary = (): Code =>
    withOperands(compilation, operandsOf(statement), () => compileBlock(compilation, [statement]));
  if (!hasCall(statement)) return ordinary();
  switch (statement.type) {
    case "do":
      return resumableBlock(compilation, statement.body);
    case "if":
      return branch(compilation, statement);
    case "while":
    case "repeat":
      return conditionalLoop(compilation, statement);
    case "for-number":
      return numericLoop(compilation, statement);
    case "for-each":
      return genericLoop(compilation, statement);
    case "return": {
      const [first, second] = statement.values;
      return first?.type === "call" && second === undefined ? tailCall(compilation, first) : ordinary();
    }
    default:
      return ordinary();
  }
}

function branch(compilation: Compilation, { branches, otherwise }: StatementOf<"if">): Code {
  let longest = 0;
  const block = (body: readonly Statement[]): Code => {
    const { code, cost } = compilation.apart(() => resumableBlock(compilation, body));
    longest = Math.max(longest, cost);
    return code;
  };
  const compiled = branches.map(({ condition, body }) => ({
    condition: resumableExpression(compilation, condition),
    body: block(body),
  }));
  const last = block(otherwise);
  compilation.cost += longest + 1;
  return function* (frame) {
    for (const { condition, body } of compiled)
      if (isTrue(firstOf(yield* condition(frame)))) return yield* body(frame);
    return yield* last(frame);
  };
}

function conditionalLoop(compilation: Compilation, loop: StatementOf<"while" | "repeat">): Code {
  const { code, cost } = compilation.apart(() => ({
    condition: resumableExpression(compilation, loop.condition),
    body: resumableBlock(compilation, loop.body),
  }));
  return function* (frame) {
    for (;;) {
      if (loop.type === "while" && !isTrue(firstOf(yield* code.condition(frame)))) return GO_ON;
      compilation.interpreter.spend(cost);
      const signal = yield* code.body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
      if (loop.type === "repeat" && isTrue(firstOf(yield* code.condition(frame)))) return GO_ON;
    }
  };
}

function numericLoop(compilation: Compilation, loop: StatementOf<"for-number">): Code {
  const { interpreter } = compilation;
  const range = operandsOf(loop).map((bound) => resumableExpression(compilation, bound));
  const { code: body, cost } = compilation.apart(() => resumableBlock(compilation, loop.body));
  return function* (frame) {
    const bounds: LuaValue[] = [];
    for (const bound of range) bounds.push(firstOf(yield* bound(frame)));
    const start = loopBound(interpreter, bounds[0], "initial value", loop.line);
    const limit = loopBound(interpreter, bounds[1], "limit", loop.line);
    const step = loop.step === null ? 1 : loopBound(interpreter, bounds[2], "step", loop.line);
    for (let at = start; step > 0 ? at <= limit : at >= limit; at += step) {
      interpreter.spend(cost + 1);
      declare(frame, loop.variable, at);
      const signal = yield* body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
    return GO_ON;
  };
}

function genericLoop(compilation: Compilation, loop: StatementOf<"for-each">): Code {
  const { interpreter } = compilation;
  const list = resumableList(compilation, loop.values);
  const { code: body, cost } = compilation.apart(() => resumableBlock(compilation, loop.body));
  return function* (frame) {
    const [iterator, state, initial] = yield* list(frame);
    const isWalk = iterator === interpreter.next && state instanceof LuaTable && initial === undefined;
    const walk = isWalk ? new TableWalk(state) : null;
    for (let control = initial; ;) {
      let results: LuaResults;
      if (walk === null) {
        interpreter.line = loop.line;
        results = yield* callResumably(interpreter, loop.line, iterator, [state, control]);
      } else results = walk.advance() ? [walk.key, walk.value] : undefined;
      interpreter.spend(cost + loop.variables.length + ((walk?.gaps ?? 0) >>> 3));
      control = firstOf(results);
      if (control === undefined) return GO_ON;
      const values = isMany(results) ? results : [results];
      for (const [at, variable] of loop.variables.entries()) declare(frame, variable, values[at]);
      const signal = yield* body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
  };
}

function tailCall(compilation: Compilation, call: CallExpression): Code {
  const { interpreter } = compilation;
  const prepare = preparedCall(compilation, call);
  return function* (frame) {
    const request = yield* prepare(frame);
    if (request.target instanceof Closure) {
      interpreter.tailFunction = request.target;
      interpreter.tailArgs = request.args;
      return REPLACE;
    }
    frame.results = yield request;
    return RETURN;
  };
}

function declare(frame: Frame, { slot, captured }: Variable, value: LuaValue): void {
  frame.slots[slot] = captured ? new Cell(value) : value;
}
