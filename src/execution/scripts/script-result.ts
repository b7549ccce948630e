/** Turns what a script returns into a reply, by the rules of Redis. */
import { COMMAND_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReplyLetter } from "../commands/replies/script-reply.ts";
import { TableWalk } from "../lua/runtime/table-walk.ts";
import { LuaTable, type LuaValue } from "../lua/runtime/value.ts";
import type { CallReport } from "./call-report.ts";
import { oneLine } from "./script-error.ts";
import type { ScriptRun } from "./script-run.ts";

/** Of a letter and a number. */
const PART_BYTES = 16;
/** Tables in each other. */
const DEPTH_MAX = 200;
/** A larger map or set is walked only once, however often it occurs: the gaps of its list take time and add nothing to the result. */
const SHORT_LIST = 16;

export class ScriptResult {
  readonly parts: Reply[] = [];
  /** What it takes to send it, at most. */
  bytes = 0;
  readonly #run: ScriptRun;
  #walked: Map<LuaTable, readonly LuaValue[]> | null = null;

  constructor(run: ScriptRun) {
    this.#run = run;
  }

  /** To be called first: what became of its commands, what it has published, and how long its client waits. `failure`: the error that it ends with. */
  begin(failure: string | null): void {
    const { report, messages, sleepMs } = this.#run;
    if (report !== null) this.#tell(report, failure);
    if (sleepMs > 0) this.#put("@", sleepMs);
    for (const message of messages) {
      this.parts.push(">", message);
      for (const text of message) this.bytes += PART_BYTES + text.length;
    }
  }

  /** Takes no part in what limits the size of the result. */
  #tell(report: CallReport, failure: string | null): void {
    const counts = report.counts.text;
    if (counts !== "") this.parts.push("!", counts);
    const errors = report.errorWords(failure);
    if (errors !== "") this.parts.push("?", errors);
    if (report.calls !== null && report.calls.length > 0) this.parts.push("&", report.calls);
  }

  /** The script has ended with an error. */
  fail(text: string): void {
    this.#put("-", text);
  }

  /** Stops as soon as {@link bytes} exceeds {@link COMMAND_BYTES_MAX}: tables that are shared or cyclic can stand for a result of any size. */
  add(value: LuaValue, depth = 0): void {
    if (typeof value === "string") this.#put("$", value);
    else if (typeof value === "number")
      this.#put(":", Number.isSafeInteger(value) ? value + 0 : whole(value));
    else if (typeof value === "boolean") this.#addBoolean(value);
    else if (value instanceof LuaTable) this.#addTable(value, depth);
    else this.#put("_", null);
  }

  #put(letter: ReplyLetter, value: Reply): void {
    this.parts.push(letter, value);
    this.bytes += PART_BYTES + (typeof value === "string" ? value.length : 0);
  }

  #putLine(letter: ReplyLetter, text: string): void {
    this.#put(letter, this.bytes + text.length > COMMAND_BYTES_MAX ? text : oneLine(text));
  }

  #addBoolean(value: boolean): void {
    if (this.#run.isResp3) this.#put("#", value ? 1 : 0);
    else if (value) this.#put(":", 1);
    else this.#put("_", null);
  }

  #addTable(table: LuaTable, depth: number): void {
    if (depth > DEPTH_MAX) {
      this.#put("-", "ERR reached lua stack limit");
      return;
    }
    if (table.fields === null) {
      this.#addCollection(table, depth + 1);
      return;
    }
    const error = table.get("err");
    const status = table.get("ok");
    const double = table.get("double");
    const digits = table.get("big_number");
    if (typeof error === "string") this.#putLine("-", error);
    else if (typeof status === "string") this.#putLine("+", status);
    else if (typeof double === "number") this.#put(",", Number.isNaN(double) ? Number.NaN : double);
    else if (typeof digits === "string") this.#putLine("(", digits);
    else if (!this.#addVerbatim(table.get("verbatim_string")))
      this.#addCollection(table, depth + 1, table.get("map"), table.get("set"));
  }

  #addVerbatim(value: LuaValue): boolean {
    if (!(value instanceof LuaTable)) return false;
    const format = value.get("format");
    const text = value.get("string");
    if (typeof format !== "string" || typeof text !== "string") return false;
    this.#put("=", `${format.slice(0, 3).padEnd(3)}:${text}`);
    return true;
  }

  /** `map` and `set` are the fields of `table` with these names. */
  #addCollection(table: LuaTable, depth: number, map?: LuaValue, set?: LuaValue): void {
    const members = map instanceof LuaTable ? map : set instanceof LuaTable ? set : null;
    const countAt = this.parts.length + 1;
    this.#put(members === null ? "*" : members === map ? "%" : "~", 0);
    const values = members === null ? table.list : this.#keysAndValues(members);
    const stride = members === null || members === map ? 1 : 2;
    let at = 0;
    // A list ends at its first gap.
    for (; values[at] !== undefined && this.bytes <= COMMAND_BYTES_MAX; at += stride)
      this.add(values[at], depth);
    this.parts[countAt] = members === null ? at : at >>> 1;
  }

  #keysAndValues(table: LuaTable): readonly LuaValue[] {
    const known = this.#walked?.get(table);
    if (known !== undefined) return known;
    const values: LuaValue[] = [];
    const walk = new TableWalk(table);
    // More than this cannot fit the result.
    while (values.length <= (2 * COMMAND_BYTES_MAX) / PART_BYTES && walk.advance())
      values.push(walk.key, walk.value);
    if (table.length > SHORT_LIST || values.length > SHORT_LIST) {
      this.#walked ??= new Map();
      this.#walked.set(table, values);
    }
    return values;
  }
}

/** As a conversion to 64 bits: what does not fit is the lowest number. */
function whole(value: number): number | bigint {
  const cut = Math.trunc(value);
  if (Number.isSafeInteger(cut)) return cut + 0;
  return cut >= -(2 ** 63) && cut < 2 ** 63 ? BigInt(cut) : -(2n ** 63n);
}
