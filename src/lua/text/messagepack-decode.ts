/** MessagePack as Lua values. */

import { createTable, setRaw } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { UNWIND_STEPS } from "../runtime/prices.ts";
import type { LuaTable, LuaValue } from "../runtime/value.ts";
import { readFloat, readInteger } from "./numbers-as-bytes.ts";

export class MessagePackDecoder {
  readonly #interpreter: Interpreter;
  readonly #bytes: string;
  at: number;

  constructor(interpreter: Interpreter, bytes: string, at: number) {
    this.#interpreter = interpreter;
    this.#bytes = bytes;
    this.at = at;
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length;
  }

  next(depth = 0): LuaValue {
    this.#interpreter.spend(1);
    const type = this.#integer(1, false);
    if (type <= 0x7f) return type;
    if (type >= 0xe0) return type - 256;
    if (type <= 0x8f) return this.#map(type & 15, depth);
    if (type <= 0x9f) return this.#list(type & 15, depth);
    if (type <= 0xbf) return this.#text(type & 31);
    switch (type) {
      case 0xc0:
        return undefined;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xca:
        return this.#float(4);
      case 0xcb:
        return this.#float(8);
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:
        return this.#integer(2 ** (type - 0xcc), false);
      case 0xd0:
      case 0xd1:
      case 0xd2:
      case 0xd3:
        return this.#integer(2 ** (type - 0xd0), true);
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#text(this.#integer(2 ** (type - 0xd9), false));
      case 0xdc:
      case 0xdd:
        return this.#list(this.#integer(type === 0xdc ? 2 : 4, false), depth);
      case 0xde:
      case 0xdf:
        return this.#map(this.#integer(type === 0xde ? 2 : 4, false), depth);
      default:
        throw this.#interpreter.error("Bad data format in input.");
    }
  }

  /** Position of the next `size` bytes, which are taken. */
  #take(size: number): number {
    const start = this.at;
    if (start + size > this.#bytes.length) throw this.#interpreter.error("Missing bytes in input.");
    this.at = start + size;
    return start;
  }

  #integer(size: number, hasSign: boolean): number {
    this.#interpreter.charge(2 + 8 * size);
    return readInteger(this.#bytes, this.#take(size), size, false, hasSign);
  }

  #float(size: number): number {
    return readFloat(this.#bytes, this.#take(size), size, false);
  }

  #text(length: number): string {
    const start = this.#take(length);
    this.#interpreter.allocate(length);
    return this.#bytes.slice(start, start + length);
  }

  #list(length: number, depth: number): LuaTable {
    const table = this.#open(depth);
    for (let at = 1; at <= length; at++) setRaw(this.#interpreter, table, at, this.next(depth + 1));
    return table;
  }

  #map(length: number, depth: number): LuaTable {
    const table = this.#open(depth);
    for (let at = 0; at < length; at++) {
      const key = this.next(depth + 1);
      setRaw(this.#interpreter, table, key, this.next(depth + 1));
    }
    return table;
  }

  #open(depth: number): LuaTable {
    this.#interpreter.checkDepth(depth);
    // An error would unwind this level.
    if (depth > 1) this.#interpreter.charge(UNWIND_STEPS);
    return createTable(this.#interpreter);
  }
}
