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
  const create = (list: LuaValue[]): LuaTable => {
    interpreter.line = line;
    return createTable(interpreter, list);
  };
  if (fields.every(({ key }) => key === null)) {
    const list = listOfArguments({ interpreter, single: fields.map(({ value }) => value), rest });
    return (frame) => create(list(frame));
  }
  /** `named`: key, value, key, value, ... */
  const createNamed = (list: LuaValue[], named: readonly LuaValue[]): LuaTable => {
    const listed = list.length;
    const table = create(list);
    for (let at = 0; at < named.length; at += 2) {
      const key = named[at];
      // What stands in the list wins over the same place in brackets.
      if (typeof key === "number" && key >= 1 && key <= listed) continue;
      setRaw(interpreter, table, key, named[at + 1], line);
    }
    return table;
  };
  return (frame) => {
    const list: LuaValue[] = [];
    const named: LuaValue[] = [];
    for (let at = 0; at < fields.length; at++) {
      const { key, value } = fields[at] as Field;
      if (key === null) list.push(value(frame));
      else named.push(key(frame), value(frame));
    }
    if (rest !== null) append(interpreter, list, rest(frame));
    return createNamed(list, named);
  };
}
