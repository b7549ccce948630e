/**
 * How a script ends early. None of these are subclasses of `Error`: recording a stack costs more than most
 * scripts, and `pcall` catches errors in loops.
 */
import type { LuaValue } from "./value.ts";

/** What `error` throws and `pcall` catches. */
export class LuaError {
  readonly value: LuaValue;
  /** Names the text of the function in which it happened, and the line. */
  readonly chunk: string;
  readonly line: number;

  constructor(value: LuaValue, chunk: string, line: number) {
    this.value = value;
    this.chunk = chunk;
    this.line = line;
  }
}

/** The script may not run any further. It cannot catch this. */
export class LimitError {
  readonly message: string;
  readonly chunk: string;
  readonly line: number;

  constructor(message: string, chunk: string, line: number) {
    this.message = message;
    this.chunk = chunk;
    this.line = line;
  }
}
