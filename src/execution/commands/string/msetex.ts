/** MSETEX: several pairs with one expiry and one condition. All are stored at one moment or none, wherever their keys are. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { SetManyExpiringOp } from "../../../storage/shard/ops/set-many-expiring.ts";
import type { CommandContext } from "../command-context.ts";
import { KEYS_AT_ONCE_MAX } from "../command-facts.ts";
import { defineCommand } from "../define-command.ts";
import { chosenMoment } from "../keys/absolute-expiry-write.ts";
import { SYNTAX_ERROR } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { parseInteger } from "../shared/number-arguments.ts";
import { targetShard } from "../shared/scatter-gather.ts";
import { parseSetOptions, ttlOf } from "./set-options.ts";

export const MSETEX = defineCommand({
  name: "msetex",
  takesLongValue: (index) => index > 1 && index % 2 === 1,
  executes: "node",
  arity: -4,
  flags: ["write", "denyoom"],
  keys: { find: keyPositions, flags: "OW update" },
  family: "write",
  order: "cross-shard",
  group: "string",
  syntax:
    "numkeys key value [key value ...] [NX|XX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
  summary: "Atomically sets the string values of one or more keys, with one expiry.",
  differences: "Takes at most 10,000 pairs.",
  since: STORED_SINCE.commandsOfVersion3,
  run(context) {
    const op = parseOp(context);
    if (typeof op === "string") context.refuse(op);
    else if (op.pairs.every(([, value]) => context.valueFits(value))) {
      const keys = op.pairs.map(([key]) => key);
      context.writeOn(targetShard(context.shardApi, keys), op, integerForm);
    }
  },
});

function keyPositions(args: readonly string[]): readonly number[] {
  const count = Number(parseInteger(args[1] ?? "") ?? 0);
  return count < 1 || 2 + 2 * count > args.length ? [] : Array.from({ length: count }, (_, at) => 2 + 2 * at);
}

/** Returns the log operation for all keys, or an error message. */
function parseOp(context: CommandContext): SetManyExpiringOp | string {
  const { args } = context;
  const count = Number(parseInteger(context.arg(1)) ?? 0);
  if (count < 1 || count >= 2 ** 31) return "ERR invalid numkeys value";
  if (2 + 2 * count > args.length) return "ERR wrong number of key-value pairs";
  if (count > KEYS_AT_ONCE_MAX) return `ERR MSETEX takes up to ${KEYS_AT_ONCE_MAX} keys`;
  const options = parseSetOptions(args, 2 + 2 * count);
  if (options === null || options.returnOld || options.test !== null) return SYNTAX_ERROR;
  const ttlMs = ttlOf(context, options);
  if (typeof ttlMs === "string") return ttlMs;
  const isOver = ttlMs <= 0 && options.unit !== null;
  return {
    type: "set-many-expiring",
    pairs: keyPositions(args).map((at) => [context.arg(at), context.valueArg(at + 1)]),
    condition: options.condition,
    ttlMs: isOver ? NO_TTL : ttlMs,
    isOver,
    ...chosenMoment(context, options.unit, options.time),
  };
}
