/** How libraries declare their functions, and check what scripts give them. */

import { toNumber, toText } from "../runtime/arithmetic.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { NativeFunction } from "../runtime/native-function.ts";
import { callStepsOf } from "../runtime/prices.ts";
import type { Resumable } from "../runtime/resumable.ts";
import { LuaFunction, type LuaResults, LuaTable, type LuaValue, typeName } from "../runtime/value.ts";

export interface Native {
  (args: LuaValue[], check: Arguments): LuaResults;
  /** See {@link NativeFunction.specialize}. */
  readonly specialize?: (first: string) => Native;
}

/** The form of a library function that can suspend the script. */
export type ResumableNative = (args: LuaValue[], check: Arguments) => Resumable<LuaResults>;

/** Reads the arguments of one function; positions count from 1, as in its errors. */
export class Arguments {
  readonly interpreter: Interpreter;
  readonly #name: string;

  constructor(interpreter: Interpreter, name: string) {
    this.interpreter = interpreter;
    this.#name = name;
  }

  text(args: readonly LuaValue[], at: number): string {
    return toText(this.interpreter, args[at - 1]) ?? this.#refuseType(args, at, "string");
  }

  number(args: readonly LuaValue[], at: number): number {
    return toNumber(this.interpreter, args[at - 1]) ?? this.#refuseType(args, at, "number");
  }

  /** A whole number; fractions are cut off. */
  integer(args: readonly LuaValue[], at: number, otherwise?: number): number {
    if (otherwise !== undefined && args[at - 1] === undefined) return otherwise;
    const number = Math.trunc(this.number(args, at));
    return Number.isNaN(number) ? 0 : number;
  }

  table(args: readonly LuaValue[], at: number): LuaTable {
    const value = args[at - 1];
    return value instanceof LuaTable ? value : this.#refuseType(args, at, "table");
  }

  function(args: readonly LuaValue[], at: number): LuaFunction {
    const value = args[at - 1];
    return value instanceof LuaFunction ? value : this.#refuseType(args, at, "function");
  }

  /** Anything, nil too, but it has to be there. */
  any(args: readonly LuaValue[], at: number): LuaValue {
    if (args.length < at) this.refuse(at, "value expected");
    return args[at - 1];
  }

  refuse(at: number, reason: string): never {
    throw this.interpreter.error(`bad argument #${at} to '${this.#name}' (${reason})`);
  }

  #refuseType(args: readonly LuaValue[], at: number, expected: string): never {
    const got = args.length < at ? "no value" : typeName(args[at - 1]);
    return this.refuse(at, `${expected} expected, got ${got}`);
  }
}

export function native(interpreter: Interpreter, name: string, run: Native): NativeFunction<Arguments> {
  const { specialize } = run;
  return new NativeFunction(
    name,
    new Arguments(interpreter, name),
    callStepsOf(name),
    run,
    specialize && ((first) => native(interpreter, name, specialize(first))),
  );
}

/** A table of functions by their names. */
export function library(interpreter: Interpreter, functions: Readonly<Record<string, Native>>): LuaTable {
  const table = new LuaTable();
  for (const [name, run] of Object.entries(functions)) table.set(name, native(interpreter, name, run));
  return table;
}
