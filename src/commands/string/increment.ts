/** INCR, DECR, INCRBY and DECRBY: 64-bit counters. */

import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { NOT_AN_INTEGER } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { narrowed, parseInteger } from "../shared/number-arguments.ts";

const FLAGS = ["write", "denyoom", "fast"] as const;
const INT64_MIN = -(2n ** 63n);

export const INCR = stepSpec(
  "incr",
  1,
  "Increments the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.",
);
export const DECR = stepSpec(
  "decr",
  -1,
  "Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.",
);

export const INCRBY = defineCommand({
  name: "incrby",
  executes: "node",
  arity: 3,
  flags: FLAGS,
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key increment",
  summary:
    "Increments the integer value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
  run(call) {
    const by = parseInteger(call.arg(2));
    if (by === null) call.refuse(NOT_AN_INTEGER);
    else increment(call, by);
  },
});

export const DECRBY = defineCommand({
  name: "decrby",
  executes: "node",
  arity: 3,
  flags: FLAGS,
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key decrement",
  summary:
    "Decrements a number from the integer value of a key. Uses 0 as initial value if the key doesn't exist.",
  run(call) {
    const by = parseInteger(call.arg(2));
    if (by === null) call.refuse(NOT_AN_INTEGER);
    else if (by === INT64_MIN) call.refuse("ERR decrement would overflow");
    else increment(call, typeof by === "number" ? 0 - by : narrowed(-by));
  },
});

function stepSpec(name: string, by: number, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 2,
    flags: FLAGS,
    keys: oneKey("RW access update"),
    family: "write",
    order: "keys",
    group: "string",
    syntax: "key",
    summary,
    run: (call) => increment(call, by),
  });
}

function increment(call: CommandContext, by: number | bigint): void {
  const key = call.arg(1);
  call.writeKey(key, { type: "increment", key, by }, integerForm);
}
