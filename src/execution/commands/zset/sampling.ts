/** Some members of a sorted set, whatever their scores: at random, or all in steps. */

import type { Random } from "../../../foundation/base/random.ts";
import {
  drawCount,
  MEMBERS_AT_ONCE_MAX,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import type { ScoredMembers } from "../../../storage/store/collections/sorted-set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { PIECE_MEMBERS } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { RANDOM_COUNT_LIMIT, SCAN_LIMIT } from "../shared/differences.ts";
import { scanTable } from "../shared/scan-members.ts";
import { toldMany } from "./scored-members.ts";

export const ZRANDMEMBER = defineCommand({
  name: "zrandmember",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "sorted-set",
  syntax: "key [count [WITHSCORES]]",
  summary: "Returns one or more random members from a sorted set.",
  differences: RANDOM_COUNT_LIMIT,
  form: (args) => (args.length > 3 ? "scores" : "plain"),
  ...inSteps(drawnCount, function* (context) {
    const { args } = context;
    const withScores = args.length > 3;
    const count = args.length === 2 ? null : drawCount(context.arg(2), withScores, context);
    if (count instanceof ErrorReply) return count;
    if (args.length > 4 || (withScores && context.arg(3).toUpperCase() !== "WITHSCORES")) return SYNTAX_ERROR;
    const set = context.find(context.arg(1), sortedSetKind);
    if (set instanceof ErrorReply) return set;
    if (set === undefined) return count === null ? null : [];
    if (Math.min(count ?? 1, set.size) > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
    const drawn: ScoredMembers = { names: [], scores: [] };
    for (const [at, rank] of drawRanks(set.size, count ?? 1, context.random).entries()) {
      set.visit(rank, rank + 1, (name, score) => {
        drawn.names.push(name);
        drawn.scores.push(score);
      });
      if (at % (PIECE_MEMBERS / 4) === 0) yield;
    }
    return count === null ? (drawn.names[0] ?? null) : yield* toldMany(drawn, withScores);
  }),
});

export const ZSCAN = defineCommand({
  name: "zscan",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "sorted-set",
  syntax: "key cursor [MATCH pattern] [COUNT count]",
  summary: "Iterates over members and scores of a sorted set.",
  differences: SCAN_LIMIT,
  run: (context) => scanTable(context, sortedSetKind),
});

/** How many members ZRANDMEMBER will draw, at most. */
function drawnCount(context: ShardContext): number {
  const count = context.args.length > 2 ? drawCount(context.arg(2), false, context) : 1;
  const set = context.find(context.arg(1), sortedSetKind);
  if (count instanceof ErrorReply || set === undefined || set instanceof ErrorReply) return 0;
  return count < 0 ? -count : Math.min(count, set.size);
}

/** `count` ranks below `size`, none twice. Of a negative count each is drawn from all. */
function drawRanks(size: number, count: number, random: Random): readonly number[] {
  if (count < 0) return Array.from({ length: -count }, () => random.nextBelow(size));
  const ranks: number[] = [];
  // The first steps of a shuffle of all ranks, of which only those that moved are written down.
  const moved = new Map<number, number>();
  for (let done = 0; done < Math.min(size, count); done++) {
    const other = random.nextBetween(done, size - 1);
    ranks.push(moved.get(other) ?? other);
    moved.set(other, moved.get(done) ?? done);
  }
  return ranks;
}
