/** Sorted sets that are waited for: BZPOPMIN, BZPOPMAX and BZMPOP. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { countedKeys, secondsArgument, waitedMs } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { asCountedPop, asSinglePop } from "../shared/pop-replication.ts";
import { splitCountedPop, splitTimedPop } from "../shared/split-pop.ts";
import { popOfFirst, popOfSome } from "./removals.ts";
import type { Member } from "./scored-members.ts";

export const BZPOPMIN = popping("bzpopmin", false, "lowest");
export const BZPOPMAX = popping("bzpopmax", true, "highest");

export const BZMPOP = defineCommand({
  name: "bzmpop",
  executes: "shard",
  arity: -5,
  flags: ["write", "blocking"],
  keys: { find: (args) => countedKeys(args, 2), flags: "RW access delete" },
  group: "sorted-set",
  categories: ["sortedset", "blocking"],
  syntax: "timeout:double numkeys:integer key [key ...] (MIN|MAX) [COUNT count]",
  summary:
    "Removes and returns members of the first non-empty sorted set, or blocks until a member is available. Deletes the sorted set if the last member was popped.",
  notifies: events("zset", "zpopmin", "zpopmax"),
  replicates: asCountedPop(2),
  split: splitCountedPop(2),
  form: "scored-list",
  keysInReply: "first",
  waits: {
    forMs: (args) => waitedMs(args[1]),
    ofKey: (args, key) => [...args.slice(0, 2), "1", key, ...args.slice(3 + countedKeys(args, 2).length)],
    isServed: hasSortedSet,
    undo: (_, [key, members]) => adding(key, members as readonly Member[]),
  },
  run(context) {
    const timeout = secondsArgument(context.arg(1));
    return timeout instanceof ErrorReply ? timeout : popOfSome(context, 2);
  },
});

function popping(name: string, isLast: boolean, which: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -3,
    flags: ["write", "fast", "blocking"],
    keys: { first: 1, last: -2, flags: "RW access delete" },
    group: "sorted-set",
    categories: ["sortedset", "blocking"],
    syntax: "key [key ...] timeout:double",
    summary: `Removes and returns the member with the ${which} score of the first non-empty sorted set, or blocks until a member is available. Deletes the sorted set if the last member was popped.`,
    notifies: events("zset", isLast ? "zpopmax" : "zpopmin"),
    replicates: asSinglePop(isLast ? "ZPOPMAX" : "ZPOPMIN"),
    split: splitTimedPop,
    form: "scored-list",
    keysInReply: "first",
    waits: {
      forMs: (args) => waitedMs(args.at(-1)),
      ofKey: (_, key) => [name, key, "0"],
      isServed: hasSortedSet,
      undo: (_, [key, member, score]) => adding(key, [[member as string, score as number]]),
    },
    run(context): Reply {
      const timeout = secondsArgument(context.args.at(-1) ?? "");
      if (timeout instanceof ErrorReply) return timeout;
      const popped = popOfFirst(context, context.args.slice(1, -1), 1, isLast);
      return popped === null || popped instanceof ErrorReply ? popped : [popped[0], ...popped[1].flat()];
    },
  });
}

/** A member that somebody has added meanwhile keeps its new score. */
function adding(key: Reply | undefined, members: readonly Member[]): readonly string[] {
  return ["zadd", key as string, "NX", ...members.flatMap(([name, score]) => [String(score), name])];
}

function hasSortedSet(context: ShardContext, key: string): boolean {
  const set = context.find(key, sortedSetKind);
  return set !== undefined && !(set instanceof ErrorReply);
}
