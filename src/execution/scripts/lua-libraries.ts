/**
 * Libraries of functions. Their text is read anew for every call: whatever a function leaves in a variable of its library would otherwise differ
 * between replicas, for one of them may have started later than the others.
 */

import { keyOf } from "../../foundation/base/databases.ts";
import {
  LIBRARY_STEPS_MAX,
  SCRIPT_BYTES_MAX,
  SCRIPT_MEMORY_BYTES_MAX,
} from "../../foundation/base/limits.ts";
import { type ErrorReply, refusal } from "../../storage/shard/reply.ts";
import type { Library, ScriptOrder } from "../../storage/shard/scripts/script-runner.ts";
import { detached } from "../../storage/store/flat-string.ts";
import { libraryTooLarge } from "../commands/replies/error-text.ts";
import type { LuaEngine, RunLimits, Script } from "../lua/engine.ts";
import { LimitError } from "../lua/runtime/lua-error.ts";
import { LuaTable, type LuaValue } from "../lua/runtime/value.ts";
import { LuaSyntaxError } from "../lua/syntax/syntax-error.ts";
import { CompiledCache } from "./compiled-cache.ts";
import { LibraryState } from "./library-state.ts";
import { reportVersion } from "./redis-library.ts";
import { type Registered, registeringLibrary } from "./registration.ts";
import { errorTextOf } from "./script-error.ts";
import { readLibraryHeader } from "./shebang.ts";

const CHUNK = "user_function";
/** Libraries that are kept ready. Others are compiled again, which changes nothing but the time it takes. */
const COMPILED_MAX = 200;
const LIMITS = Object.freeze({ steps: LIBRARY_STEPS_MAX, bytes: SCRIPT_MEMORY_BYTES_MAX, isMetered: false });
/** What every metered call has at least. A library must be able to register its functions within that. */
const CALL_LIMITS = Object.freeze({
  steps: 20_000_000,
  bytes: SCRIPT_MEMORY_BYTES_MAX,
  isMetered: true,
});
/** Names, descriptions and flags stay in memory. They may take this many bytes for each byte of the source, and some more. */
const KEPT_PER_SOURCE_BYTE = 16;
const KEPT_BYTES_FREE = 16_384;
const KEPT_TOO_LARGE = refusal(
  "ERR Error registering functions: their names, descriptions and flags are too large",
);

export class LuaLibraries {
  /** Steps that all runs of libraries have taken so far. */
  steps = 0;
  readonly #engine: LuaEngine;
  /** What a library finds while it is read. */
  readonly #globals: LuaTable;
  /** By source. */
  readonly #compiled = new CompiledCache<Script>(COMPILED_MAX);
  #registered: Map<string, Registered> | null = null;
  #isVersionCurrent = false;

  constructor(engine: LuaEngine) {
    this.#engine = engine;
    this.#globals = engine.globalsWith({ redis: registeringLibrary(() => this.#registered) });
  }

  /** Chooses the `redis.REDIS_VERSION` that libraries and scripts of this engine see from now on. */
  useVersion(isCurrent: boolean): void {
    if (isCurrent === this.#isVersionCurrent) return;
    this.#isVersionCurrent = isCurrent;
    for (const globals of [this.#globals, this.#engine.interpreter.globals])
      reportVersion(globals, isCurrent);
  }

  /** The library that `source` describes, or why it is none. `isMetered` refuses more libraries, and changes none. */
  read(source: string, isMetered: boolean): Library | ErrorReply {
    if (source.length > SCRIPT_BYTES_MAX) return refusal(libraryTooLarge(source.length));
    const header = readLibraryHeader(source);
    if ("refusal" in header) return refusal(header.refusal);
    try {
      if (isMetered) {
        const kept = this.#register(source, CALL_LIMITS, 0, keptBytesOf);
        if (kept > KEPT_BYTES_FREE + KEPT_PER_SOURCE_BYTE * source.length) return KEPT_TOO_LARGE;
      }
      const registered = this.#register(source, LIMITS, 0, (functions) => functions);
      if (registered.length === 0) return refusal("ERR No functions registered");
      const functions = registered.map(({ name, description, flags }) => ({
        name: detached(name),
        description: description && detached(description),
        flags,
      }));
      return { name: header.name, source, functions };
    } catch (error) {
      if (error instanceof LuaSyntaxError) return refusal(`ERR Error compiling function: ${error.message}`);
      const text = error instanceof LimitError ? "ERR FUNCTION LOAD timeout" : errorTextOf(error);
      return refusal(`ERR Error registering functions: ${text}`);
    }
  }

  /** Calls the function `name` of a library that has been read. Throws as `LuaEngine.run`, and if `isConstant` as {@link LibraryState}. */
  call(
    source: string,
    name: string,
    { keys, args, seed }: ScriptOrder,
    limits: RunLimits,
    isConstant: boolean,
  ): LuaValue {
    return this.#register(source, limits, seed, (functions) => {
      const called = functions.find((each) => each.name === name);
      if (called === undefined) return undefined;
      const state = isConstant ? new LibraryState(called.callback) : null;
      const result = this.#engine.call(called.callback, [
        new LuaTable(keys.map(keyOf)),
        new LuaTable([...args]),
      ]);
      state?.requireUnchanged();
      return result;
    });
  }

  /** Lets a library register its functions, and returns the one called `name`. */
  find(source: string, name: string, limits: RunLimits, seed: number): Registered["callback"] | undefined {
    return this.#register(
      source,
      limits,
      seed,
      (functions) => functions.find((each) => each.name === name)?.callback,
    );
  }

  /** Lets a library register its functions, and gives them to `use`. */
  #register<Result>(
    source: string,
    limits: RunLimits,
    seed: number,
    use: (functions: readonly Registered[]) => Result,
  ): Result {
    const script = this.#compile(source);
    const registered = new Map<string, Registered>();
    this.#registered = registered;
    try {
      return this.#engine.define(script, this.#globals, limits, seed, () => {
        this.#registered = null;
        return use([...registered.values()]);
      });
    } finally {
      this.steps += limits.steps - Math.max(0, this.#engine.interpreter.steps);
      this.#registered = null;
    }
  }

  #compile(source: string): Script {
    const known = this.#compiled.get(source);
    if (known !== undefined) return known;
    // The line that names the library is none of Lua.
    const script = this.#engine.compile(source.slice(source.indexOf("\n")), CHUNK);
    this.#compiled.add(source, script, source, script.code.nodes);
    return script;
  }
}

function keptBytesOf(functions: readonly Registered[]): number {
  let bytes = 0;
  for (const { name, description, flags } of functions)
    bytes += name.length + (description?.length ?? 0) + 8 * flags.length;
  return bytes;
}
