/**
 * What all parts of a running script share: what it may still use, where it is, and how it fails.
 *
 * A script has the same result on every replica. So its limits count steps and bytes, never time or the memory
 * that is in use, and how deep calls may go depends on the script alone.
 */
import { Random } from "../../base/random.ts";
import { Closure, Frame, type TailCall } from "./closure.ts";
import { LimitError, LuaError } from "./lua-error.ts";
import type { TableWalk } from "./table-walk.ts";
import { LuaFunction, type LuaResults, LuaTable, type LuaValue, NOTHING, typeName } from "./value.ts";

/**
 * Levels of nested calls and expressions. V8's stack has room for several times as many, which a test checks: the limit must come first, on
 * every machine.
 */
export const DEPTH_MAX = 2_400;

/** Characters that are read as quickly as none. */
const LONG_TEXT = 256;

export interface RunLimits {
  /** Roughly the operations that a script may carry out. */
  readonly steps: number;
  /** Bytes of the strings and tables that it may make, whether it still uses them or not. */
  readonly bytes: number;
  /** Whether the prices of cluster version 3 apply. Without them a script has the result that it has in release 0.2.0. */
  readonly isMetered: boolean;
}

export class Interpreter implements TailCall {
  steps = 0;
  bytes = 0;
  /** The innermost call of a script's function. */
  frame: Frame;
  /** Line of {@link frame} that called a library or failed; 0: a library is calling. */
  line = 0;
  /** The function `next`, which loops know. */
  next: LuaValue = undefined;
  /** Where `next` stopped last, so that the next call goes on from there. */
  lastWalk: TableWalk | null = null;
  /** The global variables of the script that runs. */
  globals = new LuaTable();
  tailFunction: Closure | null = null;
  tailArgs: LuaValue[] = [];
  #seed = 0;
  /** null: the script has drawn none yet, as most never do. */
  #random: Random | null = null;
  /** That of all strings: its `__index` is where `("text"):name()` finds its functions. */
  stringMetatable: LuaTable | null = null;
  /** Tables and functions whose address the script has asked for. */
  #addresses: Map<object, number> | null = null;
  #bytesAtFirst = 0;
  /** Scripts begun so far, so that libraries notice a new one. */
  runs = 0;
  readonly #outermost: Frame;

  constructor() {
    const nobody = new Closure({ chunk: "", run: () => NOTHING }, [], this);
    this.#outermost = new Frame(nobody, [], NOTHING, null, 0, 0);
    this.frame = this.#outermost;
  }

  /** Begins anew, as if nothing had run before. */
  reset(limits: RunLimits, seed: number): void {
    this.runs++;
    this.steps = limits.steps;
    this.bytes = limits.bytes;
    this.frame = this.#outermost;
    this.line = 0;
    this.#bytesAtFirst = limits.bytes;
    this.lastWalk = null;
    this.seed(seed);
    this.#addresses = null;
  }

  /** From now on random numbers follow from `seed` alone. */
  seed(seed: number): void {
    this.#seed = seed;
    this.#random = null;
  }

  get random(): Random {
    this.#random ??= new Random(0, this.#seed);
    return this.#random;
  }

  /** Bytes that the script has made so far. */
  get allocatedBytes(): number {
    return this.#bytesAtFirst - this.bytes;
  }

  spend(steps: number): void {
    this.steps -= steps;
    if (this.steps < 0) this.exhausted();
  }

  exhausted(): never {
    throw this.#limit("Script ran too long: it has used all its steps");
  }

  /** A text is about to be compared, or looked up in a table. Only for long ones this takes time. */
  read({ length }: string): void {
    if (length > LONG_TEXT) this.spend(length >>> 6);
  }

  /** Something of `bytes` is about to be made. Copying them takes time as well. */
  allocate(bytes: number): void {
    this.bytes -= bytes;
    if (this.bytes < 0) throw this.#limit("Script made too much data: it has used all its memory");
    this.spend(bytes >>> 6);
  }

  /** A library is about to go `levels` deep by itself. */
  checkDepth(levels: number): void {
    if (this.frame.depth + levels > DEPTH_MAX) throw this.error("stack overflow");
  }

  /** Calls a function from a library. */
  call(callee: LuaValue, args: LuaValue[]): LuaResults {
    return this.callFrom(0, callee, args);
  }

  /** `line`: of the script, for errors. */
  callFrom(line: number, callee: LuaValue, args: LuaValue[]): LuaResults {
    const before = this.line;
    const target = callee instanceof LuaFunction ? callee : this.metamethod(callee, "__call");
    if (!(target instanceof LuaFunction))
      throw this.failure(line, `attempt to call a ${typeName(callee)} value`);
    this.line = line;
    const results = target.invoke(target === callee ? args : [callee, ...args]);
    this.line = before;
    return results;
  }

  metatableOf(value: LuaValue): LuaTable | null {
    if (value instanceof LuaTable) return value.metatable;
    return typeof value === "string" ? this.stringMetatable : null;
  }

  metamethod(value: LuaValue, event: string): LuaValue {
    return this.metatableOf(value)?.get(event);
  }

  /** An error with the place in front; `level` 1: of the function at hand, 2: of the one that called it. */
  error(message: string, level = 1): LuaError {
    return this.thrown(this.position(level) + message);
  }

  /** An error of an operation at `line` of the script; 0: of one that a library carries out, which names no place. */
  failure(line: number, message: string): LuaError {
    if (line === 0) return this.thrown(message);
    this.line = line;
    return this.error(message);
  }

  thrown(value: LuaValue): LuaError {
    const { chunk, line } = this.#where();
    return new LuaError(value, chunk, line);
  }

  /** `user_script:1: `, or nothing when that is no script. */
  position(level: number): string {
    let { frame, line } = this;
    for (let at = 1; at < level && frame.caller !== null; at++) {
      line = frame.callerLine;
      frame = frame.caller;
    }
    const { chunk } = frame.closure.code;
    return line === 0 || chunk === "" ? "" : `${chunk}:${line}: `;
  }

  /**
   * Stands for the address of a table or function: its number among those that this script has asked for, because
   * replicas have different addresses.
   */
  addressOf(value: object): string {
    this.#addresses ??= new Map();
    let number = this.#addresses.get(value);
    if (number === undefined) {
      number = this.#addresses.size + 1;
      this.#addresses.set(value, number);
    }
    return `0x${(number * 16).toString(16).padStart(14, "0")}`;
  }

  #limit(message: string): LimitError {
    const { chunk, line } = this.#where();
    return new LimitError(message, chunk, line);
  }

  /** The innermost line of a script that is being carried out. */
  #where(): { readonly chunk: string; readonly line: number } {
    let { frame, line } = this;
    while (line === 0 && frame.caller !== null) {
      line = frame.callerLine;
      frame = frame.caller;
    }
    return { chunk: frame.closure.code.chunk, line };
  }
}
