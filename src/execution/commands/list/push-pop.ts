/** Lists at their ends: LPUSH, RPOP and their like. */

import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  fitsAnswer,
  MEMBERS_AT_ONCE_MAX,
  positiveArgument,
  TOO_MANY_MEMBERS,
  wrongArguments,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_OF_MEMBER, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { STEPS_PER_RETURNED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS } from "../../../storage/shard/reply.ts";
import type { ListEnd, TextList } from "../../../storage/store/collections/text-list.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import { PIECE_MEMBERS } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { unpackSteps } from "./prices.ts";

export const LPUSH = pushing(
  "lpush",
  "left",
  "Prepends one or more elements to a list. Creates the key if it doesn't exist.",
);
export const RPUSH = pushing(
  "rpush",
  "right",
  "Appends one or more elements to a list. Creates the key if it doesn't exist.",
);
export const LPUSHX = pushing(
  "lpushx",
  "left",
  "Prepends one or more elements to a list only when the list exists.",
  false,
);
export const RPUSHX = pushing(
  "rpushx",
  "right",
  "Appends one or more elements to a list only when the list exists.",
  false,
);
export const LPOP = popping("lpop", "left", "Returns and removes the first elements of a list.");
export const RPOP = popping("rpop", "right", "Returns and removes the last elements of a list.");

export const LLEN = defineCommand({
  name: "llen",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "list",
  syntax: "key",
  summary: "Returns the length of a list.",
  run(context) {
    const list = context.find(context.arg(1), listKind);
    return list instanceof ErrorReply ? list : (list?.size ?? 0);
  },
});

/** False where the texts from `first` to `last` are compressed, and more than any answer holds: to read them could fill the memory. */
export function mayRead(list: TextList, first: number, last: number): boolean {
  return list.savedBytes <= COMMAND_BYTES_MAX || list.savedBetween(first, last) <= COMMAND_BYTES_MAX;
}

/** Takes up to `count` texts from an end of `list`; or none and a fault, if they are too large for an answer. */
export function popMany(
  context: ShardContext,
  list: TextList,
  count: number,
  end: ListEnd,
): readonly string[] | ErrorReply {
  const { size } = list;
  const taken = Math.min(count, size);
  if (taken > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const first = end === "left" ? 0 : size - taken;
  if (!mayRead(list, first, first + taken - 1)) return FAULTS["value-too-large"];
  const refused = context.spend(taken * STEPS_PER_RETURNED + unpackSteps(list, first, first + taken - 1));
  if (refused !== null) return refused;
  const texts = list.range(first, first + taken - 1);
  if (end === "right") texts.reverse();
  if (!fitsAnswer(texts)) return FAULTS["value-too-large"];
  if (taken === 1) list.pop(end);
  else if (end === "left") list.keep(taken, size - 1, context.packedBytesMax);
  else list.keep(0, size - taken - 1, context.packedBytesMax);
  return texts;
}

/** `creates`: an absent list is made. */
function pushing(name: string, end: ListEnd, summary: string, creates = true): CommandSpec {
  const open = (context: ShardContext): OpenCollection<TextList> | undefined | ErrorReply =>
    creates ? context.openOrCreate(context.arg(1), listKind) : context.open(context.arg(1), listKind);
  return defineCommand({
    name,
    executes: "shard",
    arity: -3,
    flags: ["write", "denyoom", "fast"],
    keys: oneKey("RW insert"),
    group: "list",
    syntax: "key element [element ...]",
    summary,
    notifies: events("list", end === "left" ? "lpush" : "rpush"),
    replicates: VERBATIM,
    ...inSteps(
      (context) => context.count - 2,
      function* (context) {
        const list = open(context);
        if (list === undefined || list instanceof ErrorReply) return list ?? 0;
        for (let from = 2; from < context.args.length; from += PIECE_MEMBERS) {
          list.value.pushAll(context.args.slice(from, from + PIECE_MEMBERS), end, context.packedBytesMax);
          yield;
        }
        list.save();
        return list.value.size;
      },
      EFFORT_OF_MEMBER,
      (context) => {
        const list = open(context);
        if (list === undefined || list instanceof ErrorReply) return list ?? 0;
        list.value.pushAll(context.args.slice(2), end, context.packedBytesMax);
        list.save();
        return list.value.size;
      },
    ),
  });
}

function popping(name: string, end: ListEnd, summary: string): CommandSpec {
  return defineCommand({
    name,
    executes: "shard",
    arity: -2,
    flags: ["write", "fast"],
    keys: oneKey("RW access delete"),
    group: "list",
    syntax: "key [count]",
    summary: `${summary} Deletes the list if the last element was popped.`,
    notifies: events("list", name),
    replicates: VERBATIM,
    form: (args) => (args.length > 2 ? "list" : "plain"),
    run(context) {
      if (context.args.length > 3) return wrongArguments(name);
      const count = context.args.length === 2 ? null : positiveArgument(context.arg(2));
      if (count instanceof ErrorReply) return count;
      const list = context.open(context.arg(1), listKind);
      if (list === undefined) return null;
      if (list instanceof ErrorReply) return list;
      if (count === 0) return [];
      const texts = popMany(context, list.value, count ?? 1, end);
      if (texts instanceof ErrorReply) return texts;
      list.save();
      return count === null ? (texts[0] ?? null) : texts;
    },
  });
}
