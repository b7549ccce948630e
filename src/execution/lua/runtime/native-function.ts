/** A function that is written in TypeScript. */
import { LuaFunction, type LuaResults, type LuaValue } from "./value.ts";

export class NativeFunction extends LuaFunction {
  /** For errors about its arguments. */
  readonly name: string;
  readonly #run: (args: LuaValue[]) => LuaResults;

  constructor(name: string, run: (args: LuaValue[]) => LuaResults) {
    super();
    this.name = name;
    this.#run = run;
  }

  invoke(args: LuaValue[]): LuaResults {
    return this.#run(args);
  }
}
