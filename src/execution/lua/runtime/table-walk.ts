/**
 * A walk through a table: first its list, then the other keys in the order of their insertion. Fields may be
 * removed on the way. Each loop has a walk of its own.
 */
import { FieldNode, LinkedFields } from "./linked-fields.ts";
import type { LuaTable, LuaValue } from "./value.ts";

export class TableWalk {
  readonly table: LuaTable;
  key: LuaValue = undefined;
  value: LuaValue = undefined;
  /** Places of the list without a value that the last step has passed. */
  gaps = 0;
  #listAt: number;
  /** The position behind the list: in a map, or the last node that was visited. */
  #others: Iterator<[LuaValue, LuaValue | FieldNode<LuaValue>], undefined> | FieldNode<LuaValue> | null =
    null;

  /** Begins behind the first `listAt` values of the list. */
  constructor(table: LuaTable, listAt = 0) {
    this.table = table;
    this.#listAt = listAt;
  }

  /** Goes on to the next {@link key} and {@link value}. False: there is none, and both are nil. */
  advance(): boolean {
    this.gaps = 0;
    if (this.#others === null) {
      const { list } = this.table;
      while (this.#listAt < list.length) {
        const value = list[this.#listAt++];
        if (value === undefined) {
          this.gaps++;
          continue;
        }
        this.key = this.#listAt;
        this.value = value;
        return true;
      }
      const { fields } = this.table;
      this.#others = fields instanceof LinkedFields ? fields.head : (fields?.entries() ?? null);
    }
    const others = this.#others;
    if (others === null) return this.#visit(null);
    if (others instanceof FieldNode) return this.#visit(others.following());
    for (let entry = others.next().value; entry !== undefined; entry = others.next().value) {
      const value = entry[1];
      if (value === undefined) continue;
      // The table has replaced its map during this walk.
      if (value instanceof FieldNode)
        return this.#visit(value.value === undefined ? value.following() : value);
      this.key = entry[0];
      this.value = value;
      return true;
    }
    const { fields } = this.table;
    return this.#visit(fields instanceof LinkedFields ? fields.lastAdopted.following() : null);
  }

  #visit(node: FieldNode<LuaValue> | null): boolean {
    this.key = node?.key;
    this.value = node?.value;
    if (node !== null) this.#others = node;
    return node !== null;
  }
}

/** A walk that has just passed `key`, as the function `next` needs it; null: the table has no such key. */
export function walkFrom(
  table: LuaTable,
  key: LuaValue,
  passed: (other: LuaValue) => void,
): TableWalk | null {
  if (key === undefined) return new TableWalk(table);
  if (typeof key === "number" && key >= 1 && key <= table.length && Number.isInteger(key)) {
    return new TableWalk(table, key);
  }
  const walk = new TableWalk(table, table.length);
  while (walk.advance()) {
    if (walk.key === key) return walk;
    passed(walk.key);
  }
  return null;
}
