/** TYPE: what kind of value a key holds. */
import { singleKeySpec } from "../command-spec.ts";
import { statusForm } from "../replies/reply-forms.ts";

export const TYPE = singleKeySpec({
  name: "type",
  arity: 2,
  flags: ["readonly", "fast"],
  group: "generic",
  keyAccess: "exists",
  syntax: "key",
  summary: "Determines the type of value stored at a key.",
  run(call) {
    const key = call.arg(1);
    call.readKey(key, { type: "type-of", key }, statusForm);
  },
});
