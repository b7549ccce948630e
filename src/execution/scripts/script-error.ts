/** What clients are told of a script that failed, as Redis words it. */
import { COMMAND_BYTES_MAX } from "../../foundation/base/limits.ts";
import { LimitError, LuaError } from "../lua/runtime/lua-error.ts";
import { numberText } from "../lua/runtime/number-text.ts";
import { LuaTable, type LuaValue } from "../lua/runtime/value.ts";
import { mapSlices } from "../lua/text/text-builder.ts";

/** Of an error text that is too long for a reply. */
const SHOWN_BYTES = 1_024;

/** What went wrong, in one line. What is no error of the script is thrown again. */
export function errorTextOf(error: unknown): string {
  if (error instanceof LimitError) return `ERR ${error.message}`;
  if (!(error instanceof LuaError)) throw error;
  const { value } = error;
  const told =
    value instanceof LuaTable
      ? shortTextOf(value.get("err"))
      : `ERR ${shortTextOf(value) ?? String(value ?? "nil")}`;
  return oneLine(told ?? "ERR the script failed with a table that has no text");
}

/** A reply could not carry more than {@link COMMAND_BYTES_MAX} of it. */
function shortTextOf(value: LuaValue): string | undefined {
  if (typeof value === "number") return numberText(value);
  if (typeof value !== "string") return undefined;
  return value.length > COMMAND_BYTES_MAX
    ? `${value.slice(0, SHOWN_BYTES)}... (${value.length} bytes)`
    : value;
}

/** Replaces line ends by spaces. */
export function oneLine(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  return mapSlices(text, (slice) => slice.split(/[\r\n]/).join(" ")).join("");
}

/** Also in which script, and at which line. */
export function failureTextOf(error: unknown, name: string): string {
  const text = errorTextOf(error);
  const { chunk, line } = error as LuaError | LimitError;
  // An empty loop has no line: nothing in it says where it is.
  return line === 0 ? `${text} script: ${name}` : `${text} script: ${name}, on @${chunk}:${line}.`;
}

/** The error that a script returns as its result; null: it is none. */
export function returnedErrorOf(value: LuaValue): string | null {
  const error = value instanceof LuaTable ? value.get("err") : null;
  return typeof error === "string" ? error : null;
}
