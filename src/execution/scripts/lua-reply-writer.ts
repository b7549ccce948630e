/** Turns the answer of a command into values of a script, as Redis does for RESP2 and RESP3. */

import { InvariantError } from "../../foundation/base/assert.ts";
import { scoreDigits } from "../../foundation/base/double-text.ts";
import type { ReplyWriter } from "../commands/replies/reply-writer.ts";
import { RECORD_BYTES } from "../lua/runtime/prices.ts";
import { LuaTable, type LuaValue } from "../lua/runtime/value.ts";

/** Of a value in a table. */
export const VALUE_BYTES = 16;
/** Only a metered script pays for the bytes of a string beyond this length. */
const TEXT_BYTES_MAX = 64;

/** Something that was begun, and has `count` of its `size` replies. */
interface Open {
  readonly table: LuaTable;
  readonly size: number;
  count: number;
  readonly kind: "list" | "map" | "set";
  key: LuaValue;
  readonly outer: Open | null;
}

export class LuaReplyWriter implements ReplyWriter {
  /** The answer, once it is written. */
  value: LuaValue = undefined;
  /** What it takes, roughly. */
  bytes = 0;
  /** What a metered script pays in addition: tables, and long texts, which may be copies. */
  meteredBytes = 0;
  readonly version: 2 | 3;
  readonly #isResp3: boolean;
  /** The innermost collection that is incomplete. */
  #open: Open | null = null;

  constructor(isResp3: boolean) {
    this.version = isResp3 ? 3 : 2;
    this.#isResp3 = isResp3;
  }

  simple(text: string): void {
    this.#put(tableWith("ok", text));
  }

  error(text: string): void {
    this.#put(tableWith("err", text));
  }

  integer(value: number | bigint): void {
    this.#put(Number(value));
  }

  bulk(value: string): void {
    this.#put(value);
  }

  longBulk(): void {
    throw new InvariantError("invariant broken: a script gets no long string");
  }

  null(): void {
    this.#put(this.#isResp3 ? undefined : false);
  }

  nullArray(): void {
    this.null();
  }

  boolean(value: boolean): void {
    this.#put(this.#isResp3 ? value : value ? 1 : 0);
  }

  double(value: number, digits = scoreDigits(value)): void {
    this.#put(this.#isResp3 ? tableWith("double", value) : digits);
  }

  bigNumber(digits: string): void {
    this.#put(this.#isResp3 ? tableWith("big_number", digits) : digits);
  }

  array(count: number): void {
    const table = new LuaTable();
    this.#put(table, { table, size: count, count: 0, kind: "list", key: undefined, outer: this.#open });
  }

  map(count: number): void {
    if (this.#isResp3) this.#beginNamed("map", count * 2);
    else this.array(count * 2);
  }

  set(count: number): void {
    if (this.#isResp3) this.#beginNamed("set", count);
    else this.array(count);
  }

  pairs(count: number): void {
    this.array(this.#isResp3 ? count : count * 2);
  }

  pair(): void {
    if (this.#isResp3) this.array(2);
  }

  attribute(): void {}

  verbatim(text: string, format = "txt"): void {
    if (!this.#isResp3) {
      this.#put(text);
      return;
    }
    const inner = tableWith("string", text);
    inner.set("format", format);
    this.#put(tableWith("verbatim_string", inner));
  }

  #beginNamed(kind: "map" | "set", count: number): void {
    const table = new LuaTable();
    this.#put(tableWith(kind, table), {
      table,
      size: count,
      count: 0,
      kind,
      key: undefined,
      outer: this.#open,
    });
  }

  /** Adds `value` to the innermost open collection, or makes it the answer. `begun` is the collection that `value` begins, if any. */
  #put(value: LuaValue, begun: Open | null = null): void {
    this.bytes += VALUE_BYTES + (typeof value === "string" ? Math.min(value.length, TEXT_BYTES_MAX) : 0);
    if (typeof value === "string")
      this.meteredBytes += VALUE_BYTES + Math.max(0, value.length - TEXT_BYTES_MAX);
    else if (value instanceof LuaTable) this.meteredBytes += RECORD_BYTES;
    let open = this.#open;
    if (open === null) this.value = value;
    else addTo(open, value);
    open = begun ?? open;
    while (open !== null && open.count === open.size) open = open.outer;
    this.#open = open;
  }
}

function addTo(open: Open, value: LuaValue): void {
  open.count++;
  if (open.kind === "list") open.table.set(open.count, value);
  else if (open.kind === "set") open.table.set(value, true);
  else if (open.count % 2 === 1) open.key = value;
  else open.table.set(open.key, value);
}

export function tableWith(key: string, value: LuaValue): LuaTable {
  const table = new LuaTable();
  table.set(key, value);
  return table;
}
