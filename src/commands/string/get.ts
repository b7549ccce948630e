/** GET: one value, never stale unless the client asked for local reads. */
import { singleKeySpec } from "../command-spec.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const GET = singleKeySpec({
  name: "get",
  arity: 2,
  flags: ["readonly", "fast"],
  group: "string",
  syntax: "key",
  summary: "Returns the string value of a key.",
  run(call) {
    const key = call.arg(1);
    call.readKey(key, { type: "get", key }, bulkForm);
  },
});
