/** TYPE: what kind of value a key holds. */
import { defineCommand, oneKey } from "../define-command.ts";
import { statusForm } from "../replies/reply-forms.ts";

export const TYPE = defineCommand({
  name: "type",
  executes: "node",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  family: "read",
  order: "keys",
  group: "generic",
  syntax: "key",
  summary: "Determines the type of value stored at a key.",
  run(context) {
    const key = context.arg(1);
    context.readKey(key, { type: "type-of", key }, statusForm);
  },
});
