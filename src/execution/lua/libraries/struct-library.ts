/** The library `struct`: values as bytes in the layout of C. */

import type { Interpreter } from "../runtime/interpreter.ts";
import { SMALL_VALUE_BYTES } from "../runtime/prices.ts";
import type { LuaValue } from "../runtime/value.ts";
import { floatBytes, integerBytes, readFloat, readInteger } from "../text/numbers-as-bytes.ts";
import { TextBuilder } from "../text/text-builder.ts";
import type { Arguments, Native } from "./library.ts";

const LARGEST_SIZE = 2 ** 31 - 1;
const INTEGER_SIZE_MAX = 32;
const SIZES: Readonly<Record<string, number>> = Object.freeze({
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  l: 8,
  L: 8,
  f: 4,
  d: 8,
  x: 1,
});

/** Reads a format option by option. */
class Layout {
  readonly #interpreter: Interpreter;
  readonly #check: Arguments;
  readonly #format: string;
  #at = 0;
  isLittleEndian = true;
  #alignment = 1;
  option = "";
  size = 0;

  constructor(check: Arguments, format: string) {
    this.#interpreter = check.interpreter;
    this.#check = check;
    this.#format = format;
  }

  /** Goes on to the next {@link option}; false: there is none. */
  advance(): boolean {
    this.#interpreter.spend(1);
    this.option = this.#format.charAt(this.#at++);
    if (this.option === "" || this.option === "\0") return false;
    this.size = this.#sizeOf(this.option);
    this.#interpreter.charge(this.option === "c" ? 12 : 12 + 4 * this.size);
    return true;
  }

  /** Bytes that are left out before a value at `position`. */
  padding(position: number): number {
    if (this.size === 0 || this.option === "c") return 0;
    const size = Math.min(this.size, this.#alignment);
    return (size - (position & (size - 1))) & (size - 1);
  }

  #sizeOf(option: string): number {
    switch (option) {
      case "i":
      case "I": {
        const size = this.#number(4);
        if (size <= INTEGER_SIZE_MAX) return size;
        throw this.#interpreter.error(`integral size ${size} is larger than limit of ${INTEGER_SIZE_MAX}`);
      }
      case "c":
        return this.#number(1);
      case "!":
        this.#alignment = this.#number(8);
        if (this.#alignment > 0 && (this.#alignment & (this.#alignment - 1)) === 0) return 0;
        throw this.#interpreter.error(`alignment ${this.#alignment} is not a power of 2`);
      case "<":
      case ">":
        this.isLittleEndian = option === "<";
        return 0;
      case "s":
      case " ":
        return 0;
    }
    return SIZES[option] ?? this.#check.refuse(1, `invalid format option '${option}'`);
  }

  #number(otherwise: number): number {
    const digits = /^[0-9]*/.exec(this.#format.slice(this.#at, this.#at + 12))?.[0] ?? "";
    this.#at += digits.length;
    if (digits === "") return otherwise;
    if (Number(digits) > LARGEST_SIZE) throw this.#interpreter.error("integral size overflow");
    return Number(digits);
  }
}

export const structFunctions: Readonly<Record<string, Native>> = Object.freeze({
  pack(args, check) {
    const layout = new Layout(check, check.text(args, 1));
    const packed = new TextBuilder(check.interpreter);
    let argument = 1;
    const put = (bytes: string): void => {
      check.interpreter.allocate(bytes.length);
      packed.add(bytes);
    };
    while (layout.advance()) {
      const { option, size, isLittleEndian } = layout;
      put("\0".repeat(layout.padding(packed.length)));
      if (option === "x") put("\0");
      else if (option === "f" || option === "d")
        put(floatBytes(check.interpreter, check.number(args, ++argument), size, isLittleEndian));
      else if (option === "c" || option === "s") {
        const text = check.text(args, ++argument);
        if (text.length < size) check.refuse(argument + 1, "string too short");
        put(option === "s" ? `${text}\0` : size === 0 ? text : text.slice(0, size));
      } else if (size > 0) put(integerBytes(check.number(args, ++argument), size, isLittleEndian));
    }
    return packed.finish();
  },

  /** Answers the values, then where the next one would begin. */
  unpack(args, check) {
    const layout = new Layout(check, check.text(args, 1));
    const data = check.text(args, 2);
    const start = check.integer(args, 3, 1);
    if (start < 1) check.refuse(3, "offset must be 1 or greater");
    const values: LuaValue[] = [];
    let at = start - 1;
    while (layout.advance()) {
      const { option, isLittleEndian } = layout;
      let { size } = layout;
      at += layout.padding(at);
      if (option === "c" && size === 0) {
        const length = values.pop();
        if (typeof length !== "number") throw check.interpreter.error("format 'c0' needs a previous size");
        size = length;
      }
      if (size < 0 || at + size > data.length) check.refuse(2, "data string too short");
      if (option === "s") {
        const end = data.indexOf("\0", at);
        check.interpreter.charge(((end < 0 ? data.length : end) - at) >>> 8);
        if (end < 0) throw check.interpreter.error("unfinished string in data");
        size = end - at + 1;
      }
      check.interpreter.allocate(size + 8);
      check.interpreter.chargeBytes(SMALL_VALUE_BYTES);
      if (option === "f" || option === "d") values.push(readFloat(data, at, size, isLittleEndian));
      else if (option === "c") values.push(data.slice(at, at + size));
      else if (option === "s") values.push(data.slice(at, at + size - 1));
      else if (size > 0 && option !== "x") {
        values.push(readInteger(data, at, size, isLittleEndian, option === option.toLowerCase()));
      }
      at += size;
    }
    values.push(at + 1);
    return values;
  },

  size(args, check) {
    const layout = new Layout(check, check.text(args, 1));
    let total = 0;
    while (layout.advance()) {
      const { option, size } = layout;
      if (option === "s") check.refuse(1, "option 's' has no fixed size");
      if (option === "c" && size === 0) check.refuse(1, "option 'c0' has no fixed size");
      total += layout.padding(total) + layout.size;
    }
    return total;
  },
});
