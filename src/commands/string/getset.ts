/** GETSET: stores a value and answers the one it replaced. */

import { NO_TTL } from "../../shard/log-op.ts";
import { singleKeySpec } from "../command-spec.ts";
import { oldValueForm } from "../replies/reply-forms.ts";

export const GETSET = singleKeySpec({
  name: "getset",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  group: "string",
  keyAccess: "read-write",
  syntax: "key value",
  summary: "Returns the previous string value of a key after setting it to a new value.",
  run(call) {
    const value = call.arg(2);
    if (!call.valueFits(value)) return;
    const key = call.arg(1);
    call.writeKey(
      key,
      { type: "set", key, value, ttlMs: NO_TTL, condition: "always", expectedVersion: 0, returnOld: true },
      oldValueForm,
    );
  },
});
