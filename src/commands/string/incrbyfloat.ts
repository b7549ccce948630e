/** INCRBYFLOAT: adds to a floating point number; answers the sum as text. */

import { FAULTS } from "../../shard/reply.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { faultText, NOT_A_FLOAT } from "../replies/error-text.ts";
import { bulkForm } from "../replies/reply-forms.ts";
import { FLOAT_PRECISION } from "../shared/differences.ts";
import { parseFloat64 } from "../shared/number-arguments.ts";

export const INCRBYFLOAT = defineCommand({
  name: "incrbyfloat",
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key increment:double",
  summary:
    "Increment the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
  differences: FLOAT_PRECISION,
  run(call) {
    const by = parseFloat64(call.arg(2));
    if (by === null) {
      call.refuse(NOT_A_FLOAT);
      return;
    }
    if (!Number.isFinite(by)) {
      call.refuse(faultText(FAULTS["increment-nan"]));
      return;
    }
    const key = call.arg(1);
    call.writeKey(key, { type: "increment-float", key, by }, bulkForm);
  },
});
