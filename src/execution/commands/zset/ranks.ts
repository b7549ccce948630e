/** Where members stand, and how many stand between two places. */

import { SYNTAX_ERROR, wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { LEX_ORDER } from "../shared/differences.ts";
import { type RangeKind, rangeFinder } from "./score-arguments.ts";

export const ZRANK = ranking("zrank", false, "ascending");
export const ZREVRANK = ranking("zrevrank", true, "descending");

export const ZCOUNT = counting(
  "zcount",
  "score",
  "min:double max:double",
  "Returns the count of members in a sorted set that have scores within a range.",
);
export const ZLEXCOUNT = counting(
  "zlexcount",
  "name",
  "min max",
  "Returns the number of members in a sorted set within a lexicographical range.",
);

function ranking(name: string, isReverse: boolean, order: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: oneKey("RO access"),
    group: "sorted-set",
    syntax: "key member [WITHSCORE]",
    summary: `Returns the index of a member in a sorted set ordered by ${order} scores.`,
    form: (args) => (args.length > 3 ? "scored-list" : "plain"),
    run(context): Reply {
      const { args } = context;
      if (args.length > 4) return wrongArguments(name);
      if (args.length === 4 && context.arg(3).toUpperCase() !== "WITHSCORE") return SYNTAX_ERROR;
      const set = context.find(context.arg(1), sortedSetKind);
      if (set instanceof ErrorReply) return set;
      const before = set?.rankOf(context.arg(2));
      if (set === undefined || before === undefined) return null;
      const rank = isReverse ? set.size - 1 - before : before;
      return args.length === 4 ? [BigInt(rank), set.get(context.arg(2)) ?? null] : rank;
    },
  });
}

function counting(name: string, kind: RangeKind, syntax: string, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: 4,
    flags: ["readonly", "fast"],
    keys: oneKey("RO access"),
    group: "sorted-set",
    syntax: `key ${syntax}`,
    summary,
    differences: kind === "name" ? LEX_ORDER : undefined,
    run(context): Reply {
      const find = rangeFinder(kind, context.arg(2), context.arg(3));
      if (find instanceof ErrorReply) return find;
      const set = context.find(context.arg(1), sortedSetKind);
      if (set === undefined || set instanceof ErrorReply) return set ?? 0;
      const { from, end } = find(set);
      return Math.max(0, end - from);
    },
  });
}
