/** APPEND: adds bytes to the end of a value. */

import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { VALUE_LIMIT } from "../shared/differences.ts";

export const APPEND = defineCommand({
  name: "append",
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW insert"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key value",
  summary: "Appends a string to the value of a key. Creates the key if it doesn't exist.",
  differences: VALUE_LIMIT,
  run(call) {
    const value = call.arg(2);
    if (!call.valueFits(value)) return;
    const key = call.arg(1);
    call.writeKey(key, { type: "append", key, value }, integerForm);
  },
});
