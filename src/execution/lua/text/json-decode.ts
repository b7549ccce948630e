/** JSON as Lua values. Text is UTF-8 in a binary string, as everywhere. */

import { createTable, setRaw } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { readNumber } from "../runtime/number-text.ts";
import { numeralSteps } from "../runtime/prices.ts";
import type { LuaTable, LuaUserdata, LuaValue } from "../runtime/value.ts";
import type { JsonSettings } from "./json-settings.ts";
import { TextBuilder } from "./text-builder.ts";

const SPACES = /[ \t\n\r]*/y;
/** A zero byte ends the text, as in C. */
const PLAIN = /[^"\\\0]*/y;
const NUMBER = /[+-]?(?:0x[0-9a-f]+|(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:e[+-]?[0-9]+)?|inf(?:inity)?|nan)/iy;
const STRICT_NUMBER = /-?(?:0|[1-9])(?![0-9x])/iy;
const HEXADECIMAL = /[0-9a-fA-F]{4}/y;

const ESCAPES: Readonly<Record<string, string>> = Object.freeze({
  '"': '"',
  "\\": "\\",
  "/": "/",
  b: "\b",
  t: "\t",
  n: "\n",
  f: "\f",
  r: "\r",
});

/** What stands at a place: `what` names it in errors. */
interface Token {
  readonly kind: "value" | "string" | "symbol" | "error";
  readonly what: string;
  readonly value: LuaValue;
  readonly at: number;
}

/** A list or object that is being read, and the key of its next value. */
interface OpenTable {
  readonly table: LuaTable;
  readonly isList: boolean;
  key: LuaValue;
}

const SYMBOLS: Readonly<Record<string, string>> = Object.freeze({
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ",": "T_COMMA",
  ":": "T_COLON",
  "": "T_END",
});

export class JsonDecoder {
  readonly #interpreter: Interpreter;
  readonly #settings: JsonSettings;
  readonly #null: LuaUserdata;
  readonly #text: string;
  #at = 0;

  constructor(interpreter: Interpreter, settings: JsonSettings, nothing: LuaUserdata, text: string) {
    this.#interpreter = interpreter;
    this.#settings = settings;
    this.#null = nothing;
    this.#text = text;
  }

  decode(): LuaValue {
    // As Redis: text in UTF-16 or UTF-32 begins with zero bytes.
    if (this.#text.length >= 2 && (this.#text.charAt(0) === "\0" || this.#text.charAt(1) === "\0")) {
      throw this.#interpreter.error("JSON parser does not support UTF-16 or UTF-32");
    }
    const value = this.#value();
    const end = this.#next();
    if (end.what !== "T_END") throw this.#unexpected("the end", end);
    return value;
  }

  #value(): LuaValue {
    const stack: OpenTable[] = [];
    let token = this.#next();
    for (;;) {
      let { value } = token;
      if (token.kind !== "value" && token.kind !== "string") {
        const isList = token.what === "T_ARR_BEGIN";
        if (!isList && token.what !== "T_OBJ_BEGIN") throw this.#unexpected("value", token);
        const table = this.#open(stack.length + 1);
        token = this.#next();
        if (token.what !== (isList ? "T_ARR_END" : "T_OBJ_END")) {
          const open = { table, isList, key: 0 };
          stack.push(open);
          token = this.#beginMember(open, token);
          continue;
        }
        value = table;
      }
      // The value is complete, and so is each table that ends with it.
      for (;;) {
        const open = stack.at(-1);
        if (open === undefined) return value;
        setRaw(this.#interpreter, open.table, open.key, value);
        token = this.#next();
        if (token.what === "T_COMMA") {
          token = this.#beginMember(open, this.#next());
          break;
        }
        if (token.what !== (open.isList ? "T_ARR_END" : "T_OBJ_END"))
          throw this.#unexpected(open.isList ? "comma or array end" : "comma or object end", token);
        value = open.table;
        stack.pop();
      }
    }
  }

  /** Sets the key of the member that begins with `token`, and returns the first token of its value. */
  #beginMember(open: OpenTable, token: Token): Token {
    if (open.isList) {
      open.key = (open.key as number) + 1;
      return token;
    }
    if (token.kind !== "string") throw this.#unexpected("object key string", token);
    open.key = token.value;
    const colon = this.#next();
    if (colon.what !== "T_COLON") throw this.#unexpected("colon", colon);
    return this.#next();
  }

  #open(depth: number): LuaTable {
    this.#interpreter.checkDepth(depth);
    if (depth > this.#settings.decodeDepthMax) {
      throw this.#interpreter.error(
        `Found too many nested data structures (${depth}) at character ${this.#at}`,
      );
    }
    return createTable(this.#interpreter);
  }

  #next(): Token {
    this.#interpreter.spend(1);
    this.#interpreter.charge(12);
    this.#take(SPACES);
    const at = this.#at;
    const letter = this.#text.charAt(at);
    const symbol = SYMBOLS[letter === "\0" ? "" : letter];
    if (symbol !== undefined) {
      if (symbol !== "T_END") this.#at++;
      return { kind: "symbol", what: symbol, value: undefined, at };
    }
    if (letter === '"') return this.#string(at);
    for (const [word, value] of [
      ["true", true],
      ["false", false],
      ["null", this.#null],
    ] as const) {
      if (!this.#text.startsWith(word, at)) continue;
      this.#at += word.length;
      return { kind: "value", what: word === "null" ? "T_NULL" : "T_BOOLEAN", value, at };
    }
    return this.#number(letter, at);
  }

  #number(letter: string, at: number): Token {
    const isNumeral = letter === "-" || (letter >= "0" && letter <= "9");
    if (!isNumeral && !(this.#settings.decodesInvalid && /[in+]/i.test(letter)))
      return error("invalid token", at);
    if (!this.#settings.decodesInvalid) {
      STRICT_NUMBER.lastIndex = at;
      if (!STRICT_NUMBER.test(this.#text)) return error("invalid number", at);
    }
    const digits = this.#take(NUMBER);
    if (digits === "") return error(isNumeral ? "invalid number" : "invalid token", at);
    this.#interpreter.charge(8 + numeralSteps(digits));
    return { kind: "value", what: "T_NUMBER", value: readNumber(digits), at };
  }

  #string(start: number): Token {
    this.#at++;
    /** null: there was no escape so far. */
    let value: TextBuilder | null = null;
    for (;;) {
      const plain = this.#take(PLAIN);
      this.#interpreter.allocate(plain.length);
      value?.add(plain);
      const letter = this.#text.charAt(this.#at);
      if (letter === '"') {
        this.#at++;
        return { kind: "string", what: "T_STRING", value: value?.finish() ?? plain, at: start };
      }
      if (letter !== "\\") return error("unexpected end of string", this.#at);
      const code = this.#text.charAt(this.#at + 1);
      const escaped = code === "u" ? this.#unicode() : ESCAPES[code];
      if (escaped === undefined) {
        return error(code === "u" ? "invalid unicode escape code" : "invalid escape code", this.#at);
      }
      if (code !== "u") this.#at += 2;
      if (value === null) {
        value = new TextBuilder(this.#interpreter);
        value.add(plain);
      }
      this.#interpreter.charge(code === "u" ? 20 : 10);
      this.#interpreter.chargeBytes(escaped.length);
      value.add(escaped);
    }
  }

  /** `\u00e4`, or two of them for what lies beyond. */
  #unicode(): string | undefined {
    const high = this.#codeUnit(this.#at + 2);
    if (high === undefined) return undefined;
    if ((high & 0xf800) !== 0xd800) {
      this.#at += 6;
      return utf8(high);
    }
    const low = this.#text.startsWith("\\u", this.#at + 6) ? this.#codeUnit(this.#at + 8) : undefined;
    if ((high & 0x400) !== 0 || low === undefined || (low & 0xfc00) !== 0xdc00) return undefined;
    this.#at += 12;
    return utf8(0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff));
  }

  #codeUnit(at: number): number | undefined {
    HEXADECIMAL.lastIndex = at;
    const digits = HEXADECIMAL.exec(this.#text);
    return digits === null ? undefined : Number.parseInt(digits[0], 16);
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text);
    if (found === null) return "";
    this.#interpreter.charge((pattern.lastIndex - this.#at) >>> 3);
    this.#at = pattern.lastIndex;
    return found[0];
  }

  #unexpected(expected: string, { what, at }: Token): object {
    return this.#interpreter.error(`Expected ${expected} but found ${what} at character ${at + 1}`);
  }
}

function error(what: string, at: number): Token {
  return { kind: "error", what, value: undefined, at };
}

/** One character as UTF-8, in a binary string. */
function utf8(code: number): string {
  if (code < 0x80) return String.fromCharCode(code);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), 0x80 | (code & 0x3f));
  if (code < 0x10000) {
    return String.fromCharCode(0xe0 | (code >> 12), 0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f));
  }
  return String.fromCharCode(
    0xf0 | (code >> 18),
    0x80 | ((code >> 12) & 0x3f),
    0x80 | ((code >> 6) & 0x3f),
    0x80 | (code & 0x3f),
  );
}
