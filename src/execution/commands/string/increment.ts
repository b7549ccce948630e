/** Counters: INCR, DECR, INCRBY and DECRBY on 64-bit integers, and INCRBYFLOAT. */

import { FAULTS } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { keyCommand } from "../key-command.ts";
import { faultText, NOT_A_FLOAT, NOT_AN_INTEGER } from "../replies/error-text.ts";
import { bulkForm, integerForm } from "../replies/reply-forms.ts";
import { FLOAT_PRECISION } from "../shared/differences.ts";
import { narrowed, parseFloat64, parseInteger } from "../shared/number-arguments.ts";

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
  ...byArgument(1),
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
  ...byArgument(-1),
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
    ...keyCommand({ form: integerForm, parse: (call) => call.increment(by) }),
  });
}

/** Returns the execution of a command whose step is argument 2. */
function byArgument(sign: 1 | -1): ReturnType<typeof keyCommand> {
  return keyCommand({
    form: integerForm,
    parse(call) {
      const step = call.args.positiveAt(2);
      return step !== 0 && call.increment(sign * step);
    },
    otherwise(context) {
      const by = parseInteger(context.arg(2));
      if (by === null) context.refuse(NOT_AN_INTEGER);
      else if (sign === 1) increment(context, by);
      else if (by === INT64_MIN) context.refuse("ERR decrement would overflow");
      else increment(context, typeof by === "number" ? 0 - by : narrowed(-by));
    },
  });
}

function increment(context: CommandContext, by: number | bigint): void {
  const key = context.arg(1);
  context.writeKey(key, { type: "increment", key, by }, integerForm);
}

export const INCRBYFLOAT = defineCommand({
  name: "incrbyfloat",
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key increment:double",
  summary:
    "Increment the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
  differences: FLOAT_PRECISION,
  run(context) {
    const by = parseFloat64(context.arg(2));
    if (by === null) {
      context.refuse(NOT_A_FLOAT);
      return;
    }
    if (!Number.isFinite(by)) {
      context.refuse(faultText(FAULTS["increment-nan"]));
      return;
    }
    const key = context.arg(1);
    context.writeKey(key, { type: "increment-float", key, by }, bulkForm);
  },
});
