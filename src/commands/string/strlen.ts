/** STRLEN: the length of a value in bytes. */
import { defineCommand, oneKey } from "../define-command.ts";
import { integerForm } from "../replies/reply-forms.ts";

export const STRLEN = defineCommand({
  name: "strlen",
  executes: "node",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  family: "read",
  order: "keys",
  group: "string",
  syntax: "key",
  summary: "Returns the length of a string value.",
  run(call) {
    const key = call.arg(1);
    call.readKey(key, { type: "length", key }, integerForm);
  },
});
