/** Members of sorted sets that are removed by their place: ranges, and the first or last ones. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  countedKeys,
  fitsAnswer,
  MEMBERS_AT_ONCE_MAX,
  popArguments,
  positiveArgument,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_OF_MEMBER, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { removalSteps, STEPS_PER_CHANGED, scanSteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, type Reply } from "../../../storage/shard/reply.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import type { Work } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { LEX_ORDER } from "../shared/differences.ts";
import { asCountedPop } from "../shared/pop-replication.ts";
import { splitCountedPop } from "../shared/split-pop.ts";
import { type RangeKind, type RankRange, rangeFinder } from "./score-arguments.ts";
import { type Member, membersOf, toldMany, toldMembers } from "./scored-members.ts";

export const ZREMRANGEBYRANK = removing("zremrangebyrank", "rank", "start stop:integer", "indexes");
export const ZREMRANGEBYSCORE = removing("zremrangebyscore", "score", "min:double max:double", "scores");
export const ZREMRANGEBYLEX = removing("zremrangebylex", "name", "min max", "names");
export const ZPOPMIN = popping("zpopmin", false, "lowest");
export const ZPOPMAX = popping("zpopmax", true, "highest");

export const ZMPOP = defineCommand({
  name: "zmpop",
  executes: "shard",
  arity: -4,
  flags: ["write"],
  keys: { find: (args) => countedKeys(args, 1), flags: "RW access delete" },
  group: "sorted-set",
  syntax: "numkeys:integer key [key ...] (MIN|MAX) [COUNT count]",
  summary:
    "Returns the highest- or lowest-scoring members from one or more sorted sets after removing them. Deletes the sorted set if the last member was popped.",
  notifies: events("zset", "zpopmin", "zpopmax"),
  replicates: asCountedPop(1),
  split: splitCountedPop(1),
  form: "scored-list",
  keysInReply: "first",
  run: (context) => popOfSome(context, 1),
});

/** ZMPOP whose number of keys stands at `at`. */
export function popOfSome(context: ShardContext, at: number): Reply {
  const told = popArguments(context.args, at, isHighest);
  return told instanceof ErrorReply ? told : popOfFirst(context, told.keys, told.count, told.end);
}

/** null: the word names no end. */
function isHighest(word: string): boolean | null {
  const end = word.toUpperCase();
  return end === "MAX" ? true : end === "MIN" ? false : null;
}

/** Takes up to `count` members from an end of the first of `keys` that has a sorted set: its key, and they. null: none has. */
export function popOfFirst(
  context: ShardContext,
  keys: readonly string[],
  count: number,
  isLast: boolean,
): null | ErrorReply | readonly [key: string, members: readonly Member[]] {
  for (const key of keys) {
    const set = context.open(key, sortedSetKind);
    if (set instanceof ErrorReply) return set;
    if (set === undefined) continue;
    const members =
      context.spend(Math.min(count, set.value.size, MEMBERS_AT_ONCE_MAX) * STEPS_PER_CHANGED) ??
      pop(context, set, count, isLast);
    return members instanceof ErrorReply ? members : [key, members];
  }
  return null;
}

function removing(name: string, kind: RangeKind, syntax: string, what: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: 4,
    flags: ["write"],
    keys: oneKey("RW delete"),
    group: "sorted-set",
    syntax: `key ${syntax}`,
    summary: `Removes members in a sorted set within a range of ${what}. Deletes the sorted set if all members were removed.`,
    differences: kind === "name" ? LEX_ORDER : undefined,
    notifies: events("zset", name),
    replicates: VERBATIM,
    ...inSteps(
      (context) => {
        const set = context.find(context.arg(1), sortedSetKind);
        const find = rangeFinder(kind, context.arg(2), context.arg(3));
        return find instanceof ErrorReply || set === undefined || set instanceof ErrorReply
          ? 0
          : removed(set, find(set));
      },
      (context) => removeMany(context, kind),
      EFFORT_OF_MEMBER,
      (context) => {
        const find = rangeFinder(kind, context.arg(2), context.arg(3));
        if (find instanceof ErrorReply) return find;
        const set = context.open(context.arg(1), sortedSetKind);
        if (set === undefined || set instanceof ErrorReply) return set ?? 0;
        const { size } = set.value;
        const { from, end } = find(set.value);
        if (end <= from) return 0;
        if (end - from === size) {
          set.value.clear();
        } else {
          const members = membersOf(set.value, { from, end });
          if (members instanceof ErrorReply) return members;
          const refused = context.spend(removalSteps(members.map(([name]) => name)));
          if (refused !== null) return refused;
          for (const [name] of members) set.value.delete(name);
        }
        set.save();
        return size - set.value.size;
      },
    ),
  });
}

function popping(name: string, isLast: boolean, which: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -2,
    flags: ["write", "fast"],
    keys: oneKey("RW access delete"),
    group: "sorted-set",
    syntax: "key [count]",
    summary: `Returns the ${which}-scoring members from a sorted set after removing them. Deletes the sorted set if the last member was popped.`,
    notifies: events("zset", name),
    replicates: VERBATIM,
    form: (args) => (args.length > 2 ? "scores" : "scored"),
    ...inSteps(
      (context) => {
        const set = context.find(context.arg(1), sortedSetKind);
        const count = context.args.length === 3 ? positiveArgument(context.arg(2)) : 1;
        if (count instanceof ErrorReply || set === undefined || set instanceof ErrorReply) return 0;
        const { from, end } = endOf(set, count, isLast);
        return end - from;
      },
      (context) => popMany(context, isLast),
      EFFORT_OF_MEMBER,
      (context) => {
        if (context.args.length > 3) return SYNTAX_ERROR;
        const count = context.args.length === 2 ? 1 : positiveArgument(context.arg(2));
        if (count instanceof ErrorReply) return count;
        const set = context.open(context.arg(1), sortedSetKind);
        if (set === undefined || set instanceof ErrorReply) return set ?? [];
        const members = pop(context, set, count, isLast);
        return members instanceof ErrorReply ? members : toldMembers(members, true);
      },
    ),
  });
}

/** Takes up to `count` members from an end; or none and a fault, if they are too large for an answer. */
function pop(
  context: ShardContext,
  set: OpenCollection<SortedSet>,
  count: number,
  isLast: boolean,
): readonly Member[] | ErrorReply {
  const members = membersOf(set.value, endOf(set.value, count, isLast), isLast);
  if (members instanceof ErrorReply || members.length === 0) return members;
  const names = members.map(([name]) => name);
  if (!fitsAnswer(names)) return FAULTS["value-too-large"];
  const refused = context.spend(removalSteps(names));
  if (refused !== null) return refused;
  for (const name of names) set.value.delete(name);
  set.save(isLast ? "zpopmax" : "zpopmin");
  return members;
}

/** The ranks of the first or last `count` members. */
function endOf({ size }: SortedSet, count: number, isLast: boolean): RankRange {
  return isLast ? { from: Math.max(0, size - count), end: size } : { from: 0, end: Math.min(count, size) };
}

/** How many members are to be taken out one by one: all of them go at once. */
function removed({ size }: SortedSet, { from, end }: RankRange): number {
  return end - from === size ? 0 : Math.max(0, end - from);
}

/** As ZREMRANGEBYRANK and its like do it with many members. */
function* removeMany(context: ShardContext, kind: RangeKind): Work<Reply> {
  const find = rangeFinder(kind, context.arg(2), context.arg(3));
  if (find instanceof ErrorReply) return find;
  const set = context.find(context.arg(1), sortedSetKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? 0;
  const { from, end } = find(set);
  if (end - from > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const refused = context.spend(Math.floor((scanSteps(set.bytes) * (end - from)) / set.size));
  if (refused !== null) return refused;
  context.replace(context.arg(1), sortedSetKind, yield* set.without(from, end));
  return end - from;
}

/** As ZPOPMIN and ZPOPMAX do it with many members. */
function* popMany(context: ShardContext, isLast: boolean): Work<Reply> {
  const count = positiveArgument(context.arg(2));
  if (count instanceof ErrorReply) return count;
  const set = context.find(context.arg(1), sortedSetKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? [];
  const { from, end } = endOf(set, count, isLast);
  if (end - from > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const members = yield* set.range(from, end);
  if (!fitsAnswer(members.names)) return FAULTS["value-too-large"];
  const refused = context.spend(removalSteps(members.names));
  if (refused !== null) return refused;
  context.replace(context.arg(1), sortedSetKind, yield* set.without(from, end));
  return yield* toldMany(members, true, isLast);
}
