/** SETBIT: one bit of a value. */
import { SINCE } from "../../base/cluster-version.ts";
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { BIT_OFFSET_INVALID, parseBitOffset } from "./bit-offset.ts";
import { singleKeySpec } from "../command-spec.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const SETBIT = singleKeySpec({
  name: "setbit",
  arity: 4,
  flags: ["write", "denyoom"],
  group: "string",
  categories: ["bitmap"],
  keyAccess: "read-write",
  syntax: "key offset value",
  summary: "Sets or clears the bit at offset of the string value. Creates the key if it doesn't exist.",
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
