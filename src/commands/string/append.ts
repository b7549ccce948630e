/** APPEND: adds bytes to the end of a value. */
import { singleKeySpec } from "../command-spec.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const APPEND = singleKeySpec({
  name: "append",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  group: "string",
  syntax: "key value",
  summary: "Appends a string to the value of a key. Creates the key if it doesn't exist.",
  run(call) {
    const value = call.arg(2);
    if (!call.valueFits(value)) return;
    const key = call.arg(1);
    call.writeKey(key, { type: "append", key, value }, integerForm);
  },
});
