/** An engine whose script can be suspended. It holds the state of that script meanwhile, so it runs only one. */
import { LuaEngine, type RunLimits, type Script } from "./engine.ts";
import { Arguments, type ResumableNative } from "./libraries/library.ts";
import { resumableProtectedCalls } from "./libraries/protected-calls.ts";
import { ResumableCalls } from "./resumable/resumable-calls.ts";
import { firstOf, type LuaFunction, type LuaTable, type LuaValue } from "./runtime/value.ts";

type Functions = Readonly<Record<string, ResumableNative>>;

export class ResumableEngine extends LuaEngine {
  readonly #calls = new ResumableCalls(this.interpreter);

  /** `resumable` holds the resumable forms of some functions in `extensions`, by library name. */
  constructor(
    extensions: ConstructorParameters<typeof LuaEngine>[0],
    resumable: Readonly<Record<string, Functions>>,
  ) {
    super(extensions, null);
    const { globals } = this.interpreter;
    this.#register(globals, resumableProtectedCalls);
    for (const [name, functions] of Object.entries(resumable))
      this.#register(globals.get(name) as LuaTable, functions);
  }

  /** The resumable form of {@link run}. Yields whenever the script is suspended. */
  *runResumably(
    script: Script,
    variables: Readonly<Record<string, LuaValue>>,
    limits: RunLimits,
    seed: number,
  ): Generator<undefined, LuaValue> {
    this.begin(script, variables, limits, seed);
    return yield* this.callResumably(script, []);
  }

  /** The resumable form of {@link call}. It uses the steps and bytes that {@link define} has left. */
  *callResumably(callee: LuaFunction, args: LuaValue[]): Generator<undefined, LuaValue> {
    return firstOf(yield* this.#calls.run(callee, args));
  }

  #register(library: LuaTable, functions: Functions): void {
    for (const [name, run] of Object.entries(functions)) {
      const check = new Arguments(this.interpreter, name);
      this.#calls.natives.set(library.get(name), (args) => run(args, check));
    }
  }
}
