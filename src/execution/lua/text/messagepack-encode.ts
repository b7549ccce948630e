/** Lua values as MessagePack, without its newer types: text and bytes are both "raw". */

import type { Interpreter } from "../runtime/interpreter.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { LuaTable, type LuaValue } from "../runtime/value.ts";
import { floatBytes, integerBytes } from "./numbers-as-bytes.ts";
import { TextBuilder } from "./text-builder.ts";

/** A table within this many others is written as nil. */
const NESTING_MAX = 16;

export class MessagePackEncoder {
  readonly #interpreter: Interpreter;
  readonly #result: TextBuilder;

  constructor(interpreter: Interpreter) {
    this.#interpreter = interpreter;
    this.#result = new TextBuilder(interpreter);
  }

  encode(values: readonly LuaValue[]): string {
    for (const value of values) this.#value(value, 0);
    return this.#result.finish();
  }

  #put(bytes: string): void {
    this.#interpreter.allocate(bytes.length + 8);
    this.#interpreter.charge(4);
    this.#result.add(bytes);
  }

  #value(value: LuaValue, level: number): void {
    this.#interpreter.spend(1);
    if (typeof value === "string") {
      if (value.length > 31 && value.length <= 0xff) this.#put(`\xd9${String.fromCharCode(value.length)}`);
      else this.#head(value.length, 0xa0, 31, 0xda);
      this.#put(value);
    } else if (typeof value === "number") this.#put(numberBytes(this.#interpreter, value));
    else if (typeof value === "boolean") this.#put(value ? "\xc3" : "\xc2");
    else if (value instanceof LuaTable && level < NESTING_MAX) this.#table(value, level + 1);
    else this.#put("\xc0");
  }

  #table(table: LuaTable, level: number): void {
    this.#interpreter.spend(table.length >>> 3);
    this.#interpreter.charge(4 + table.length + (table.fields?.size ?? 0));
    const { count, isList } = measure(table);
    this.#interpreter.spend(count >>> 2);
    this.#head(count, isList ? 0x90 : 0x80, 15, isList ? 0xdc : 0xde);
    const walk = new TableWalk(table);
    if (isList) {
      for (let at = 1; at <= count; at++) this.#value(table.get(at), level);
      return;
    }
    while (walk.advance()) {
      const { key, value } = walk;
      this.#value(key, level);
      this.#value(value, level);
    }
  }

  /** A length within its type's byte, or behind it in two or four bytes. */
  #head(length: number, short: number, shortMax: number, long: number): void {
    if (length <= shortMax) this.#put(String.fromCharCode(short | length));
    else if (length <= 0xffff) this.#put(String.fromCharCode(long) + integerBytes(length, 2, false));
    else this.#put(String.fromCharCode(long + 1) + integerBytes(length, 4, false));
  }
}

function measure(table: LuaTable): { readonly count: number; readonly isList: boolean } {
  let count = 0;
  let last = 0;
  let isList = true;
  const walk = new TableWalk(table);
  while (walk.advance()) {
    const { key } = walk;
    count++;
    if (typeof key === "number" && key > 0 && Number.isInteger(key)) last = Math.max(last, key);
    else isList = false;
  }
  return { count, isList: isList && last === count };
}

function numberBytes(interpreter: Interpreter, value: number): string {
  if (!(Number.isInteger(value) && value >= -32 && value <= 127)) interpreter.charge(48);
  if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 63) {
    const isShort = Math.fround(value) === value;
    return isShort
      ? `\xca${floatBytes(interpreter, value, 4, false)}`
      : `\xcb${floatBytes(interpreter, value, 8, false)}`;
  }
  if (value >= 0) {
    if (value <= 127) return String.fromCharCode(value);
    const [type, size] =
      value <= 0xff ? [0xcc, 1] : value <= 0xffff ? [0xcd, 2] : value <= 0xffff_ffff ? [0xce, 4] : [0xcf, 8];
    return String.fromCharCode(type) + integerBytes(value, size, false);
  }
  if (value >= -32) return String.fromCharCode(256 + value);
  const [type, size] =
    value >= -128 ? [0xd0, 1] : value >= -32_768 ? [0xd1, 2] : value >= -(2 ** 31) ? [0xd2, 4] : [0xd3, 8];
  return String.fromCharCode(type) + integerBytes(value, size, false);
}
