/** Lua values as JSON. */

import type { Interpreter } from "../runtime/interpreter.ts";
import { general, numberText } from "../runtime/number-text.ts";
import { FRACTION_STEPS, numberTextSteps } from "../runtime/prices.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { LuaTable, LuaUserdata, type LuaValue, typeName } from "../runtime/value.ts";
import type { JsonSettings } from "./json-settings.ts";
import { Escaper, TextBuilder } from "./text-builder.ts";

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what has to be escaped.
const ESCAPED = /[\0-\x1f"\\/\x7f]/;
const SHORT: Readonly<Record<string, string>> = Object.freeze({
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
  '"': '\\"',
  "\\": "\\\\",
  "/": "\\/",
});

const ESCAPER = new Escaper(
  ESCAPED,
  (letter) => SHORT[letter] ?? `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`,
);

interface OpenTable {
  readonly table: LuaTable;
  /** null: the table is a list of `length` values. */
  readonly walk: TableWalk | null;
  readonly length: number;
  written: number;
}

export class JsonEncoder {
  readonly #interpreter: Interpreter;
  readonly #settings: JsonSettings;
  readonly #result: TextBuilder;
  /** The tables that are being written, the innermost last. */
  readonly #open: OpenTable[] = [];

  constructor(interpreter: Interpreter, settings: JsonSettings) {
    this.#interpreter = interpreter;
    this.#settings = settings;
    this.#result = new TextBuilder(interpreter);
  }

  encode(value: LuaValue): string {
    this.#value(value);
    for (let open = this.#open.at(-1); open !== undefined; open = this.#open.at(-1)) {
      if (open.walk === null) this.#continueList(open);
      else this.#continueObject(open, open.walk);
    }
    return this.#result.finish();
  }

  #put(text: string): void {
    this.#interpreter.allocate(text.length + 8);
    this.#interpreter.charge(4);
    this.#result.add(text);
  }

  #value(value: LuaValue): void {
    this.#interpreter.spend(1);
    if (typeof value === "string") this.#put(this.#quote(value));
    else if (typeof value === "number") this.#put(this.#number(value));
    else if (typeof value === "boolean") this.#put(value ? "true" : "false");
    else if (value === undefined || value instanceof LuaUserdata) this.#put("null");
    else if (value instanceof LuaTable) this.#begin(value);
    else throw this.#refused(value, "type not supported");
  }

  #begin(table: LuaTable): void {
    const depth = this.#open.length + 1;
    this.#interpreter.charge(8);
    this.#interpreter.checkDepth(depth);
    if (depth > this.#settings.encodeDepthMax) {
      throw this.#interpreter.error(`Cannot serialise, excessive nesting (${depth})`);
    }
    const length = this.#listLength(table);
    this.#open.push({ table, walk: length > 0 ? null : new TableWalk(table), length, written: 0 });
  }

  #continueList(open: OpenTable): void {
    if (open.written === open.length) {
      this.#end("]");
      return;
    }
    this.#put(open.written === 0 ? "[" : ",");
    this.#value(open.table.get(++open.written));
  }

  #continueObject(open: OpenTable, walk: TableWalk): void {
    if (!walk.advance()) {
      this.#end(open.written === 0 ? "{}" : "}");
      return;
    }
    const { key, value } = walk;
    const separator = open.written++ === 0 ? "{" : ",";
    if (typeof key === "string") this.#put(`${separator}${this.#quote(key)}:`);
    else if (typeof key === "number") this.#put(`${separator}"${this.#number(key)}":`);
    else throw this.#refused(key, "table key must be a number or string");
    this.#value(value);
  }

  #end(text: string): void {
    this.#put(text);
    this.#open.pop();
  }

  /** Places of a table that is a list; -1: it is an object. */
  #listLength(table: LuaTable): number {
    const { sparseConverts, sparseRatio, sparseSafe } = this.#settings;
    let last = 0;
    let count = 0;
    this.#interpreter.spend(table.length >>> 3);
    const walk = new TableWalk(table);
    while (walk.advance()) {
      const { key } = walk;
      this.#interpreter.charge(1);
      if (typeof key !== "number" || !Number.isInteger(key) || key < 1) return -1;
      last = Math.max(last, key);
      count++;
    }
    this.#interpreter.spend(count >>> 2);
    if (sparseRatio === 0 || last <= count * sparseRatio || last <= sparseSafe) return last;
    if (!sparseConverts) throw this.#refused(table, "excessively sparse array");
    return -1;
  }

  #number(value: number): string {
    const { encodesInvalid, digits } = this.#settings;
    if (!Number.isFinite(value)) {
      if (encodesInvalid === "refused") throw this.#refused(value, "must not be NaN or Inf");
      if (encodesInvalid === "null") return "null";
      return Number.isNaN(value) ? "nan" : numberText(value);
    }
    this.#interpreter.charge(digits === 14 ? numberTextSteps(value) : FRACTION_STEPS);
    return digits === 14 ? numberText(value) : general(value, digits, false);
  }

  #quote(text: string): string {
    return `"${ESCAPER.escape(this.#interpreter, text)}"`;
  }

  #refused(value: LuaValue, reason: string): Error | object {
    return this.#interpreter.error(`Cannot serialise ${typeName(value)}: ${reason}`);
  }
}
