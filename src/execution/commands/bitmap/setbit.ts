/** Single bits: SETBIT and GETBIT. */

import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm, type ReplyForm } from "../replies/reply-forms.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";
import { stringLimitOf } from "../shared/string-limit.ts";

export const SETBIT = defineCommand({
  name: "setbit",
  executes: "node",
  arity: 4,
  flags: ["write", "denyoom"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  categories: ["bitmap"],
  syntax: "key offset value",
  summary: "Sets or clears the bit at offset of the string value. Creates the key if it doesn't exist.",
  run(context) {
    const offset = parseBitOffset(context.arg(2));
    const value = context.arg(3);
    const { bytesMax, offsetTooLarge } = stringLimitOf(context.shardApi.entry);
    const isTooLarge = offset !== null && offset >= bytesMax * 8;
    if (isTooLarge && context.isScripted === true && offsetTooLarge !== undefined)
      context.reply(offsetTooLarge);
    else if (offset === null || isTooLarge) context.refuse(BIT_OFFSET_INVALID);
    else if (value !== "0" && value !== "1") context.refuse("ERR bit is not an integer or out of range");
    else {
      const key = context.arg(1);
      context.writeKey(key, { type: "set-bit", key, offset, bit: value === "1" ? 1 : 0 }, integerForm);
    }
  },
});

/** By place in the byte, from the highest bit on. Behind the end of a value there are zeros. */
const BIT_FORMS = Array.from(
  { length: 8 },
  (_, at): ReplyForm =>
    (writer, byte) => {
      const bits = typeof byte === "string" && byte !== "" ? byte.charCodeAt(0) : 0;
      writer.integer((bits >> (7 - at)) & 1);
    },
);

export const GETBIT = defineCommand({
  name: "getbit",
  executes: "node",
  arity: 3,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  family: "read",
  order: "keys",
  group: "string",
  categories: ["bitmap"],
  syntax: "key offset",
  summary: "Returns a bit value by offset.",
  run(context) {
    const offset = parseBitOffset(context.arg(2));
    if (offset === null) {
      context.refuse(BIT_OFFSET_INVALID);
      return;
    }
    const key = context.arg(1);
    const at = Math.floor(offset / 8);
    context.readKey(key, { type: "get-range", key, first: at, last: at }, BIT_FORMS[offset % 8] as ReplyForm);
  },
});

// Positions of bits, as SETBIT and GETBIT read them.

const BIT_OFFSET_MAX = 2 ** 32 - 1;

const BIT_OFFSET_INVALID = "ERR bit offset is not an integer or out of range";

/** null: none that any value could have. */
function parseBitOffset(text: string): number | null {
  const offset = clamped(parseInteger(text) ?? -1);
  return offset >= 0 && offset <= BIT_OFFSET_MAX ? offset : null;
}
