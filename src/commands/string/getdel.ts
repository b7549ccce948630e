/** GETDEL: removes a key and answers the value it had. */
import { singleKeySpec } from "../command-spec.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const GETDEL = singleKeySpec({
  name: "getdel",
  arity: 2,
  flags: ["write", "fast"],
  group: "string",
  keyAccess: "read-write",
  syntax: "key",
  summary: "Returns the string value of a key after deleting the key.",
  run(call) {
    const key = call.arg(1);
    call.writeKey(key, { type: "get-delete", key }, bulkForm);
  },
});
