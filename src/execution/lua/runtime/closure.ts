/**
 * A function of a script together with the variables that it captured, and what a running call of it has.
 */

import type { FunctionTree } from "../syntax/tree.ts";
import { LuaFunction, type LuaResults, type LuaValue, NOTHING } from "./value.ts";

/** A variable that several functions share. The classes of this file `declare` their fields, which would otherwise be initialized twice. */
export class Cell {
  declare value: LuaValue;

  constructor(value: LuaValue) {
    this.value = value;
  }
}

/** What is compiled of a function, the same for all its closures. */
export interface FunctionCode {
  /** Names the text in errors; empty for what is no script. */
  readonly chunk: string;
  /** Nodes of its syntax tree, with those of inner functions: a measure of its memory. */
  readonly nodes: number;
  /** Runs the body. Answers {@link TAIL_CALL} when another function is to be called in its place. */
  readonly run: (closure: Closure, args: LuaValue[]) => LuaResults;
  /** Counts a call, and returns the generated code for it, if any. It is null for a function that always runs as closures. */
  selectBody: (() => GeneratedBody | null) | null;
  /** Only in a resumable engine. */
  readonly source?: FunctionSource;
}

/** The body of a function as generated JavaScript. It keeps its variables itself, and returns as {@link FunctionCode.run} does. */
export type GeneratedBody = (
  frame: Frame,
  captures: readonly Cell[],
  args: readonly LuaValue[],
) => LuaResults;

export interface FunctionSource {
  readonly tree: FunctionTree;
  /** Pays for a call, and makes its frame the current one. */
  readonly enter: (closure: Closure, args: LuaValue[]) => Frame;
}

/** Instead of results: the function named by {@link TailCall} answers, when this call has left the stack. */
export const TAIL_CALL: readonly LuaValue[] = Object.freeze([undefined]);

export interface TailCall {
  tailFunction: Closure | null;
  tailArgs: LuaValue[];
}

export class Closure extends LuaFunction {
  declare readonly code: FunctionCode;
  declare readonly captures: readonly Cell[];
  /** The place where a function names its tail call. */
  declare readonly tail: TailCall;

  constructor(code: FunctionCode, captures: readonly Cell[], tail: TailCall) {
    super();
    this.code = code;
    this.captures = captures;
    this.tail = tail;
  }

  invoke(args: LuaValue[]): LuaResults {
    let results = this.code.run(this, args);
    while (results === TAIL_CALL) {
      const { tailFunction, tailArgs } = this.tail;
      results = tailFunction === null ? NOTHING : tailFunction.code.run(tailFunction, tailArgs);
    }
    return results;
  }
}

/** One call that is running. */
export class Frame {
  declare readonly closure: Closure;
  /** Local variables. Captured ones are {@link Cell}s. */
  declare readonly slots: (LuaValue | Cell)[];
  declare readonly varargs: readonly LuaValue[];
  /** null: nothing called it. */
  declare readonly caller: Frame | null;
  /** Line of the caller at which it was called; 0: a library did. */
  declare readonly callerLine: number;
  /** How much of the stack is in use. */
  declare readonly depth: number;
  /** Arguments, variables and intermediate values that this call and its callers may hold. */
  declare readonly values: number;
  declare results: LuaResults;

  constructor(
    closure: Closure,
    slots: (LuaValue | Cell)[],
    varargs: readonly LuaValue[],
    caller: Frame | null,
    callerLine: number,
    depth: number,
    values: number,
  ) {
    this.closure = closure;
    this.slots = slots;
    this.varargs = varargs;
    this.caller = caller;
    this.callerLine = callerLine;
    this.depth = depth;
    this.values = values;
    this.results = NOTHING;
  }
}
