/** Table constructors. Fields are evaluated in the order in which they are written. */
import { createTable, setRaw } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import type { LuaTable, LuaValue } from "../runtime/value.ts";
import { append, listOfArguments } from "./calls.ts";
import type { Evaluate, EvaluateMany } from "./compilation.ts";

export interface Field {
  /** null: the next place in the list. */
  readonly key: Evaluate | null;
  readonly value: Evaluate;
}

/** `rest`: what may add many values at the end of the list. */
export function tableOf(
  interpreter: Interpreter,
  fields: readonly Field[],
  rest: EvaluateMany | null,
  line: number,
): Evaluate {
  if (fields.every(({ key }) => key === null)) {
    const list = listOfArguments({ interpreter, single: fields.map(({ value }) => value), rest });
    return (frame) => listTable(interpreter, list(frame), line);
  }
  return (frame) => {
    const list: LuaValue[] = [];
    const named: LuaValue[] = [];
    for (let at = 0; at < fields.length; at++) {
      const { key, value } = fields[at] as Field;
      if (key === null) list.push(value(frame));
      else named.push(key(frame), value(frame));
    }
    if (rest !== null) append(interpreter, list, rest(frame));
    return namedTable(interpreter, list, named, line);
  };
}

/** Creates the table of a constructor without keys. */
export function listTable(interpreter: Interpreter, list: LuaValue[], line: number): LuaTable {
  interpreter.line = line;
  return createTable(interpreter, list);
}

/** Creates the table of a constructor with keys. Keys and values alternate in `named`. */
export function namedTable(
  interpreter: Interpreter,
  list: LuaValue[],
  named: readonly LuaValue[],
  line: number,
): LuaTable {
  const listed = list.length;
  const table = listTable(interpreter, list, line);
  for (let at = 0; at < named.length; at += 2) {
    const key = named[at];
    // A positional item overrides an item with the same index in brackets.
    if (typeof key === "number" && key >= 1 && key <= listed) continue;
    setRaw(interpreter, table, key, named[at + 1], line);
  }
  return table;
}
