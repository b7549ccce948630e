/** Lists that are waited for: BLPOP, BLMOVE and their like. */

import { keyOf } from "../../../foundation/base/databases.ts";
import { onKey } from "../../../storage/shard/effects/effect.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import {
  countedKeys,
  SYNTAX_ERROR,
  secondsArgument,
  waitedMs,
} from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ListEnd } from "../../../storage/store/collections/text-list.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { asCountedPop, asSinglePop } from "../shared/pop-replication.ts";
import { splitCountedPop, splitTimedPop } from "../shared/split-pop.ts";
import { endArgument, move, moveBack, popOfFirst, popOfSome, splitMove } from "./moves.ts";

export const BLPOP = popping("blpop", "left", "first");
export const BRPOP = popping("brpop", "right", "last");

export const BLMPOP = defineCommand({
  name: "blmpop",
  executes: "shard",
  arity: -5,
  flags: ["write", "blocking"],
  keys: { find: (args) => countedKeys(args, 2), flags: "RW access delete" },
  group: "list",
  categories: ["list", "blocking"],
  syntax: "timeout:double numkeys:integer key [key ...] (LEFT|RIGHT) [COUNT count]",
  summary:
    "Pops elements from the first non-empty list, or blocks until an element is available. Deletes the list if the last element was popped.",
  notifies: events("list", "lpop", "rpop"),
  replicates: asCountedPop(2),
  split: splitCountedPop(2),
  form: "list",
  keysInReply: "first",
  waits: {
    forMs: (args) => waitedMs(args[1]),
    ofKey: (args, key) => [...args.slice(0, 2), "1", key, ...args.slice(3 + countedKeys(args, 2).length)],
    isServed: hasList,
    condition: () => "",
    undo(args, [key, texts]) {
      const end = endArgument(args[3 + countedKeys(args, 2).length] ?? "");
      return [end === "right" ? "rpush" : "lpush", key as string, ...[...(texts as string[])].reverse()];
    },
  },
  run(context) {
    const timeout = secondsArgument(context.arg(1));
    return timeout instanceof ErrorReply ? timeout : popOfSome(context, 2);
  },
});

export const BLMOVE = moving(
  "blmove",
  6,
  "source:key destination:key (LEFT|RIGHT) (LEFT|RIGHT) timeout:double",
  ([, , , from = "", to = ""]) => [endArgument(from), endArgument(to)],
);
export const BRPOPLPUSH = moving("brpoplpush", 4, "source:key destination:key timeout:double", () => [
  "right",
  "left",
]);

function popping(name: string, end: ListEnd, which: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -3,
    flags: ["write", "blocking"],
    keys: { first: 1, last: -2, flags: "RW access delete" },
    group: "list",
    categories: ["list", "blocking"],
    syntax: "key [key ...] timeout:double",
    summary: `Removes and returns the ${which} element of the first non-empty list, or blocks until an element is available. Deletes the list if the last element was popped.`,
    notifies: events("list", end === "left" ? "lpop" : "rpop"),
    replicates: asSinglePop(end === "left" ? "LPOP" : "RPOP"),
    split: splitTimedPop,
    form: "list",
    keysInReply: "first",
    waits: {
      forMs: (args) => waitedMs(args.at(-1)),
      ofKey: (_, key) => [name, key, "0"],
      isServed: hasList,
      condition: () => "",
      undo: (_, [key, text]) => [end === "right" ? "rpush" : "lpush", key as string, text as string],
    },
    run(context): Reply {
      const timeout = secondsArgument(context.args.at(-1) ?? "");
      if (timeout instanceof ErrorReply) return timeout;
      const popped = popOfFirst(context, context.args.slice(1, -1), 1, end);
      return popped === null || popped instanceof ErrorReply ? popped : [popped[0], ...popped[1]];
    },
  });
}

/** `ends`: those of the source and of the destination; null: it is none. */
function moving(
  name: string,
  arity: number,
  syntax: string,
  ends: (args: readonly string[]) => readonly [from: ListEnd | null, to: ListEnd | null],
): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity,
    flags: ["write", "denyoom", "blocking"],
    keys: { first: 1, last: 2, flags: ["RW access delete", "RW insert"] },
    moves: true,
    group: "list",
    categories: ["list", "blocking"],
    syntax,
    summary:
      "Pops an element from one list, pushes it to another and returns it, or blocks until an element is available. Deletes the list if the last element was moved.",
    notifies: events("list", "lpop", "rpop", "lpush", "rpush", "lrem"),
    replicates: ([, from = "", to = "", ...rest]) => [
      onKey(name.slice(1).toUpperCase(), from, keyOf(to), ...rest.slice(0, -1)),
    ],
    *split(args) {
      const timeout = secondsArgument(args.at(-1) ?? "");
      return timeout instanceof ErrorReply ? timeout : yield* splitMove(args, ...ends(args));
    },
    form: "list",
    waits: {
      forMs: (args) => waitedMs(args.at(-1)),
      keys: () => [1],
      ofKey: (args) => args,
      isServed: hasList,
      condition: () => "",
      moveBack(context, text) {
        const [from, to] = ends(context.args);
        if (from !== null && to !== null) moveBack(context, text, from, to);
      },
    },
    run(context) {
      const timeout = secondsArgument(context.args.at(-1) ?? "");
      if (timeout instanceof ErrorReply) return timeout;
      const [from, to] = ends(context.args);
      return from === null || to === null ? SYNTAX_ERROR : move(context, from, to);
    },
  });
}

function hasList(context: ShardContext, key: string): boolean {
  const list = context.find(key, listKind);
  return list !== undefined && !(list instanceof ErrorReply);
}
