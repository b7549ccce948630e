/**
 * Detects changes to the variables of a library. A library is evaluated anew for each call, so such a change would be lost, whereas Redis
 * keeps it. The call fails instead.
 */

import { LimitExceeded, rolledBack } from "../../storage/shard/metering/limit-replies.ts";
import { type Cell, Closure } from "../lua/runtime/closure.ts";
import { TableWalk } from "../lua/runtime/table-walk.ts";
import { type LuaFunction, LuaTable, type LuaValue } from "../lua/runtime/value.ts";

const CHANGED = rolledBack(
  "ERR the function has changed a variable or table of its library, which cannot outlast the call: declare it inside the function, or keep the value in a key",
);

/** The variables and tables that a function can reach before it runs. Their number is bounded by the steps of the library's evaluation. */
export class LibraryState {
  readonly #cells = new Map<Cell, LuaValue>();
  readonly #tables = new Map<LuaTable, readonly LuaValue[]>();

  constructor(callback: LuaFunction) {
    // The loop also visits the values that it adds.
    const reached = new Set<LuaValue>([callback]);
    const reach = (value: LuaValue): void => {
      if (typeof value === "object") reached.add(value);
    };
    for (const value of reached) {
      if (value instanceof Closure) {
        for (const cell of value.captures) {
          this.#cells.set(cell, cell.value);
          reach(cell.value);
        }
      } else if (value instanceof LuaTable && !value.readOnly) {
        const contents = contentsOf(value);
        this.#tables.set(value, contents);
        for (const each of contents) reach(each);
      }
    }
  }

  /** Throws {@link LimitExceeded} if any of them has changed. */
  requireUnchanged(): void {
    for (const [cell, value] of this.#cells)
      if (!Object.is(cell.value, value)) throw new LimitExceeded(CHANGED);
    for (const [table, before] of this.#tables) {
      const after = contentsOf(table);
      if (after.length !== before.length || after.some((each, at) => !Object.is(each, before[at])))
        throw new LimitExceeded(CHANGED);
    }
  }
}

/** Returns the metatable, followed by each key and its value. */
function contentsOf(table: LuaTable): readonly LuaValue[] {
  const contents: LuaValue[] = [table.metatable ?? undefined];
  const walk = new TableWalk(table);
  while (walk.advance()) contents.push(walk.key, walk.value);
  return contents;
}
