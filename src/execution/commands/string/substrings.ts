/** Commands on the length and parts of a string: STRLEN, GETRANGE, SUBSTR, SETRANGE and APPEND. */

import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { NOT_AN_INTEGER, OFFSET_OUT_OF_RANGE, STRING_TOO_LONG } from "../replies/error-text.ts";
import { bulkForm, integerForm } from "../replies/reply-forms.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";
import { stringLimitOf } from "../shared/string-limit.ts";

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
  run(context) {
    const key = context.arg(1);
    context.readKey(key, { type: "length", key }, integerForm);
  },
});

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
    run(context) {
      const first = parseInteger(context.arg(2));
      const last = parseInteger(context.arg(3));
      if (first === null || last === null) {
        context.refuse(NOT_AN_INTEGER);
        return;
      }
      const key = context.arg(1);
      context.readKey(key, { type: "get-range", key, first: clamped(first), last: clamped(last) }, bulkForm);
    },
  });
}

export const SETRANGE = defineCommand({
  name: "setrange",
  takesLongValue: (index) => index === 3,
  executes: "node",
  arity: 4,
  flags: ["write", "denyoom"],
  keys: oneKey("RW update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key offset value",
  summary:
    "Overwrites a part of a string value with another by an offset. Creates the key if it doesn't exist.",
  run(context) {
    const key = context.arg(1);
    const value = context.valueArg(3);
    const given = parseInteger(context.arg(2));
    if (given === null) {
      context.refuse(NOT_AN_INTEGER);
      return;
    }
    const offset = clamped(given);
    const { bytesMax } = stringLimitOf(context.shardApi.entry);
    if (offset < 0) context.refuse(OFFSET_OUT_OF_RANGE);
    else if (value === "")
      context.readKey(key, { type: "uncounted", query: { type: "length", key } }, integerForm);
    else if (
      offset + value.length > bytesMax ||
      (typeof value === "string" && value.length > VALUE_BYTES_MAX)
    )
      context.refuse(STRING_TOO_LONG);
    else context.writeKey(key, { type: "set-range", key, offset, value }, integerForm);
  },
});

export const APPEND = defineCommand({
  name: "append",
  takesLongValue: (index) => index === 2,
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW insert"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key value",
  summary: "Appends a string to the value of a key. Creates the key if it doesn't exist.",
  run(context) {
    const value = context.valueArg(2);
    if (!context.valueFits(value)) return;
    const key = context.arg(1);
    context.writeKey(key, { type: "append", key, value }, integerForm);
  },
});
