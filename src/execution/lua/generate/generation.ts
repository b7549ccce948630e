/**
 * The state while JavaScript is generated for one function. Names, strings, numbers, lines, prices and runtime functions all reach the
 * code through its table of constants.
 *
 * Generated code calls the constants `k0`, `k1`, ..., the local variables `v0`, `v1`, ..., and the interpreter `lua`. Its only temporary,
 * `t`, must be read before another Lua expression is evaluated.
 */
import type { ChunkListing } from "../compile/compilation.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import type { LuaTable, LuaValue } from "../runtime/value.ts";
import { commas, index, js, lines, type Source } from "./source.ts";

/** The global variables that an engine has before any script runs. Scripts cannot change them. */
export interface BuiltIns {
  readonly globals: LuaTable;
  readonly values: ReadonlyMap<LuaValue, LuaValue>;
}

export class Generation {
  readonly listing: ChunkListing;
  readonly builtIns: BuiltIns;
  readonly #constants: unknown[] = [];
  readonly #names = new Map<unknown, Source>();
  #labels = 0;

  constructor(listing: ChunkListing, builtIns: BuiltIns) {
    this.listing = listing;
    this.builtIns = builtIns;
  }

  /** Returns the identifier that holds `value`. */
  constant(value: unknown): Source {
    // A map does not distinguish 0 from -0.
    const known = value === 0 ? undefined : this.#names.get(value);
    const name = known ?? js`k${index(this.#constants.push(value) - 1)}`;
    this.#names.set(value, name);
    return name;
  }

  /** Returns a call of a runtime function, with one piece of code for each parameter after the interpreter. */
  call<Rest extends unknown[]>(
    operation: (interpreter: Interpreter, ...rest: Rest) => unknown,
    ...args: NoInfer<{ [At in keyof Rest]: Source }>
  ): Source {
    return js`${this.constant(operation)}(lua,${commas(args)})`;
  }

  newLabel(): Source {
    return js`label${index(this.#labels++)}`;
  }

  /** Returns the value of `expression`, with the constants in scope. */
  evaluate(interpreter: Interpreter, expression: Source): unknown {
    const lua = this.constant(interpreter);
    const declarations = this.#constants.map((_, at) => js`const k${index(at)}=constants[${index(at)}];`);
    const program = js`"use strict";${lines(declarations)}const lua=${lua};return (${expression});`;
    return program.evaluate(this.#constants);
  }
}
