/**
 * The runtime functions that only generated code calls. Each must charge, set the line and fail in the same order as its closure in
 * `../compile`. The closures do not call them, because that would add a stack frame to every level of a deep recursion.
 */
import { append, callByMetatable } from "../compile/calls.ts";
import { namedTable } from "../compile/tables.ts";
import { areEqual, arithmetic, isLess, isLessOrEqual, modulo, type PairSite } from "../runtime/arithmetic.ts";
import { Closure, TAIL_CALL } from "../runtime/closure.ts";
import { indexValue, type Site } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { NativeFunction } from "../runtime/native-function.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { firstOf, isMany, LuaFunction, type LuaResults, LuaTable, type LuaValue } from "../runtime/value.ts";
import type { BinaryOperator } from "../syntax/tree.ts";

type Operator = (lua: Interpreter, a: LuaValue, b: LuaValue, site: PairSite) => LuaValue;
type Call = (lua: Interpreter, target: LuaValue, args: LuaValue[], site: Site) => LuaResults;

/** Each operator has a function of its own, so that V8 can inline it. */
export const OPERATORS: Readonly<Record<BinaryOperator, Operator>> = Object.freeze({
  "+": (lua, a, b, site) =>
    typeof a === "number" && typeof b === "number" ? a + b : arithmetic(lua, "+", a, b, site),
  "-": (lua, a, b, site) =>
    typeof a === "number" && typeof b === "number" ? a - b : arithmetic(lua, "-", a, b, site),
  "*": (lua, a, b, site) =>
    typeof a === "number" && typeof b === "number" ? a * b : arithmetic(lua, "*", a, b, site),
  "/": (lua, a, b, site) =>
    typeof a === "number" && typeof b === "number" ? a / b : arithmetic(lua, "/", a, b, site),
  "%": (lua, a, b, site) =>
    typeof a === "number" && typeof b === "number" ? modulo(a, b) : arithmetic(lua, "%", a, b, site),
  "^": (lua, a, b, site) => arithmetic(lua, "^", a, b, site),
  "==": (lua, a, b, site) => areEqual(lua, a, b, site.line),
  "~=": (lua, a, b, site) => !areEqual(lua, a, b, site.line),
  "<": (lua, a, b, site) => isLess(lua, a, b, site.line),
  "<=": (lua, a, b, site) => isLessOrEqual(lua, a, b, site.line),
  ">": (lua, a, b, site) => isLess(lua, b, a, site.line),
  ">=": (lua, a, b, site) => isLessOrEqual(lua, b, a, site.line),
});

/** Reads a global variable, or fails if it does not exist. */
export function readGlobal(lua: Interpreter, name: string, site: Site): LuaValue {
  return lua.globals.get(name) ?? indexValue(lua, lua.globals, name, site);
}

/** Evaluates `table[key]`. */
export function readField(lua: Interpreter, table: LuaValue, key: LuaValue, site: Site): LuaValue {
  if (typeof key === "string") lua.read(key);
  if (table instanceof LuaTable) {
    const value = table.get(key);
    if (value !== undefined || table.metatable === null) return value;
  }
  return indexValue(lua, table, key, site);
}

/** Calls a function, or a value with the metamethod `__call`. */
export const invoke: Call = (lua, target, args, site) => {
  lua.line = site.line;
  return target instanceof LuaFunction
    ? target.invoke(args)
    : callByMetatable(lua, target, args, site.subject);
};

/** Makes the call of `return f(x)`. A function of a script is called only after the current one has left the stack. */
export const invokeLast: Call = (lua, target, args, site) => {
  if (!(target instanceof Closure)) return invoke(lua, target, args, site);
  lua.line = site.line;
  lua.tailFunction = target;
  lua.tailArgs = args;
  return TAIL_CALL;
};

/** A call whose first argument is a constant string. Scripts often keep `redis.call` in a variable, so the callee is found at run time. */
export class NamedCallSite {
  readonly #first: string;
  #general: LuaValue;
  #specialized: LuaValue;

  constructor(first: string) {
    this.#first = first;
  }

  /** Returns the function to call for `target`. A site specializes at most one function. */
  resolve(target: LuaValue): LuaValue {
    if (target === this.#general) return this.#specialized;
    if (this.#general !== undefined || !(target instanceof NativeFunction) || target.specialize === null)
      return target;
    this.#general = target;
    this.#specialized = target.specialize(this.#first);
    return this.#specialized;
  }
}

/** Returns its arguments. V8 would store a literal of numbers unboxed, and convert it at great cost when a table first reads it. */
export function arrayOf(...values: LuaValue[]): LuaValue[] {
  return values;
}

/** Returns `list` after appending the results of its last expression. */
export function withRest(lua: Interpreter, list: LuaValue[], rest: LuaResults): LuaValue[] {
  append(lua, list, rest);
  return list;
}

/** Creates a table from the keys and values of its constructor, in the order of the text. `isListed` marks the values without a key. */
export function mixedTable(
  lua: Interpreter,
  values: readonly LuaValue[],
  isListed: readonly boolean[],
  line: number,
): LuaTable {
  const list: LuaValue[] = [];
  const named: LuaValue[] = [];
  // Values beyond the marks are the results of a final call.
  for (let at = 0; at < values.length; at++) (isListed[at] === false ? named : list).push(values[at]);
  return namedTable(lua, list, named, line);
}

/** The state of a generic `for`. The function `next` over a table is replaced by a walk. */
export class Iteration {
  /** The value of the first variable of the loop. */
  control: LuaValue;
  readonly #iterator: LuaValue;
  readonly #state: LuaValue;
  readonly #walk: TableWalk | null;
  #results: LuaResults;

  constructor(lua: Interpreter, values: readonly LuaValue[]) {
    const state = values[1];
    this.#iterator = values[0];
    this.#state = state;
    this.control = values[2];
    const isWalk = values[0] === lua.next && state instanceof LuaTable && values[2] === undefined;
    this.#walk = isWalk ? new TableWalk(state) : null;
  }

  /** Begins the next turn and pays its `steps`. Returns false at the end of the loop. */
  advance(lua: Interpreter, steps: number, line: number): boolean {
    const walk = this.#walk;
    if (walk === null) {
      lua.spend(steps);
      lua.line = line;
      this.#results = lua.callFrom(line, this.#iterator, [this.#state, this.control]);
      this.control = firstOf(this.#results);
      return this.control !== undefined;
    }
    if (!walk.advance()) return false;
    lua.spend(steps + (walk.gaps >>> 3));
    this.control = walk.key;
    return true;
  }

  /** Returns the value of a further variable. `at` is at least 1. */
  valueAt(at: number): LuaValue {
    if (this.#walk !== null) return at === 1 ? this.#walk.value : undefined;
    return isMany(this.#results) ? this.#results[at] : undefined;
  }
}
