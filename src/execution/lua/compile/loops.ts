/**
 * Loops. Each turn takes the steps of its body, so that none can run for ever.
 */
import { isTrue, toNumber } from "../runtime/arithmetic.ts";
import { Cell, type Frame } from "../runtime/closure.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { firstOf, isMany, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { Variable } from "../syntax/tree.ts";
import { BREAK, type Evaluate, type Execute, GO_ON } from "./compilation.ts";

export interface LoopBody {
  readonly body: Execute;
  /** Steps of one turn. */
  readonly cost: number;
  readonly line: number;
}

export interface Range {
  readonly start: Evaluate;
  readonly limit: Evaluate;
  readonly step: Evaluate;
}

export function whileLoop(
  interpreter: Interpreter,
  condition: Evaluate,
  body: Execute,
  cost: number,
): Execute {
  return (frame) => {
    while (isTrue(condition(frame))) {
      interpreter.steps -= cost;
      if (interpreter.steps < interpreter.checkAtSteps) interpreter.checkSteps();
      const signal = body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
    return GO_ON;
  };
}

export function repeatUntil(
  interpreter: Interpreter,
  body: Execute,
  condition: Evaluate,
  cost: number,
): Execute {
  return (frame) => {
    do {
      interpreter.steps -= cost;
      if (interpreter.steps < interpreter.checkAtSteps) interpreter.checkSteps();
      const signal = body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    } while (!isTrue(condition(frame)));
    return GO_ON;
  };
}

/** Converts the start, limit or step of a numeric `for`. */
export function loopBound(interpreter: Interpreter, value: LuaValue, what: string, line: number): number {
  const number = toNumber(interpreter, value);
  if (number !== undefined) return number;
  interpreter.line = line;
  throw interpreter.error(`'for' ${what} must be a number`);
}

export function forNumber(
  interpreter: Interpreter,
  { slot, captured }: Variable,
  range: Range,
  { body, cost, line }: LoopBody,
): Execute {
  const numberOf = (value: LuaValue, what: string): number => loopBound(interpreter, value, what, line);
  return (frame) => {
    const first = range.start(frame);
    const last = range.limit(frame);
    const change = range.step(frame);
    const start = numberOf(first, "initial value");
    const limit = numberOf(last, "limit");
    const step = numberOf(change, "step");
    const { slots } = frame;
    for (let at = start; step > 0 ? at <= limit : at >= limit; at += step) {
      interpreter.steps -= cost;
      if (interpreter.steps < interpreter.checkAtSteps) interpreter.checkSteps();
      slots[slot] = captured ? new Cell(at) : at;
      const signal = body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
    return GO_ON;
  };
}

/** `next` over a table, which is what `pairs` gives, is walked without calling it. */
export function forEach(
  interpreter: Interpreter,
  variables: readonly Variable[],
  values: (frame: Frame) => LuaValue[],
  { body, cost, line }: LoopBody,
): Execute {
  const [first, second] = variables as [Variable, Variable?];
  const setUp = (frame: Frame, { slot, captured }: Variable, value: LuaValue): void => {
    frame.slots[slot] = captured ? new Cell(value) : value;
  };
  // Apart from the loop, whose frame stays on the stack during the body.
  const advance = (frame: Frame, steps: TableWalk): boolean => {
    if (!steps.advance()) return false;
    interpreter.spend(cost + (steps.gaps >>> 3));
    setUp(frame, first, steps.key);
    if (second !== undefined) setUp(frame, second, steps.value);
    for (let at = 2; at < variables.length; at++) setUp(frame, variables[at] as Variable, undefined);
    return true;
  };
  const walk = (frame: Frame, steps: TableWalk): ReturnType<Execute> => {
    while (advance(frame, steps)) {
      const signal = body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
    return GO_ON;
  };
  const iterate = (
    frame: Frame,
    iterator: LuaValue,
    state: LuaValue,
    initial: LuaValue,
  ): ReturnType<Execute> => {
    let control = initial;
    for (;;) {
      interpreter.spend(cost);
      interpreter.line = line;
      const results = interpreter.callFrom(line, iterator, [state, control]);
      control = firstOf(results);
      if (control === undefined) return GO_ON;
      setUp(frame, first, control);
      for (let at = 1; at < variables.length; at++) {
        setUp(frame, variables[at] as Variable, isMany(results) ? results[at] : undefined);
      }
      const signal = body(frame);
      if (signal !== GO_ON) return signal === BREAK ? GO_ON : signal;
    }
  };
  return (frame) => {
    const list = values(frame);
    const state = list[1];
    if (list[0] === interpreter.next && state instanceof LuaTable && list[2] === undefined)
      return walk(frame, new TableWalk(state));
    return iterate(frame, list[0], state, list[2]);
  };
}
