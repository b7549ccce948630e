/** GETSET: stores a value and answers the one it replaced. */

import { NO_TTL } from "../../shard/log-op.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { oldValueForm } from "../replies/reply-forms.ts";

export const GETSET = defineCommand({
  name: "getset",
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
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
