/** GETRANGE, and SUBSTR, its old name: part of a value. */

import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { NOT_AN_INTEGER } from "../replies/error-text.ts";
import { bulkForm } from "../replies/reply-forms.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";

export const GETRANGE = rangeSpec("getrange", "Returns a substring of the string stored at a key.");
export const SUBSTR = rangeSpec("substr", "Returns a substring from a string value.");

function rangeSpec(name: string, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 4,
    flags: ["readonly"],
    keys: oneKey("RO access"),
    family: "read",
    order: "keys",
    group: "string",
    syntax: "key start end",
    summary,
    run(call) {
      const first = parseInteger(call.arg(2));
      const last = parseInteger(call.arg(3));
      if (first === null || last === null) {
        call.refuse(NOT_AN_INTEGER);
        return;
      }
      const key = call.arg(1);
      call.readKey(key, { type: "get-range", key, first: clamped(first), last: clamped(last) }, bulkForm);
    },
  });
}
