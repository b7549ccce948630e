/** Members of a sorted set between two places: ZRANGE and what came before it. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  MEMBERS_AT_ONCE_MAX,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_AT_ONCE_MAX, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { nameSteps, STEPS_PER_RETURNED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { ScoredMembers, SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import type { Work } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { LEX_ORDER } from "../shared/differences.ts";
import {
  type Limit,
  limitArguments,
  limited,
  type RangeFinder,
  type RangeKind,
  type RankRange,
  rangeFinder,
} from "./score-arguments.ts";
import { toldMany } from "./scored-members.ts";

/** What a command says about its range by its name alone; null: its options say it. */
interface FixedRange {
  readonly kind: RangeKind | null;
  readonly isReverse: boolean | null;
}

const BY_OPTIONS: FixedRange = { kind: null, isReverse: null };
const LIMIT = "[LIMIT offset count]";

export const ZRANGE = ranging(
  "zrange",
  BY_OPTIONS,
  `start stop [BYSCORE|BYLEX] [REV] ${LIMIT} [WITHSCORES]`,
  "Returns members in a sorted set within a range of indexes.",
);
export const ZREVRANGE = ranging(
  "zrevrange",
  { kind: "rank", isReverse: true },
  "start stop:integer [WITHSCORES]",
  "Returns members in a sorted set within a range of indexes in reverse order.",
);
export const ZRANGEBYSCORE = ranging(
  "zrangebyscore",
  { kind: "score", isReverse: false },
  `min:double max:double [WITHSCORES] ${LIMIT}`,
  "Returns members in a sorted set within a range of scores.",
);
export const ZREVRANGEBYSCORE = ranging(
  "zrevrangebyscore",
  { kind: "score", isReverse: true },
  `max:double min:double [WITHSCORES] ${LIMIT}`,
  "Returns members in a sorted set within a range of scores in reverse order.",
);
export const ZRANGEBYLEX = ranging(
  "zrangebylex",
  { kind: "name", isReverse: false },
  `min max ${LIMIT}`,
  "Returns members in a sorted set within a lexicographical range.",
);
export const ZREVRANGEBYLEX = ranging(
  "zrevrangebylex",
  { kind: "name", isReverse: true },
  `max min ${LIMIT}`,
  "Returns members in a sorted set within a lexicographical range in reverse order.",
);

export const ZRANGESTORE = defineCommand({
  name: "zrangestore",
  executes: "shard",
  arity: -5,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, flags: ["OW update", "RO access"] },
  copies: true,
  group: "sorted-set",
  syntax: `dst:key src:key min max [BYSCORE|BYLEX] [REV] ${LIMIT}`,
  summary: "Stores a range of members from sorted set in a key.",
  differences: LEX_ORDER,
  notifies: events("zset", "zrangestore"),
  replicates: VERBATIM,
  ...inSteps(
    (context) => {
      const range = rangeOptions(context.args.slice(3), BY_OPTIONS, false);
      return range instanceof ErrorReply ? 0 : countMembers(context, context.arg(2), range);
    },
    function* (context) {
      const range = rangeOptions(context.args.slice(3), BY_OPTIONS, false);
      if (range instanceof ErrorReply) return range;
      const found = yield* findMany(context, context.arg(2), range);
      if (found instanceof ErrorReply) return found;
      const refused = context.spend(nameSteps(found.names));
      if (refused !== null) return refused;
      const stored = context.create(sortedSetKind);
      yield* stored.fill(found);
      return context.store(context.arg(1), sortedSetKind, stored) ?? stored.size;
    },
  ),
});

function ranging(name: string, fixed: FixedRange, syntax: string, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -4,
    flags: ["readonly"],
    keys: oneKey("RO access"),
    group: "sorted-set",
    syntax: `key ${syntax}`,
    summary,
    differences: name === "zrange" || name.endsWith("lex") ? LEX_ORDER : undefined,
    form: (args) =>
      args.some((arg, at) => at > 3 && arg.toUpperCase() === "WITHSCORES") ? "scores" : "plain",
    effort(context) {
      const set = context.find(context.arg(1), sortedSetKind);
      if (set === undefined || set instanceof ErrorReply || set.size <= EFFORT_AT_ONCE_MAX) return 0;
      const range = rangeOptions(context.args.slice(2), fixed, true);
      return range instanceof ErrorReply ? 0 : countMembers(context, context.arg(1), range);
    },
    *work(context) {
      const range = rangeOptions(context.args.slice(2), fixed, true);
      if (range instanceof ErrorReply) return range;
      const found = yield* findMany(context, context.arg(1), range);
      return found instanceof ErrorReply ? found : yield* toldMany(found, range.withScores, range.isReverse);
    },
    run(context): Reply {
      const range = rangeOptions(context.args.slice(2), fixed, true);
      if (range instanceof ErrorReply) return range;
      return listMembers(context, context.arg(1), range);
    },
  });
}

interface AskedRange {
  readonly find: RangeFinder;
  readonly isReverse: boolean;
  readonly limit: Limit | null;
  readonly withScores: boolean;
}

/** `min max [options]`. */
function rangeOptions(
  args: readonly string[],
  fixed: FixedRange,
  mayTellScores: boolean,
): AskedRange | ErrorReply {
  let { kind, isReverse } = fixed;
  let limit: Limit | null = null;
  let withScores = false;
  for (let at = 2; at < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "WITHSCORES" && mayTellScores) {
      withScores = true;
    } else if (word === "LIMIT" && at + 2 < args.length) {
      const given = limitArguments(args[at + 1] as string, args[at + 2] as string);
      if (given instanceof ErrorReply) return given;
      limit = given;
      at += 2;
    } else if (word === "REV" && isReverse === null) {
      isReverse = true;
    } else if ((word === "BYLEX" || word === "BYSCORE") && kind === null) {
      kind = word === "BYLEX" ? "name" : "score";
    } else {
      return SYNTAX_ERROR;
    }
  }
  const isByRank = kind === null || kind === "rank";
  if (isByRank && limit !== null && limit.count !== -1)
    return refusal("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (withScores && kind === "name")
    return refusal("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  const [first = "", second = ""] = args;
  const isSwapped = isReverse === true && !isByRank;
  const find = rangeFinder(
    kind ?? "rank",
    isSwapped ? second : first,
    isSwapped ? first : second,
    isReverse ?? false,
  );
  return find instanceof ErrorReply
    ? find
    : { find, isReverse: isReverse ?? false, limit: isByRank ? null : limit, withScores };
}

function listMembers(context: ShardContext, key: string, range: AskedRange): Reply {
  const set = context.find(key, sortedSetKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? [];
  const { from, end } = ranksIn(set, range);
  const count = Math.max(0, Math.min(end, set.size) - from);
  // The effort, and so the price, leaves out small sets.
  const refused = context.spend(set.size <= EFFORT_AT_ONCE_MAX ? count * STEPS_PER_RETURNED : 0);
  if (refused !== null || count > MEMBERS_AT_ONCE_MAX) return refused ?? TOO_MANY_MEMBERS;
  return set.list(from, end, range.withScores, range.isReverse);
}

function countMembers(context: ShardContext, key: string, range: AskedRange): number {
  const set = context.find(key, sortedSetKind);
  if (set === undefined || set instanceof ErrorReply) return 0;
  const { from, end } = ranksIn(set, range);
  return Math.min(end, set.size) - from;
}

/** In their order, whatever `range` says of it. */
function* findMany(context: ShardContext, key: string, range: AskedRange): Work<ScoredMembers | ErrorReply> {
  const set = context.find(key, sortedSetKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? { names: [], scores: [] };
  const { from, end } = ranksIn(set, range);
  if (Math.min(end, set.size) - from > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  return yield* set.range(from, end);
}

function ranksIn(set: SortedSet, { find, limit, isReverse }: AskedRange): RankRange {
  return limited(find(set), limit, isReverse);
}
