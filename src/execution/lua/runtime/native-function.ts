/** A function that is written in TypeScript. */
import type { Interpreter } from "./interpreter.ts";
import { LuaFunction, type LuaResults, type LuaValue } from "./value.ts";

/** The context that a native function gets beside its arguments. */
export interface NativeContext {
  readonly interpreter: Interpreter;
}

export class NativeFunction<Context extends NativeContext = NativeContext> extends LuaFunction {
  /** For errors about its arguments. */
  readonly name: string;
  /** Returns an equivalent function for calls whose first argument is `first`. It is null for most functions. */
  readonly specialize: ((first: string) => NativeFunction<Context>) | null;
  readonly #context: Context;
  readonly #steps: number;
  readonly #run: (args: LuaValue[], context: Context) => LuaResults;

  /** `steps` is the price of each call. */
  constructor(
    name: string,
    context: Context,
    steps: number,
    run: (args: LuaValue[], context: Context) => LuaResults,
    specialize: NativeFunction<Context>["specialize"] = null,
  ) {
    super();
    this.specialize = specialize;
    this.name = name;
    this.#context = context;
    this.#steps = steps;
    this.#run = run;
  }

  invoke(args: LuaValue[]): LuaResults {
    if (this.#steps !== 0) this.#context.interpreter.charge(this.#steps);
    return this.#run(args, this.#context);
  }
}
