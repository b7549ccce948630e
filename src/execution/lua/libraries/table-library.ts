/** The library `table`. */

import { isLess, isTrue, toText } from "../runtime/arithmetic.ts";
import { setRaw } from "../runtime/indexing.ts";
import { LIST_RESERVE_BYTES, SMALL_VALUE_BYTES } from "../runtime/prices.ts";
import { TableWalk } from "../runtime/table-walk.ts";
import { firstOf, type LuaTable, type LuaValue, NOTHING, typeName } from "../runtime/value.ts";
import { TextBuilder } from "../text/text-builder.ts";
import type { Arguments, Native } from "./library.ts";

export const tableFunctions: Readonly<Record<string, Native>> = Object.freeze({
  insert(args, check) {
    const table = check.table(args, 1);
    const end = table.length + 1;
    if (args.length === 2) {
      setRaw(check.interpreter, table, end, args[1]);
      return NOTHING;
    }
    if (args.length !== 3) throw check.interpreter.error("wrong number of arguments to 'insert'");
    const at = check.integer(args, 2);
    const moved = Math.max(0, end - at);
    check.interpreter.spend(moved >>> 3);
    if (at < 1 || at >= end || table.readOnly || args[2] === undefined) {
      // A read-only table fails at the first move.
      if (!table.readOnly) check.interpreter.charge(Math.min(moved, 2 ** 32));
      for (let key = end; key > at; key--) setRaw(check.interpreter, table, key, table.get(key - 1));
      setRaw(check.interpreter, table, at, args[2]);
    } else {
      check.interpreter.allocate(8);
      check.interpreter.charge(4);
      check.interpreter.chargeBytes(SMALL_VALUE_BYTES + (table.hasPaidReserve ? 0 : LIST_RESERVE_BYTES));
      table.hasPaidReserve = true;
      table.list.splice(at - 1, 0, args[2]);
    }
    return NOTHING;
  },
  remove(args, check) {
    const table = check.table(args, 1);
    const { length } = table;
    const at = check.integer(args, 2, length);
    if (at < 1 || at > length) return NOTHING;
    check.interpreter.spend((length - at) >>> 3);
    const value = table.get(at);
    // The last one goes by the front door, which also removes holes before it.
    if (at < length && !table.readOnly) table.list.splice(at - 1, 1);
    else setRaw(check.interpreter, table, at, undefined);
    return value;
  },
  concat(args, check) {
    const table = check.table(args, 1);
    const separator = args[1] === undefined ? "" : check.text(args, 2);
    const from = check.integer(args, 3, 1);
    const to = check.integer(args, 4, table.length);
    const result = new TextBuilder(check.interpreter);
    let isFirst = true;
    for (let at = from; at <= to; at++) {
      const value = table.get(at);
      const text = toText(check.interpreter, value);
      if (text === undefined) {
        throw check.interpreter.error(
          `invalid value (${typeName(value)}) at index ${at} in table for 'concat'`,
        );
      }
      check.interpreter.spend(1);
      check.interpreter.allocate(text.length + separator.length);
      check.interpreter.charge(4);
      if (!isFirst) result.add(separator);
      isFirst = false;
      result.add(text);
    }
    return result.finish();
  },
  sort(args, check) {
    const table = check.table(args, 1);
    const order = args[1] === undefined ? undefined : check.function(args, 2);
    const { interpreter } = check;
    const isBefore = (left: LuaValue, right: LuaValue): boolean =>
      order === undefined
        ? isLess(interpreter, left, right, 0)
        : isTrue(firstOf(interpreter.call(order, [left, right])));
    sort(check, table, isBefore);
    return NOTHING;
  },
  maxn(args, check) {
    let largest = 0;
    const walk = new TableWalk(check.table(args, 1));
    check.interpreter.spend(walk.table.length >>> 3);
    while (walk.advance()) {
      check.interpreter.spend(1);
      check.interpreter.charge(1);
      if (typeof walk.key === "number" && walk.key > largest) largest = walk.key;
    }
    return largest;
  },
  getn: (args, check) => check.table(args, 1).length,
  setn: (_args, check) => {
    throw check.interpreter.error("'setn' is obsolete");
  },
  foreach: (args, check) => visit(check, new TableWalk(check.table(args, 1)), args[1], false),
  foreachi: (args, check) => visit(check, new TableWalk(check.table(args, 1)), args[1], true),
});

function visit({ interpreter }: Arguments, walk: TableWalk, visitor: LuaValue, ofList: boolean): LuaValue {
  while (walk.advance()) {
    if (ofList && (typeof walk.key !== "number" || walk.key > walk.table.length)) return undefined;
    interpreter.spend(1 + (walk.gaps >>> 3));
    const result = firstOf(interpreter.call(visitor, [walk.key, walk.value]));
    if (result !== undefined) return result;
  }
  return undefined;
}

/**
 * Sorts by merging, from runs of one upwards. That of the engine may compare in another order in another version, which a script
 * could see.
 */
function sort(
  { interpreter }: Arguments,
  table: LuaTable,
  isBefore: (left: LuaValue, right: LuaValue) => boolean,
): void {
  const { length } = table;
  interpreter.allocate(length * 16);
  interpreter.charge(length * 2);
  let from = table.list.slice();
  let to: LuaValue[] = from.slice();
  for (let run = 1; run < length; run *= 2) {
    for (let start = 0; start < length; start += 2 * run) {
      const middle = Math.min(start + run, length);
      const end = Math.min(start + 2 * run, length);
      let left = start;
      let right = middle;
      for (let at = start; at < end; at++) {
        interpreter.spend(1);
        const takesRight = left >= middle || (right < end && isBefore(from[right], from[left]));
        to[at] = takesRight ? from[right++] : from[left++];
      }
    }
    [from, to] = [to, from];
  }
  for (let at = 0; at < length; at++) setRaw(interpreter, table, at + 1, from[at]);
}
