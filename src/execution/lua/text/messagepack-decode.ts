/** MessagePack as Lua values. */

import { createTable, setRaw } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import type { LuaTable, LuaValue } from "../runtime/value.ts";
import { readFloat, readInteger } from "./numbers-as-bytes.ts";

/** The price of reading an integer, and of each of its bytes. The type of an item is an integer of one byte. */
const INTEGER_STEPS = 2;
const BYTE_STEPS = 8;

/** A list or map of which `read` of `size` keys and values are known. */
interface OpenTable {
  readonly table: LuaTable;
  readonly isList: boolean;
  readonly size: number;
  read: number;
  key: LuaValue;
}

export class MessagePackDecoder {
  readonly #interpreter: Interpreter;
  readonly #bytes: string;
  readonly #open: OpenTable[] = [];
  at: number;

  constructor(interpreter: Interpreter, bytes: string, at: number) {
    this.#interpreter = interpreter;
    this.#bytes = bytes;
    this.at = at;
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length;
  }

  next(): LuaValue {
    const stack = this.#open;
    for (;;) {
      let value = this.#item();
      let open = stack.at(-1);
      if (open !== undefined && open.table === value) continue;
      for (; open !== undefined; open = stack.at(-1)) {
        open.read++;
        if (!open.isList && open.read % 2 === 1) open.key = value;
        else setRaw(this.#interpreter, open.table, open.isList ? open.read : open.key, value);
        if (open.read < open.size) break;
        value = open.table;
        stack.pop();
      }
      if (open === undefined) return value;
    }
  }

  /** Reads a simple value, or the head of a table. A table with members is left open. */
  #item(): LuaValue {
    this.#interpreter.spend(1);
    this.#interpreter.charge(INTEGER_STEPS + BYTE_STEPS);
    const type = this.#bytes.charCodeAt(this.#take(1));
    if (type <= 0x7f) return type;
    if (type >= 0xe0) return type - 256;
    if (type <= 0x8f) return this.#map(type & 15);
    if (type <= 0x9f) return this.#list(type & 15);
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
        return this.#list(this.#integer(type === 0xdc ? 2 : 4, false));
      case 0xde:
      case 0xdf:
        return this.#map(this.#integer(type === 0xde ? 2 : 4, false));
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
    this.#interpreter.charge(INTEGER_STEPS + BYTE_STEPS * size);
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

  #list(length: number): LuaTable {
    return this.#begin(true, length);
  }

  #map(length: number): LuaTable {
    return this.#begin(false, 2 * length);
  }

  #begin(isList: boolean, size: number): LuaTable {
    this.#interpreter.checkDepth(this.#open.length);
    const table = createTable(this.#interpreter);
    if (size > 0) this.#open.push({ table, isList, size, read: 0, key: undefined });
    return table;
  }
}
