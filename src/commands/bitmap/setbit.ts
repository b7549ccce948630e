/** SETBIT: one bit of a value. */

import { SINCE } from "../../base/cluster-version.ts";
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { VALUE_LIMIT } from "../shared/differences.ts";
import { BIT_OFFSET_INVALID, parseBitOffset } from "./bit-offset.ts";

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
  differences: VALUE_LIMIT,
  since: SINCE.bits,
  run(call) {
    const offset = parseBitOffset(call.arg(2));
    const value = call.arg(3);
    if (offset === null || offset >= VALUE_BYTES_MAX * 8) call.refuse(BIT_OFFSET_INVALID);
    else if (value !== "0" && value !== "1") call.refuse("ERR bit is not an integer or out of range");
    else {
      const key = call.arg(1);
      call.writeKey(key, { type: "set-bit", key, offset, bit: value === "1" ? 1 : 0 }, integerForm);
    }
  },
});
