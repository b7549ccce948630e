/**
 * What all parts of a running script share: what it may still use, where it is, and how it fails.
 *
 * A script has the same result on every replica. So its limits count steps and bytes, never time or the memory
 * that is in use, and how deep calls may go depends on the script alone.
 */
import { Random } from "../../../foundation/base/random.ts";
import type { FunctionTree } from "../syntax/tree.ts";
import { Closure, Frame, type FunctionCode, type TailCall } from "./closure.ts";
import { LimitError, LuaError } from "./lua-error.ts";
import type { TableWalk } from "./table-walk.ts";
import { UnmeteredAllowance } from "./unmetered-allowance.ts";
import { LuaFunction, type LuaResults, LuaTable, type LuaValue, NOTHING, typeName } from "./value.ts";

/**
 * Levels of nested calls and expressions. The limit must come before the end of V8's stack on every machine, which a test checks with
 * a smaller stack.
 */
export const DEPTH_MAX = 2_400;

/**
 * Calls by a library, a metamethod or a `for` that are running within each other. Lua has the same limit. Without the meter
 * only calls of library functions count, as in `pcall(pcall, ...)`.
 */
const NATIVE_DEPTH_MAX = 200;

/** Characters that are read as quickly as none, since cluster version 3 and before. */
export const SHORT_TEXT = 32;
const LONG_TEXT = 256;

/** Arguments and local variables of all running calls that are free of charge, and the price of each further one. */
const FREE_STACK_VALUES = 65_536;
const STACK_VALUE_BYTES = 32;

const PROGRESS_STEPS = 250_000;

const OUT_OF_MEMORY = "Script made too much data: it has used all its memory";

export interface RunLimits {
  /** Roughly the operations that a script may carry out. */
  readonly steps: number;
  /** Bytes of the strings and tables that it may make, whether it still uses them or not. */
  readonly bytes: number;
  /** Whether the prices of `STORED_SINCE.meteredEntries` apply. */
  readonly isMetered: boolean;
}

export class Interpreter implements TailCall {
  steps = 0;
  /** {@link checkSteps} is due when {@link steps} falls below this. */
  checkAtSteps = 0;
  /** Called every few milliseconds of a long run. */
  onProgress: () => void = () => {};
  bytes = 0;
  /** See {@link RunLimits.isMetered}. */
  isMetered = false;
  /** The highest {@link Frame.values} that is paid for. */
  stackValuesPaid = 0;
  /** See {@link NATIVE_DEPTH_MAX}. */
  nativeDepth = 0;
  /** The script has reached a depth limit, whether it has caught the error or not. */
  hasOverflowed = false;
  #unmetered: UnmeteredAllowance | null = null;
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
  /** The arguments of the latest call statement. A native function that is given this very array knows that its result is not used. */
  statementArgs: readonly LuaValue[] | null = null;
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
  /** In a resumable engine, which compiles the body of a function twice: the code of each function. */
  compiled: WeakMap<FunctionTree, FunctionCode> | null = null;
  readonly #outermost: Frame;

  constructor() {
    const nobody = new Closure({ chunk: "", nodes: 0, run: () => NOTHING, selectBody: null }, [], this);
    this.#outermost = new Frame(nobody, [], NOTHING, null, 0, 0, 0);
    this.frame = this.#outermost;
  }

  /** Begins anew, as if nothing had run before. */
  reset(limits: RunLimits, seed: number): void {
    this.runs++;
    this.steps = limits.steps;
    this.checkAtSteps = Math.max(0, limits.steps - PROGRESS_STEPS);
    this.bytes = limits.bytes;
    this.isMetered = limits.isMetered;
    this.#unmetered = limits.isMetered ? null : new UnmeteredAllowance();
    this.stackValuesPaid = FREE_STACK_VALUES;
    this.nativeDepth = 0;
    this.hasOverflowed = false;
    this.line = 0;
    this.#bytesAtFirst = limits.bytes;
    this.seed(seed);
    this.release();
  }

  /** Drops all references to the values of the last script. {@link steps} and {@link bytes} stay readable. */
  release(): void {
    this.frame = this.#outermost;
    this.lastWalk = null;
    this.statementArgs = null;
    this.tailFunction = null;
    if (this.tailArgs.length !== 0) this.tailArgs = [];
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
    if (this.steps < this.checkAtSteps) this.checkSteps();
  }

  /** Ends the script if it has no steps left, and otherwise reports its progress. */
  checkSteps(): void {
    if (this.steps < 0) this.exhausted();
    this.checkAtSteps = Math.max(0, this.steps - PROGRESS_STEPS);
    this.onProgress();
  }

  exhausted(): never {
    throw this.#limit("Script ran too long: it has used all its steps");
  }

  /** Like {@link spend}, for work that only a metered script pays from its own steps. */
  charge(steps: number): void {
    if (this.#unmetered === null) {
      this.steps -= steps;
      if (this.steps < this.checkAtSteps) this.checkSteps();
    } else if (!this.#unmetered.takeSteps(steps)) this.exhausted();
  }

  /** Like {@link allocate}, for memory that only a metered script pays from its own bytes. */
  chargeBytes(bytes: number): void {
    if (this.#unmetered === null) this.allocate(bytes);
    else if (!this.#unmetered.takeBytes(bytes)) throw this.#limit(OUT_OF_MEMORY);
  }

  /** A list of `count` arguments or results is about to be copied. */
  chargeValues(count: number): void {
    this.charge(count > FREE_STACK_VALUES ? count * 2 : count >>> 1);
    const values = this.frame.values + count;
    if (values > this.stackValuesPaid) this.growStack(values);
  }

  /** The stack is about to hold more `values` than ever before in this run. */
  growStack(values: number): void {
    const paid = Math.ceil(values / 1_024) * 1_024;
    this.chargeBytes((paid - this.stackValuesPaid) * STACK_VALUE_BYTES);
    this.stackValuesPaid = paid;
  }

  /** A text is about to be compared, or looked up in a table. Only for long ones this takes time. */
  read({ length }: string): void {
    if (length <= SHORT_TEXT) return;
    if (length > LONG_TEXT) this.spend(length >>> 6);
    this.charge(length >>> 4);
  }

  /** Charges the memory and the copying time of an allocation of `bytes`. A metered script also pays for `meteredBytes`. */
  allocate(bytes: number, meteredBytes = 0): void {
    // NaN, as from zero times infinity, would switch the limit off.
    if (!(bytes > 0)) return;
    const further = this.isMetered ? meteredBytes : 0;
    if (bytes + further > this.bytes) this.#runOutOfMemory(bytes > this.bytes ? 0 : bytes >>> 6);
    this.bytes -= bytes + further;
    const steps = (bytes >>> 6) + (further >>> 6);
    this.steps -= steps;
    if (steps !== 0 && this.steps < this.checkAtSteps) this.checkSteps();
  }

  /** Pays as much as {@link allocate} would for each of `texts`. */
  allocateTexts(texts: readonly string[]): void {
    let steps = 0;
    for (let at = 0; at < texts.length; at++) {
      const { length } = texts[at] as string;
      if (length > this.bytes) this.#runOutOfMemory(steps);
      this.bytes -= length;
      steps += length >>> 6;
    }
    if (steps !== 0) this.spend(steps);
  }

  /** The parts of an allocation that did fit cost `steps`. They are paid first, because the script may reach that limit first. */
  #runOutOfMemory(steps: number): never {
    this.spend(steps);
    throw this.#limit(OUT_OF_MEMORY);
  }

  /** Raises the memory limit of this run. */
  grantBytes(bytes: number): void {
    this.bytes += bytes;
    this.#bytesAtFirst += bytes;
  }

  /** Ends the script now if a later {@link allocate} of `bytes` would. */
  requireBytes(bytes: number): void {
    if (bytes > this.bytes) this.allocate(bytes);
  }

  /** A codec is about to go `levels` deep. It keeps its own stack. */
  checkDepth(levels: number): void {
    if (this.frame.depth + levels > DEPTH_MAX) throw this.overflow();
  }

  /** Calls a function from a library. */
  call(callee: LuaValue, args: LuaValue[]): LuaResults {
    return this.callFrom(0, callee, args);
  }

  /** `line`: of the script, for errors. `args` belongs to the callee from now on. */
  callFrom(line: number, callee: LuaValue, args: LuaValue[]): LuaResults {
    const { line: before, nativeDepth } = this;
    const results = this.beginCall(line, callee, args).invoke(args);
    this.nativeDepth = nativeDepth;
    this.line = before;
    return results;
  }

  /** The first half of {@link callFrom}. Returns the function to invoke with `args`. */
  beginCall(line: number, callee: LuaValue, args: LuaValue[]): LuaFunction {
    const target = callee instanceof LuaFunction ? callee : this.metamethod(callee, "__call");
    if (!(target instanceof LuaFunction))
      throw this.failure(line, `attempt to call a ${typeName(callee)} value`);
    this.line = line;
    this.charge(2 + (args.length >>> 2));
    if (target !== callee) args.unshift(callee);
    if (this.isMetered || !(target instanceof Closure)) this.nativeDepth++;
    if (this.nativeDepth > NATIVE_DEPTH_MAX) throw this.overflow();
    return target;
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
    this.chargeBytes(message.length);
    return this.thrown(this.position(level) + message);
  }

  /** The error of a depth limit. A script can catch it, as in Lua. */
  overflow(): LuaError {
    this.hasOverflowed = true;
    return this.error("stack overflow");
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
    this.charge(48);
    this.#addresses ??= new Map();
    let number = this.#addresses.get(value);
    if (number === undefined) {
      this.chargeBytes(160);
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
