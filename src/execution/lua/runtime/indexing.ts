/**
 * Reading and writing fields, with metatables: what the compiled code does when its short cut does not apply.
 */

import type { Interpreter } from "./interpreter.ts";
import { LIST_RESERVE_BYTES, MAP_BYTES, SMALL_VALUE_BYTES, TABLE_EXTRA_BYTES } from "./prices.ts";
import { firstOf, LuaFunction, LuaTable, type LuaValue, typeName } from "./value.ts";

/** Bytes that one more field takes. */
export const FIELD_BYTES = 48;
const TABLE_BYTES = 96;
/** To find room for a name takes longer than anything else that a script does at once; an element behind the last one takes nearly nothing. */
const NAMED_FIELD_STEPS = 48;
/** As Lua: a longer chain is taken for a circle. */
const CHAIN_MAX = 100;

/** Where an operation stands in a script, and what it is about, such as "local 'x'"; empty: nothing with a name. */
export interface Site {
  readonly line: number;
  readonly subject: string;
}

export function indexValue(interpreter: Interpreter, object: LuaValue, key: LuaValue, site: Site): LuaValue {
  let at = object;
  for (let link = 0; link < CHAIN_MAX; link++) {
    interpreter.charge(linkSteps(key) + (link > 1 ? 2 : 0));
    if (at instanceof LuaTable) {
      const value = at.get(key);
      if (value !== undefined || at.metatable === null) return value;
    }
    const handler = interpreter.metamethod(at, "__index");
    if (handler === undefined) {
      if (at instanceof LuaTable) return undefined;
      throw interpreter.failure(
        site.line,
        `attempt to index ${described(at, link === 0 ? site.subject : "")}`,
      );
    }
    if (handler instanceof LuaFunction) {
      interpreter.line = site.line;
      return firstOf(handler.invoke([at, key]));
    }
    at = handler;
  }
  throw interpreter.failure(site.line, "loop in gettable");
}

export function setIndex(
  interpreter: Interpreter,
  object: LuaValue,
  key: LuaValue,
  value: LuaValue,
  site: Site,
): void {
  if (typeof key === "string") interpreter.read(key);
  let at = object;
  for (let link = 0; link < CHAIN_MAX; link++) {
    if (at instanceof LuaTable && (at.metatable === null || at.get(key) !== undefined)) {
      setRaw(interpreter, at, key, value, site.line);
      return;
    }
    interpreter.charge(linkSteps(key));
    const handler = interpreter.metamethod(at, "__newindex");
    if (handler === undefined) {
      if (at instanceof LuaTable) {
        setRaw(interpreter, at, key, value, site.line);
        return;
      }
      throw interpreter.failure(
        site.line,
        `attempt to index ${described(at, link === 0 ? site.subject : "")}`,
      );
    }
    if (handler instanceof LuaFunction) {
      interpreter.line = site.line;
      handler.invoke([at, key, value]);
      return;
    }
    at = handler;
  }
  throw interpreter.failure(site.line, "loop in settable");
}

/** Without metatables. `line`: of the script; 0: a library does it. */
export function setRaw(
  interpreter: Interpreter,
  table: LuaTable,
  key: LuaValue,
  value: LuaValue,
  line = 0,
): void {
  if (typeof key === "string") interpreter.read(key);
  if (table.readOnly) throw interpreter.failure(line, "Attempt to modify a readonly table");
  if (key === undefined) throw interpreter.failure(line, "table index is nil");
  if (typeof key === "number" && Number.isNaN(key)) throw interpreter.failure(line, "table index is NaN");
  const { list, fields } = table;
  const { length } = list;
  if (!table.set(key, value)) return;
  if (line !== 0) interpreter.line = line;
  interpreter.allocate(FIELD_BYTES);
  if (list.length === length) {
    interpreter.spend(NAMED_FIELD_STEPS);
    if (fields === null) interpreter.chargeBytes(MAP_BYTES);
  } else if (!table.hasPaidReserve) {
    table.hasPaidReserve = true;
    interpreter.chargeBytes(LIST_RESERVE_BYTES);
  }
}

/** Pays for a new table, and creates it from `list`. */
export function createTable(interpreter: Interpreter, list: LuaValue[] = []): LuaTable {
  const { length } = list;
  // Lists of up to three values are built without a reserve.
  const extraBytes = TABLE_EXTRA_BYTES + (length > 3 ? LIST_RESERVE_BYTES : 0);
  interpreter.allocate(TABLE_BYTES + length * 8, extraBytes);
  if (!interpreter.isMetered) interpreter.chargeBytes(extraBytes);
  // Each value is a small object of its own, whatever the length of the list.
  else if (length > 0) interpreter.allocate(length * SMALL_VALUE_BYTES);
  return new LuaTable(list);
}

/** One link of a chain of metatables. */
function linkSteps(key: LuaValue): number {
  return typeof key === "string" ? 2 + (key.length >>> 4) : 2;
}

/** "local 'x' (a nil value)", or "a nil value". */
export function described(value: LuaValue, subject: string): string {
  return subject === "" ? `a ${typeName(value)} value` : `${subject} (a ${typeName(value)} value)`;
}
