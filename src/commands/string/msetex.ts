/** MSETEX: several pairs with one expiry and one condition. All are stored at one moment or none, wherever their keys are. */

import { SINCE } from "../../base/cluster-version.ts";
import type { ShardId } from "../../base/ids.ts";
import { NO_TTL } from "../../shard/log-op.ts";
import type { SetManyExpiringOp } from "../../shard/ops/set-many-expiring.ts";
import type { Transact, TransactionCondition } from "../../shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import { KEYS_AT_ONCE_MAX } from "../command-facts.ts";
import { defineCommand } from "../define-command.ts";
import { chosenMoment } from "../keys/absolute-expiry-write.ts";
import { CROSS_SLOT, SYNTAX_ERROR } from "../replies/error-text.ts";
import { integerForm, replyArray } from "../replies/reply-forms.ts";
import { transactOf, writing } from "../shared/cross-shard.ts";
import { parseInteger } from "../shared/number-arguments.ts";
import { gather, gatherByKey, mergeUnlessRefused } from "../shared/scatter-gather.ts";
import { parseSetOptions, ttlOf } from "./set-options.ts";

/** How often XX across shards is tried while other clients change the keys. */
const ATTEMPTS_MAX = 16;

type Parts = readonly (readonly [ShardId, SetManyExpiringOp])[];

export const MSETEX = defineCommand({
  name: "msetex",
  executes: "node",
  arity: -4,
  flags: ["write", "denyoom"],
  keys: { find: keyPositions, flags: "OW update" },
  family: "write",
  order: "shard",
  group: "string",
  syntax:
    "numkeys key value [key value ...] [NX|XX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
  summary: "Atomically sets the string values of one or more keys, with one expiry.",
  differences:
    "Atomic across shards, but with NX or XX inside `MULTI` all keys must be on [one shard](#keys-values-and-requests). Takes at most 10,000 pairs.",
  since: SINCE.commandsOfVersion3,
  run(context) {
    const op = parseOp(context);
    if (typeof op === "string") context.refuse(op);
    else if (op.pairs.every(([, value]) => context.valueFits(value))) store(context, op);
  },
});

function keyPositions(args: readonly string[]): readonly number[] {
  const count = Number(parseInteger(args[1] ?? "") ?? 0);
  return count < 1 || 2 + 2 * count > args.length ? [] : Array.from({ length: count }, (_, at) => 2 + 2 * at);
}

/** The operation for all keys, or the error to answer. */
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
    pairs: keyPositions(args).map((at) => [context.arg(at), context.arg(at + 1)]),
    condition: options.condition,
    ttlMs: isOver ? NO_TTL : ttlMs,
    isOver,
    ...chosenMoment(context, options.unit, options.time),
  };
}

function store(context: CommandContext, op: SetManyExpiringOp): void {
  const byShard = new Map<ShardId, SetManyExpiringOp["pairs"][number][]>();
  for (const pair of op.pairs) {
    const shard = context.shardApi.shardOf(pair[0]);
    const others = byShard.get(shard);
    if (others === undefined) byShard.set(shard, [pair]);
    else others.push(pair);
  }
  const partOf = (shard: ShardId): SetManyExpiringOp => ({
    ...op,
    pairs: byShard.get(shard) ?? [],
    condition: "always",
  });
  const transact = transactOf(context);
  if (byShard.size === 1) context.writeKey(context.arg(2), op, integerForm);
  else if (op.condition === "always")
    gatherByKey(
      context,
      { count: op.pairs.length, keyAt: (position) => context.arg(2 + 2 * position) },
      writing(context, ({ shard }) => partOf(shard)),
      () => {},
      () => context.answer(integerForm, 1),
    );
  else if (transact === null) context.refuse(CROSS_SLOT);
  else {
    const parts: Parts = Array.from(byShard.keys(), (shard) => [shard, partOf(shard)]);
    if (op.condition === "if-present") storeIfPresent(context, transact, parts, 1);
    else
      commit(
        context,
        transact,
        parts,
        conditionsOf(parts, () => 0),
        () => context.answer(integerForm, 0),
      );
  }
}

/** Reads the versions of all keys, and commits if they are unchanged. */
function storeIfPresent(context: CommandContext, transact: Transact, parts: Parts, attempt: number): void {
  const { shardApi, timeoutMs } = context;
  gather(
    context,
    parts,
    ([shard, { pairs }], sink) =>
      shardApi.read(
        shard,
        { type: "versions", keys: pairs.map(([key]) => key) },
        "linearizable",
        timeoutMs,
        sink,
      ),
    (versions) => {
      const conditions = conditionsOf(parts, (part, at) => Number(replyArray(versions[part] ?? null)[at]));
      if (conditions.some(({ version }) => version === 0)) context.answer(integerForm, 0);
      else
        commit(context, transact, parts, conditions, () => {
          if (attempt < ATTEMPTS_MAX) storeIfPresent(context, transact, parts, attempt + 1);
          else context.refuse("TRYAGAIN other clients keep changing the keys: nothing was changed, retry");
        });
    },
  );
}

function conditionsOf(parts: Parts, versionOf: (part: number, at: number) => number): TransactionCondition[] {
  return parts.flatMap(([shard, { pairs }], part) =>
    pairs.map(([key], at) => ({ shard, key, version: versionOf(part, at) })),
  );
}

function commit(
  context: CommandContext,
  transact: Transact,
  parts: Parts,
  conditions: readonly TransactionCondition[],
  onConflict: () => void,
): void {
  const steps = parts.map(([shard, command]) => ({ shard, command, query: null }));
  transact(steps, conditions, context.timeoutMs, {
    reply(replies) {
      if (replies === null) onConflict();
      else mergeUnlessRefused(context, replyArray(replies), () => context.answer(integerForm, 1));
    },
    fail: (error) => context.fail(error),
  });
}
