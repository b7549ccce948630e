/** STRLEN: the length of a value in bytes. */
import { singleKeySpec } from "../command-spec.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const STRLEN = singleKeySpec({
  name: "strlen",
  arity: 2,
  flags: ["readonly", "fast"],
  group: "string",
  keyAccess: "exists",
  syntax: "key",
  summary: "Returns the length of a string value.",
  run(call) {
    const key = call.arg(1);
    call.readKey(key, { type: "length", key }, integerForm);
  },
});
