/** GET: one value, never stale unless the client asked for local reads. */
import { defineCommand, oneKey } from "../define-command.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const GET = defineCommand({
  name: "get",
  executes: "node",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  family: "read",
  order: "keys",
  group: "string",
  syntax: "key",
  summary: "Returns the string value of a key.",
  differences:
    "Linearizable. After READONLY it is local and may be stale, but includes all writes made through this node.",
  run(call) {
    const key = call.arg(1);
    call.readKey(key, { type: "get", key }, bulkForm);
  },
});
