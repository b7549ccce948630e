/**
 * Lua 5.1 for scripts that every replica runs with the same result: the public face of this room.
 *
 * Nothing stays from one script to the next. Libraries and global variables cannot be changed, and limits, random numbers
 * and settings begin anew.
 */

import { compileFunction } from "./compile/functions.ts";
import { COLD_CALLS, Tiering } from "./generate/tiering.ts";
import { baseFunctions, nextInList } from "./libraries/base-library.ts";
import { bitFunctions } from "./libraries/bit-library.ts";
import { jsonLibrary } from "./libraries/json-library.ts";
import { library, type Native, native } from "./libraries/library.ts";
import { loading } from "./libraries/loading.ts";
import { mathLibrary } from "./libraries/math-library.ts";
import { messagePackFunctions } from "./libraries/messagepack-library.ts";
import { protectedCalls } from "./libraries/protected-calls.ts";
import { stringLibrary } from "./libraries/string-library.ts";
import { structFunctions } from "./libraries/struct-library.ts";
import { tableFunctions } from "./libraries/table-library.ts";
import { toText } from "./runtime/arithmetic.ts";
import { Closure } from "./runtime/closure.ts";
import { Interpreter, type RunLimits } from "./runtime/interpreter.ts";
import { FREE_NODES, NODE_BYTES } from "./runtime/prices.ts";
import { TableWalk } from "./runtime/table-walk.ts";
import { firstOf, type LuaFunction, LuaTable, type LuaValue } from "./runtime/value.ts";
import { parse } from "./syntax/parser.ts";

export type { RunLimits } from "./runtime/interpreter.ts";

/** A script that is ready to run, in the engine that compiled it. */
export type Script = Closure;

const COROUTINES = ["create", "resume", "running", "status", "wrap", "yield"];

export class LuaEngine {
  readonly interpreter = new Interpreter();
  readonly #tiering: Tiering | null;

  /**
   * `extensions`: libraries beside those of Lua, by their names. A function is compiled to JavaScript after `coldCalls` calls, or never if
   * that is null.
   */
  constructor(
    extensions: Readonly<Record<string, Readonly<Record<string, Native | LuaValue>>>> = {},
    coldCalls: number | null = COLD_CALLS,
  ) {
    const { interpreter } = this;
    const { globals } = interpreter;
    const functions = { ...baseFunctions, ...protectedCalls, ...loading };
    for (const [name, run] of Object.entries(functions)) globals.set(name, native(interpreter, name, run));
    interpreter.next = globals.get("next");
    const step = native(interpreter, "ipairs", nextInList);
    globals.set(
      "ipairs",
      native(interpreter, "ipairs", (args, check) => [step, check.table(args, 1), 0]),
    );
    globals.set("string", stringLibrary(interpreter));
    globals.set("table", library(interpreter, tableFunctions));
    globals.set("math", mathLibrary(interpreter));
    globals.set("bit", library(interpreter, bitFunctions));
    globals.set("struct", library(interpreter, structFunctions));
    globals.set("cjson", jsonLibrary(interpreter));
    globals.set("cmsgpack", library(interpreter, messagePackFunctions));
    globals.set(
      "coroutine",
      library(interpreter, Object.fromEntries(COROUTINES.map((name) => [name, noCoroutines]))),
    );
    for (const [name, fields] of Object.entries(extensions)) globals.set(name, this.#extension(fields));
    globals.set("_VERSION", "Lua 5.1");
    globals.set("_G", globals);
    globals.metatable = library(interpreter, { __index: noSuchGlobal });
    protect(globals);
    if (interpreter.stringMetatable !== null) protect(interpreter.stringMetatable);
    this.#tiering = coldCalls === null ? null : new Tiering(interpreter, coldCalls);
  }

  /** Throws a {@link LuaSyntaxError}. `chunk` names the text in errors. */
  compile(text: string, chunk: string): Script {
    const { interpreter } = this;
    const code = this.#tiering?.compile(text, chunk) ?? compileFunction(interpreter, parse(text, chunk));
    return new Closure(code, [], interpreter);
  }

  /**
   * Runs a script and answers its first result. `seed` decides its random numbers. Throws a {@link LuaError} or a
   * {@link LimitError}. Must not be called while a script runs.
   */
  run(
    script: Script,
    variables: Readonly<Record<string, LuaValue>>,
    limits: RunLimits,
    seed: number,
  ): LuaValue {
    const { interpreter } = this;
    const { globals } = interpreter;
    try {
      this.begin(script, variables, limits, seed);
      return firstOf(script.invoke([]));
    } finally {
      // The next script has mostly the same ones.
      for (const name in variables) globals.bind(name, undefined);
      interpreter.release();
    }
  }

  /**
   * Global variables for a text that defines functions: nothing but `extensions`. Unlike those of scripts, these libraries
   * refuse to be asked for what they do not have.
   */
  globalsWith(extensions: Readonly<Record<string, Readonly<Record<string, Native | LuaValue>>>>): LuaTable {
    const globals = new LuaTable();
    const metatable = library(this.interpreter, { __index: noSuchGlobal });
    globals.metatable = metatable;
    for (const [name, fields] of Object.entries(extensions)) {
      const extension = this.#extension(fields);
      extension.metatable = metatable;
      globals.set(name, extension);
    }
    protect(globals);
    return globals;
  }

  /**
   * Runs a text that defines functions, where `globals` are all global variables, and then `use`, which may {@link call} them. Throws and is limited
   * as {@link run}, both together.
   */
  define<Result>(
    script: Script,
    globals: LuaTable,
    limits: RunLimits,
    seed: number,
    use: () => Result,
  ): Result {
    const { interpreter } = this;
    const usual = interpreter.globals;
    interpreter.reset(limits, seed);
    interpreter.globals = globals;
    try {
      this.#chargeCode(script);
      script.invoke([]);
      interpreter.globals = usual;
      return use();
    } finally {
      interpreter.globals = usual;
      interpreter.release();
    }
  }

  /** Calls a function that {@link define} has defined, and answers its first result. */
  call(callee: LuaFunction, args: LuaValue[]): LuaValue {
    return firstOf(callee.invoke(args));
  }

  protected begin(
    script: Script,
    variables: Readonly<Record<string, LuaValue>>,
    limits: RunLimits,
    seed: number,
  ): void {
    const { interpreter } = this;
    interpreter.reset(limits, seed);
    for (const name in variables) interpreter.globals.bind(name, variables[name]);
    this.#chargeCode(script);
  }

  /** The code of a large script counts as memory of its run. */
  #chargeCode({ code }: Script): void {
    const { interpreter } = this;
    if (interpreter.isMetered && code.nodes > FREE_NODES)
      interpreter.allocate((code.nodes - FREE_NODES) * NODE_BYTES);
  }

  #extension(fields: Readonly<Record<string, Native | LuaValue>>): LuaTable {
    const table = new LuaTable();
    for (const [name, field] of Object.entries(fields)) {
      table.set(name, typeof field === "function" ? native(this.interpreter, name, field) : field);
    }
    return table;
  }
}

const noCoroutines: Native = (_args, { interpreter }) => {
  throw interpreter.error("coroutines are not supported");
};

const noSuchGlobal: Native = (args, { interpreter }) => {
  throw interpreter.error(
    `Script attempted to access nonexistent global variable '${toText(interpreter, args[1]) ?? ""}'`,
  );
};

/** Makes a table and all that it leads to unchangeable. */
function protect(table: LuaTable): void {
  if (table.readOnly) return;
  table.readOnly = true;
  if (table.metatable !== null) protect(table.metatable);
  const walk = new TableWalk(table);
  while (walk.advance()) if (walk.value instanceof LuaTable) protect(walk.value);
}
