/** GETBIT: one bit of a value. Asks for the byte that has it. */
import { defineCommand, oneKey } from "../define-command.ts";
import type { ReplyForm } from "../replies/reply-forms.ts";
import { BIT_OFFSET_INVALID, parseBitOffset } from "./bit-offset.ts";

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
  run(call) {
    const offset = parseBitOffset(call.arg(2));
    if (offset === null) {
      call.refuse(BIT_OFFSET_INVALID);
      return;
    }
    const key = call.arg(1);
    const at = Math.floor(offset / 8);
    call.readKey(key, { type: "get-range", key, first: at, last: at }, BIT_FORMS[offset % 8] as ReplyForm);
  },
});
