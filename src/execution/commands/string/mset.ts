/** MSET and MSETNX: several pairs at once. All are stored at one moment or none, wherever their keys are. */

import type { StringValue } from "../../../storage/store/value-table.ts";
import type { CommandContext } from "../command-context.ts";
import { KEYS_AT_ONCE_MAX, keysOf } from "../command-facts.ts";
import { defineCommand } from "../define-command.ts";
import { CROSS_SLOT } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { writing } from "../shared/cross-shard.ts";
import { MULTI_KEY_WRITE } from "../shared/differences.ts";
import { gatherByKey, isConfined, targetShard } from "../shared/scatter-gather.ts";

type Pair = readonly [key: string, value: StringValue];

const PAIRS = {
  arity: -3,
  flags: ["write", "denyoom"],
  family: "write",
  order: "shard",
  group: "string",
} as const;

export const MSET = defineCommand({
  ...PAIRS,
  name: "mset",
  takesLongValue: (index) => index % 2 === 0,
  executes: "node",
  keys: { first: 1, last: -1, step: 2, flags: "OW update" },
  syntax: "key value [key value ...]",
  summary: "Atomically creates or modifies the string values of one or more keys.",
  differences: MULTI_KEY_WRITE,
  run(context) {
    if (!pairsFit(context)) return;
    gatherByKey(
      context,
      keysOf(context.spec, context.args),
      writing(context, ({ positions }) => {
        const pairs = positions.map((position) => pairAt(context, position));
        return { type: "set-many", pairs, onlyIfAllAbsent: false };
      }),
      () => {},
      () => context.ok(),
    );
  },
});

export const MSETNX = defineCommand({
  ...PAIRS,
  name: "msetnx",
  takesLongValue: (index) => index % 2 === 0,
  executes: "node",
  keys: { first: 1, last: -1, step: 2, flags: "OW insert" },
  syntax: "key value [key value ...]",
  summary: "Atomically modifies the string values of one or more keys only when all keys don't exist.",
  order: "cross-shard",
  differences: "Takes at most 10,000 pairs.",
  run(context) {
    if (!pairsFit(context)) return;
    const { count } = keysOf(context.spec, context.args);
    if (count > KEYS_AT_ONCE_MAX) {
      context.refuse(`ERR MSETNX takes up to ${KEYS_AT_ONCE_MAX} keys`);
      return;
    }
    const pairs = Array.from({ length: count }, (_, position) => pairAt(context, position));
    const keys = pairs.map(([key]) => key);
    const shard = targetShard(context.shardApi, keys);
    if (isConfined(context.shardApi, shard)) context.refuse(CROSS_SLOT);
    else context.writeOn(shard, { type: "set-many", pairs, onlyIfAllAbsent: true }, integerForm);
  },
});

function pairAt(context: CommandContext, position: number): Pair {
  return [context.arg(1 + 2 * position), context.valueArg(2 + 2 * position)];
}

/** Whether each key has a value, and one that may be stored; refuses the request otherwise. */
function pairsFit(context: CommandContext): boolean {
  const { args } = context;
  if (args.length % 2 === 0) {
    context.refuseArity();
    return false;
  }
  for (let at = 2; at < args.length; at += 2) if (!context.valueFits(context.arg(at))) return false;
  return true;
}
