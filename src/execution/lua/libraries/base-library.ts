/** The functions that stand in no table: types, tables and metatables. */
import { isTrue, toNumber, toText } from "../runtime/arithmetic.ts";
import { setRaw } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { walkFrom } from "../runtime/table-walk.ts";
import { firstOf, LuaTable, LuaUserdata, type LuaValue, NOTHING, typeName } from "../runtime/value.ts";
import { codeAt } from "../text/pattern-class.ts";
import type { Native } from "./library.ts";

const UNPACKED_MAX = 1_000_000;

/** As the function `tostring`. */
export function textOf(interpreter: Interpreter, value: LuaValue): string {
  const handler = interpreter.metamethod(value, "__tostring");
  if (handler !== undefined) {
    const text = firstOf(interpreter.call(handler, [value]));
    if (typeof text === "string") return text;
    throw interpreter.error("'tostring' must return a string to 'print'");
  }
  switch (typeof value) {
    case "string":
      return value;
    case "number":
      return toText(interpreter, value) as string;
    case "object":
      return `${typeName(value)}: ${value instanceof LuaUserdata ? value.label : interpreter.addressOf(value)}`;
    default:
      return value === undefined ? "nil" : String(value);
  }
}

export const baseFunctions: Readonly<Record<string, Native>> = Object.freeze({
  type: (args, check) => typeName(check.any(args, 1)),
  tostring: (args, check) => textOf(check.interpreter, check.any(args, 1)),
  tonumber(args, check) {
    const base = check.integer(args, 2, 10);
    if (base === 10) return toNumber(check.interpreter, check.any(args, 1));
    const text = check.text(args, 1);
    if (base < 2 || base > 36) check.refuse(2, "base out of range");
    check.interpreter.charge(20 + text.length * 2);
    return numberInBase(text, base);
  },
  assert(args, check) {
    if (isTrue(check.any(args, 1))) return args;
    throw check.interpreter.error(args[1] === undefined ? "assertion failed!" : check.text(args, 2));
  },
  error(args, { interpreter }) {
    const level = toNumber(interpreter, args[1]) ?? 1;
    const text = toText(interpreter, args[0]);
    throw text === undefined || level < 1 ? interpreter.thrown(args[0]) : interpreter.error(text, level);
  },

  next(args, check) {
    const table = check.table(args, 1);
    const { interpreter } = check;
    const key = args[1];
    const last = interpreter.lastWalk;
    if (typeof key === "string") interpreter.charge(key.length >>> 3);
    const resumed = last !== null && last.table === table && last.key === key && key !== undefined;
    const walk = resumed
      ? last
      : walkFrom(table, key, (other) => {
          interpreter.spend(1);
          const isCompared =
            typeof key === "string" && typeof other === "string" && other.length === key.length;
          interpreter.charge(isCompared ? 1 + (key.length >>> 4) : 1);
        });
    if (walk === null) throw interpreter.thrown("invalid key to 'next'");
    interpreter.lastWalk = walk;
    const isEnd = !walk.advance();
    interpreter.spend(walk.gaps >>> 3);
    return isEnd ? undefined : [walk.key, walk.value];
  },
  pairs: (args, check) => [check.interpreter.next, check.table(args, 1), undefined],
  rawget(args, check) {
    const table = check.table(args, 1);
    const key = check.any(args, 2);
    if (typeof key === "string") check.interpreter.read(key);
    return table.get(key);
  },
  rawset(args, check) {
    const table = check.table(args, 1);
    check.any(args, 3);
    setRaw(check.interpreter, table, args[1], args[2]);
    return table;
  },
  rawequal(args, check) {
    const [left, right] = [check.any(args, 1), check.any(args, 2)];
    if (typeof left === "string") check.interpreter.read(left);
    return left === right;
  },
  select(args, check) {
    if (args[0] === "#") return args.length - 1;
    const from = check.integer(args, 1);
    const start = from < 0 ? args.length + from : from;
    if (start < 1) check.refuse(1, "index out of range");
    return args.slice(start);
  },
  unpack(args, check) {
    const table = check.table(args, 1);
    const from = check.integer(args, 2, 1);
    const to = check.integer(args, 3, table.length);
    if (from > to) return NOTHING;
    const count = to - from + 1;
    if (count > UNPACKED_MAX) throw check.interpreter.error("too many results to unpack");
    check.interpreter.allocate(count * 8);
    if (from === 1 && to === table.length) return table.list.slice();
    const values: LuaValue[] = [];
    if (count > 0) check.interpreter.chargeValues(count);
    for (let at = 0; at < count; at++) values.push(table.get(from + at));
    return values;
  },

  getmetatable(args, check) {
    const metatable = check.interpreter.metatableOf(check.any(args, 1));
    return metatable === null ? undefined : (metatable.get("__metatable") ?? metatable);
  },
  setmetatable(args, check) {
    const table = check.table(args, 1);
    const metatable = args[1];
    if (args.length < 2 || !(metatable === undefined || metatable instanceof LuaTable)) {
      return check.refuse(2, "nil or table expected");
    }
    const { interpreter } = check;
    if (table.metatable?.get("__metatable") !== undefined) {
      throw interpreter.error("cannot change a protected metatable");
    }
    if (table.readOnly) throw interpreter.thrown("Attempt to modify a readonly table");
    table.metatable = metatable ?? null;
    return table;
  },
  /** Nothing is collected on demand, and how much a script has made is all that is the same on every replica. */
  collectgarbage(args, check) {
    const option = args[0] === undefined ? "collect" : check.text(args, 1);
    return option === "count" ? check.interpreter.allocatedBytes / 1024 : 0;
  },
  gcinfo: (_args, { interpreter }) => Math.floor(interpreter.allocatedBytes / 1024),
});

/** `ipairs` gives a function that is the same every time. */
export const nextInList: Native = (args, check) => {
  const table = check.table(args, 1);
  const at = check.integer(args, 2) + 1;
  const value = table.get(at);
  return value === undefined ? undefined : [at, value];
};

/** As the C library: up to 64 bits, and with a minus what is left to 2^64. */
function numberInBase(text: string, base: number): number | undefined {
  const match = /^[ \t\n\v\f\r]*([+-]?)(?:0[xX](?=[0-9a-fA-F]))?([0-9a-zA-Z]+)[ \t\n\v\f\r]*$/.exec(text);
  if (match === null) return undefined;
  const hasPrefix = base !== 16 && /^[ \t\n\v\f\r]*[+-]?0[xX]/.test(text);
  const digits = hasPrefix ? `0${text.trim().replace(/^[+-]?0/, "")}` : (match[2] as string);
  let value = 0;
  for (let at = 0, { length } = digits; at < length; at++) {
    const code = codeAt(digits, at);
    // "0" is 48, and "a", which is worth 10, is 97.
    const worth = code <= 57 ? code - 48 : (code | 32) - 87;
    if (worth >= base) return undefined;
    value = value * base + worth;
  }
  const unsigned = Math.min(value, 2 ** 64);
  return match[1] === "-" && unsigned !== 0 ? 2 ** 64 - unsigned : unsigned;
}
