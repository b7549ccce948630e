/**
 * What is known while one function is compiled. Compiled code is a tree of closures: each evaluates one node of
 * the syntax tree in a {@link Frame}.
 */
import type { Frame, FunctionCode } from "../runtime/closure.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import type { LuaResults, LuaValue } from "../runtime/value.ts";
import { LuaSyntaxError } from "../syntax/syntax-error.ts";
import type { Expression, FunctionTree, Statement } from "../syntax/tree.ts";

/** Answers one value. */
export type Evaluate = (frame: Frame) => LuaValue;
/** Answers any number of values. */
export type EvaluateMany = (frame: Frame) => LuaResults;

/** How a statement ends. */
export const GO_ON = 0;
export const BREAK = 1;
/** The results are in the frame. */
export const RETURN = 2;
/** Another function answers in place of this one; it is noted in the interpreter. */
export const REPLACE = 3;
export type Signal = 0 | 1 | 2 | 3;

export type Execute = (frame: Frame) => Signal;

/** Expressions may stand in each other this deep: `a + b + c` counts as two levels. */
const LEVELS_MAX = 500;
/** The same, counted through all functions that enclose each other. It bounds the recursion of the compiler. */
const TOTAL_LEVELS_MAX = 750;
/** Lists of up to this many variables or values have no price of their own. */
export const SHORT_LIST = 4;

/** The compiler's record of a script for the code generator, so that prices are computed in one place. */
export interface ChunkListing {
  readonly functions: Map<FunctionTree, { readonly code: FunctionCode; readonly levels: number }>;
  /** The steps of one turn of each loop. */
  readonly turnSteps: Map<Statement, number>;
}

export class Compilation {
  readonly interpreter: Interpreter;
  readonly chunk: string;
  /** Compiles an inner function. */
  readonly functionCode: (
    interpreter: Interpreter,
    tree: FunctionTree,
    outerLevels: number,
    listing: ChunkListing | null,
  ) => FunctionCode;
  /** Steps of what was compiled so far, without what loops repeat. */
  cost = 0;
  /** The most levels that stood in each other. */
  deepest = 0;
  /** See {@link FunctionCode.nodes}. */
  nodes = 0;
  /** Values of long lists, which may be on the stack while the last one is evaluated. */
  width = 0;
  /** Code that returns the values of operands which resumable code has evaluated already. */
  evaluated: ReadonlyMap<Expression, EvaluateMany> | null = null;
  #level = 0;
  readonly #outerLevels: number;
  readonly #listing: ChunkListing | null;

  constructor(
    interpreter: Interpreter,
    chunk: string,
    functionCode: Compilation["functionCode"],
    outerLevels: number,
    listing: ChunkListing | null = null,
  ) {
    this.#listing = listing;
    this.#outerLevels = outerLevels;
    this.interpreter = interpreter;
    this.chunk = chunk;
    this.functionCode = functionCode;
  }

  /** Every node goes through here. */
  node<T>(compile: () => T): T {
    this.cost++;
    this.nodes++;
    if (++this.#level > this.deepest) this.deepest = this.#level;
    if (this.#level > LEVELS_MAX || this.#outerLevels + this.#level > TOTAL_LEVELS_MAX)
      throw new LuaSyntaxError(`${this.chunk}: chunk has too many syntax levels`);
    const code = compile();
    this.#level--;
    return code;
  }

  innerFunction(tree: FunctionTree): FunctionCode {
    const code = this.functionCode(this.interpreter, tree, this.#outerLevels + this.#level, this.#listing);
    this.nodes += code.nodes;
    return code;
  }

  /** Records and returns the steps of one turn of `loop`. */
  turn(loop: Statement, steps: number): number {
    this.#listing?.turnSteps.set(loop, steps);
    return steps;
  }

  /** Notes a list of `count` values that are evaluated one after the other. */
  list(count: number): void {
    if (count > SHORT_LIST) this.width += count;
  }

  /** Makes `code` pay for the `count` variables that it sets, which are no nodes. */
  setting(count: number, code: Execute): Execute {
    this.nodes += count;
    if (count <= SHORT_LIST) return code;
    const { interpreter } = this;
    return (frame) => {
      interpreter.charge(count);
      return code(frame);
    };
  }

  /** Compiles what does not belong to the steps before it, because a loop repeats it, and tells what it costs. */
  apart<T>(compile: () => T): { readonly code: T; readonly cost: number } {
    const before = this.cost;
    const code = compile();
    const cost = this.cost - before;
    this.cost = before;
    return { code, cost };
  }
}
