/** GETDEL: removes a key and answers the value it had. */
import { defineCommand, oneKey } from "../define-command.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const GETDEL = defineCommand({
  name: "getdel",
  executes: "node",
  arity: 2,
  flags: ["write", "fast"],
  keys: oneKey("RW access delete"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key",
  summary: "Returns the string value of a key after deleting the key.",
  run(call) {
    const key = call.arg(1);
    call.writeKey(key, { type: "get-delete", key }, bulkForm);
  },
});
