/** MSET and MSETNX: several pairs at once. All are stored at one moment or none, wherever their keys are. */

import type { CommandContext } from "../command-context.ts";
import { KEYS_AT_ONCE_MAX, keysOf } from "../command-facts.ts";
import { defineCommand } from "../define-command.ts";
import { CROSS_SLOT } from "../replies/error-text.ts";
import { integerForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf, writing } from "../shared/cross-shard.ts";
import { MULTI_KEY_WRITE } from "../shared/differences.ts";
import { commonShard, gatherByKey, mergeUnlessRefused } from "../shared/scatter-gather.ts";

type Pair = readonly [key: string, value: string];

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
  executes: "node",
  keys: { first: 1, last: -1, step: 2, flags: "OW update" },
  syntax: "key value [key value ...]",
  summary: "Atomically creates or modifies the string values of one or more keys.",
  differences: MULTI_KEY_WRITE,
  run(call) {
    if (!pairsFit(call)) return;
    gatherByKey(
      call,
      keysOf(call.spec, call.args),
      writing(call, ({ positions }) => {
        const pairs = positions.map((position) => pairAt(call, position));
        return { type: "set-many", pairs, onlyIfAllAbsent: false };
      }),
      () => {},
      () => call.ok(),
    );
  },
});

export const MSETNX = defineCommand({
  ...PAIRS,
  name: "msetnx",
  executes: "node",
  keys: { first: 1, last: -1, step: 2, flags: "OW insert" },
  syntax: "key value [key value ...]",
  summary: "Atomically modifies the string values of one or more keys only when all keys don't exist.",
  differences:
    "Atomic across shards, but inside `MULTI` all keys must be on [one shard](#keys-values-and-requests). Takes at most 10,000 pairs.",
  run(call) {
    if (!pairsFit(call)) return;
    const { count } = keysOf(call.spec, call.args);
    if (count > KEYS_AT_ONCE_MAX) {
      call.refuse(`ERR MSETNX takes up to ${KEYS_AT_ONCE_MAX} keys`);
      return;
    }
    const pairs = Array.from({ length: count }, (_, position) => pairAt(call, position));
    const keys = pairs.map(([key]) => key);
    if (commonShard(call.door, keys) === null) storeOnMany(call, pairs);
    else call.writeKey(call.arg(1), { type: "set-many", pairs, onlyIfAllAbsent: true }, integerForm);
  },
});

/** All or nothing over several shards: the condition is that every key is absent. */
function storeOnMany(call: CommandContext, pairs: readonly Pair[]): void {
  const transact = transactOf(call);
  if (transact === null) {
    call.refuse(CROSS_SLOT);
    return;
  }
  const { door, timeoutMs } = call;
  const conditions = pairs.map(([key]) => ({ shard: door.shardOf(key), key, version: 0 }));
  const steps = pairs.map((pair) => {
    const command = { type: "set-many", pairs: [pair], onlyIfAllAbsent: false } as const;
    return { shard: door.shardOf(pair[0]), command, query: null };
  });
  transact(steps, conditions, timeoutMs, {
    reply: (replies) => {
      if (replies === null) call.answer(integerForm, 0);
      else mergeUnlessRefused(call, replyArray(replies), () => call.answer(integerForm, 1));
    },
    fail: (error) => call.fail(error),
  });
}

function pairAt(call: CommandContext, position: number): Pair {
  return [call.arg(1 + 2 * position), call.arg(2 + 2 * position)];
}

/** Whether each key has a value, and one that may be stored; refuses the request otherwise. */
function pairsFit(call: CommandContext): boolean {
  const { args } = call;
  if (args.length % 2 === 0) {
    call.refuseArity();
    return false;
  }
  for (let at = 2; at < args.length; at += 2) if (!call.valueFits(call.arg(at))) return false;
  return true;
}
