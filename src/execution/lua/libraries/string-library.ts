/** The library `string`. Positions count from 1, or with a minus from the end. */

import type { Interpreter } from "../runtime/interpreter.ts";
import { FRACTION_STEPS } from "../runtime/prices.ts";
import { LuaTable, type LuaValue, NOTHING } from "../runtime/value.ts";
import { type Directive, formatNumber, padded } from "../text/format.ts";
import { Escaper, mapSlices, TextBuilder } from "../text/text-builder.ts";
import { type Arguments, library, type Native } from "./library.ts";
import { patternFunctions } from "./pattern-functions.ts";

const DIRECTIVE = /%([-+ #0]*)([0-9]*)(?:(\.)([0-9]*))?([\s\S]?)/y;
const UPPER = /[A-Z]+/g;
const LOWER = /[a-z]+/g;
const NOT_ASCII = /[\x80-\xff]/;
/** For `%q`: text that Lua reads back. */
const QUOTED = new Escaper(/["\\\n\r\0]/, (letter) =>
  letter === "\r" ? "\\r" : letter === "\0" ? "\\000" : `\\${letter}`,
);

const functions: Readonly<Record<string, Native>> = Object.freeze({
  len: (args, check) => check.text(args, 1).length,
  sub(args, check) {
    const text = check.text(args, 1);
    const from = fromStart(text, check.integer(args, 2));
    const to = fromStart(text, check.integer(args, 3, -1));
    const part = text.slice(Math.max(0, from - 1), Math.max(0, to));
    check.interpreter.allocate(part.length);
    return part;
  },
  upper: (args, check) => withCase(args, check, LOWER, (part) => part.toUpperCase()),
  lower: (args, check) => withCase(args, check, UPPER, (part) => part.toLowerCase()),
  reverse(args, check) {
    const text = textToChange(args, check);
    check.interpreter.charge(text.length);
    return mapSlices(text, (slice) => slice.split("").reverse().join(""))
      .reverse()
      .join("");
  },
  rep(args, check) {
    const text = check.text(args, 1);
    const count = Math.max(0, check.integer(args, 2));
    check.interpreter.allocate(text.length * count);
    // The result is a rope with two nodes for each bit of the count.
    if (text !== "" && text.length * count > 12)
      check.interpreter.chargeBytes(Math.min(500, 32 * (32 - Math.clz32(count))));
    return text.repeat(text === "" ? 0 : count);
  },
  byte(args, check) {
    const text = check.text(args, 1);
    const start = check.integer(args, 2, 1);
    const from = Math.max(1, fromStart(text, start));
    const to = Math.min(text.length, fromStart(text, check.integer(args, 3, start)));
    if (from > to) return NOTHING;
    if (from === to) return text.charCodeAt(from - 1);
    check.interpreter.allocate((to - from + 1) * 8);
    check.interpreter.chargeValues(to - from + 1);
    const codes: number[] = [];
    for (let at = from - 1; at < to; at++) codes.push(text.charCodeAt(at));
    return codes;
  },
  char(args, check) {
    check.interpreter.charge(args.length * 4);
    const codes = args.map((_, index) => {
      const code = check.integer(args, index + 1);
      return code >= 0 && code <= 255 ? code : check.refuse(index + 1, "invalid value");
    });
    check.interpreter.allocate(codes.length);
    return codes.map((code) => String.fromCharCode(code)).join("");
  },
  format,
});

export function stringLibrary(interpreter: Interpreter): LuaTable {
  const table = library(interpreter, { ...functions, ...patternFunctions });
  table.set("gfind", table.get("gmatch"));
  const metatable = new LuaTable();
  metatable.set("__index", table);
  interpreter.stringMetatable = metatable;
  return table;
}

/** The position from the start that `at` means. */
function fromStart(text: string, at: number): number {
  return at < 0 ? text.length + at + 1 : at;
}

function textToChange(args: readonly LuaValue[], check: Arguments): string {
  const text = check.text(args, 1);
  check.interpreter.allocate(text.length * 8);
  return text;
}

/** Changes the case of ASCII `letters` only. */
function withCase(
  args: readonly LuaValue[],
  check: Arguments,
  letters: RegExp,
  change: (part: string) => string,
): string {
  const text = textToChange(args, check);
  if (!NOT_ASCII.test(text)) return change(text);
  check.interpreter.charge(24 + text.length * 3);
  return mapSlices(text, (slice) => slice.replace(letters, change)).join("");
}

function format(args: LuaValue[], check: Arguments): string {
  const template = check.text(args, 1);
  const { interpreter } = check;
  const result = new TextBuilder(interpreter);
  let argument = 1;
  let at = 0;
  for (;;) {
    const next = template.indexOf("%", at);
    const literal = template.slice(at, next < 0 ? undefined : next);
    interpreter.chargeBytes(literal.length);
    result.add(literal);
    if (next < 0) break;
    DIRECTIVE.lastIndex = next;
    const [whole, flags, width, dot, precision, letter] = DIRECTIVE.exec(
      template,
    ) as unknown as readonly string[];
    at = next + (whole as string).length;
    interpreter.spend(4);
    interpreter.charge(16 + ((whole as string).length >>> 3));
    if (whole === "%%") {
      result.add("%");
      continue;
    }
    if ((flags as string).length > 5) throw interpreter.error("invalid format (repeated flags)");
    if ((width as string).length > 2 || (precision ?? "").length > 2) {
      throw interpreter.error("invalid format (width or precision too long)");
    }
    const directive: Directive = {
      flags: flags as string,
      width: Number(width),
      precision: dot === undefined ? null : Number(precision),
      letter: letter as string,
    };
    const part = formatOne(args, ++argument, check, directive);
    interpreter.allocate(part.length);
    result.add(part);
  }
  return result.finish();
}

function formatOne(args: LuaValue[], at: number, check: Arguments, directive: Directive): string {
  const { letter, precision } = directive;
  if (args.length < at) check.refuse(at, "no value");
  if (letter === "s") {
    const text = check.text(args, at);
    return padded(precision === null ? text : text.slice(0, precision), directive, false);
  }
  if (letter === "q") return `"${QUOTED.escape(check.interpreter, check.text(args, at))}"`;
  if (letter === "" || !"cdiuoxXeEfgG".includes(letter)) {
    throw check.interpreter.error(`invalid option '%${letter}' to 'format'`);
  }
  const value = check.number(args, at);
  // The digits of a fraction are computed with integers of up to a thousand bits.
  check.interpreter.charge("eEfgG".includes(letter) ? FRACTION_STEPS + 16 * (precision ?? 0) : 24);
  return formatNumber(value, directive);
}
