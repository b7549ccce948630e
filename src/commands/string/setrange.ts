/** SETRANGE: overwrites part of a value. Writing nothing changes nothing, so it is a read of the length. */

import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { NOT_AN_INTEGER, OFFSET_OUT_OF_RANGE, STRING_TOO_LONG } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { VALUE_LIMIT } from "../shared/differences.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";

export const SETRANGE = defineCommand({
  name: "setrange",
  executes: "node",
  arity: 4,
  flags: ["write", "denyoom"],
  keys: oneKey("RW update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key offset value",
  summary:
    "Overwrites a part of a string value with another by an offset. Creates the key if it doesn't exist.",
  differences: VALUE_LIMIT,
  run(call) {
    const key = call.arg(1);
    const value = call.arg(3);
    const given = parseInteger(call.arg(2));
    if (given === null) {
      call.refuse(NOT_AN_INTEGER);
      return;
    }
    const offset = clamped(given);
    if (offset < 0) call.refuse(OFFSET_OUT_OF_RANGE);
    else if (value === "") call.readKey(key, { type: "length", key }, integerForm);
    else if (offset + value.length > VALUE_BYTES_MAX) call.refuse(STRING_TOO_LONG);
    else call.writeKey(key, { type: "set-range", key, offset, value }, integerForm);
  },
});
