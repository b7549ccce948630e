/** PERSIST: lets a key live for ever. */
import { singleKeySpec } from "../command-spec.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const PERSIST = singleKeySpec({
  name: "persist",
  arity: 2,
  flags: ["write", "fast"],
  group: "generic",
  syntax: "key",
  summary: "Removes the expiration time of a key.",
  run(call) {
    const key = call.arg(1);
    call.writeKey(key, { type: "persist", key }, integerForm);
  },
});
