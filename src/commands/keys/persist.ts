/** PERSIST: lets a key live for ever. */
import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const PERSIST = defineCommand({
  name: "persist",
  executes: "node",
  arity: 2,
  flags: ["write", "fast"],
  keys: oneKey("RW update"),
  family: "write",
  order: "keys",
  group: "generic",
  syntax: "key",
  summary: "Removes the expiration time of a key.",
  run(call) {
    const key = call.arg(1);
    call.writeKey(key, { type: "persist", key }, integerForm);
  },
});
