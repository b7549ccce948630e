/** A function that is written in TypeScript. */
import { LuaFunction, type LuaResults, type LuaValue } from "./value.ts";

export class NativeFunction extends LuaFunction {
  /** For errors about its arguments. */
  readonly name: string;
  /** Returns an equivalent function for calls whose first argument is `first`. It is null for most functions. */
  readonly specialize: ((first: string) => NativeFunction) | null;
  readonly #run: (args: LuaValue[]) => LuaResults;

  constructor(
    name: string,
    run: (args: LuaValue[]) => LuaResults,
    specialize: NativeFunction["specialize"] = null,
  ) {
    super();
    this.specialize = specialize;
    this.name = name;
    this.#run = run;
  }

  invoke(args: LuaValue[]): LuaResults {
    return this.#run(args);
  }
}
