/** INCRBYFLOAT: adds to a floating point number; answers the sum as text. */

import { FAULTS } from "../../shard/reply.ts";
import { singleKeySpec } from "../command-spec.ts";
import { faultText, NOT_A_FLOAT } from "../replies/error-text.ts";
import { parseFloat64 } from "../shared/number-arguments.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const INCRBYFLOAT = singleKeySpec({
  name: "incrbyfloat",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  group: "string",
  keyAccess: "read-write",
  syntax: "key increment:double",
  summary:
    "Increment the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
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
