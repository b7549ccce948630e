/** Lists by place and by what stands there. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  BELOW_RANGE,
  INT64_MIN,
  integerArgument,
  MEMBERS_AT_ONCE_MAX,
  rangeArguments,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
  within,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_AT_ONCE_MAX, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { affordableOnce, copySteps, STEPS_PER_RETURNED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, refusal } from "../../../storage/shard/reply.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import { PIECE_MEMBERS } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { repackSteps, rewriteSteps, seekSteps, unpackSteps } from "./prices.ts";
import { mayRead } from "./push-pop.ts";

const TOLD_PER_PIECE = 8 * PIECE_MEMBERS;
/** Of an element that is only compared. */
const EFFORT_OF_LOOK = 1 / 32;

export const LINDEX = defineCommand({
  name: "lindex",
  executes: "shard",
  arity: 3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "list",
  syntax: "key index",
  summary: "Returns an element from a list by its index.",
  run(context) {
    const list = context.find(context.arg(1), listKind);
    if (list === undefined || list instanceof ErrorReply) return list ?? null;
    const given = integerArgument(context.arg(2));
    if (given instanceof ErrorReply) return given;
    const index = given < 0 ? given + list.size : given;
    if (index < 0 || index >= list.size) return null;
    return context.spend(seekSteps(list, index)) ?? list.get(index);
  },
});

export const LSET = defineCommand({
  name: "lset",
  executes: "shard",
  arity: 4,
  flags: ["write", "denyoom"],
  keys: oneKey("RW update"),
  group: "list",
  syntax: "key index element",
  summary: "Sets the value of an element in a list by its index.",
  notifies: events("list", "lset"),
  replicates: VERBATIM,
  form: "status",
  run(context) {
    const list = context.open(context.arg(1), listKind);
    if (list === undefined) return FAULTS["no-such-key"];
    if (list instanceof ErrorReply) return list;
    const given = integerArgument(context.arg(2));
    if (given instanceof ErrorReply) return given;
    const index = given < 0 ? given + list.value.size : given;
    if (index < 0 || index >= list.value.size) return refusal("ERR index out of range");
    const refused = context.spend(seekSteps(list.value, index) + rewriteSteps(list.value));
    if (refused !== null) return refused;
    list.value.set(index, context.arg(3), context.packedBytesMax);
    list.save();
    return "OK";
  },
});

export const LINSERT = defineCommand({
  name: "linsert",
  executes: "shard",
  arity: 5,
  flags: ["write", "denyoom"],
  keys: oneKey("RW insert"),
  group: "list",
  syntax: "key (BEFORE|AFTER) pivot element",
  summary: "Inserts an element before or after another element in a list.",
  notifies: events("list", "linsert"),
  replicates: VERBATIM,
  price: searchPrice,
  ...inSteps(
    sizeOfList,
    function* (context) {
      const where = context.arg(2).toUpperCase();
      if (where !== "BEFORE" && where !== "AFTER") return SYNTAX_ERROR;
      const list = context.open(context.arg(1), listKind);
      if (list === undefined) return 0;
      if (list instanceof ErrorReply) return list;
      const { value } = list;
      const [pivot] = yield* value.search({
        text: context.arg(3),
        from: "left",
        skipped: 0,
        countMax: 1,
        looksMax: value.size,
      });
      if (pivot === undefined) return -1;
      const index = where === "BEFORE" ? pivot : pivot + 1;
      if (index === value.size) value.push(context.arg(4), "right", context.packedBytesMax);
      else value.insert(index, context.arg(4), context.packedBytesMax);
      list.save();
      return value.size;
    },
    EFFORT_OF_LOOK,
  ),
});

export const LRANGE = defineCommand({
  name: "lrange",
  executes: "shard",
  arity: 4,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "list",
  syntax: "key start stop:integer",
  summary: "Returns a range of elements from a list.",
  effort(context) {
    const list = context.find(context.arg(1), listKind);
    if (list === undefined || list instanceof ErrorReply || list.size + list.savedBytes <= EFFORT_AT_ONCE_MAX)
      return 0;
    const range = rangeArguments(context.arg(2), context.arg(3));
    if (range instanceof ErrorReply) return 0;
    const [first, last] = within(range, list.size);
    return last - first + list.savedBetween(first, last) * EFFORT_OF_LOOK;
  },
  price(context) {
    const list = context.find(context.arg(1), listKind);
    const range = rangeArguments(context.arg(2), context.arg(3));
    if (list === undefined || list instanceof ErrorReply || range instanceof ErrorReply) return 0;
    const [first, last] = within(range, list.size);
    if (first > last || last - first >= MEMBERS_AT_ONCE_MAX || !mayRead(list, first, last)) return 0;
    return seekSteps(list, first) + (last - first) * STEPS_PER_RETURNED + unpackSteps(list, first, last);
  },
  *work(context) {
    const range = rangeArguments(context.arg(2), context.arg(3));
    const list = context.find(context.arg(1), listKind);
    if (range instanceof ErrorReply || list === undefined || list instanceof ErrorReply)
      return list instanceof ErrorReply ? list : [];
    const [first, last] = within(range, list.size);
    if (last - first >= MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
    if (!mayRead(list, first, last)) return FAULTS["value-too-large"];
    const texts: string[] = [];
    for (let at = first; at <= last; at += TOLD_PER_PIECE) {
      for (const text of list.range(at, Math.min(last, at + TOLD_PER_PIECE - 1))) texts.push(text);
      yield;
    }
    return texts;
  },
  run(context) {
    const range = rangeArguments(context.arg(2), context.arg(3));
    if (range instanceof ErrorReply) return range;
    const list = context.find(context.arg(1), listKind);
    if (list === undefined || list instanceof ErrorReply) return list ?? [];
    const [first, last] = within(range, list.size);
    if (last - first >= MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
    const page = first > last ? null : list.packedRange(first, last);
    if (page !== null) return context.listOf(page, last - first + 1);
    return mayRead(list, first, last) ? list.range(first, last) : FAULTS["value-too-large"];
  },
});

export const LTRIM = defineCommand({
  name: "ltrim",
  executes: "shard",
  arity: 4,
  flags: ["write"],
  keys: oneKey("RW delete"),
  group: "list",
  syntax: "key start stop:integer",
  summary: "Removes elements from both ends of a list. Deletes the list if all elements were trimmed.",
  notifies: events("list", "ltrim"),
  replicates: VERBATIM,
  form: "status",
  run(context) {
    const range = rangeArguments(context.arg(2), context.arg(3));
    if (range instanceof ErrorReply) return range;
    const list = context.open(context.arg(1), listKind);
    if (list === undefined) return "OK";
    if (list instanceof ErrorReply) return list;
    const [first, last] = within(range, list.value.size);
    const refused = context.spend(
      seekSteps(list.value, first) + seekSteps(list.value, last) + 2 * repackSteps(list.value),
    );
    if (refused !== null) return refused;
    list.value.keep(first, last, context.packedBytesMax);
    list.save();
    return "OK";
  },
});

export const LREM = defineCommand({
  name: "lrem",
  executes: "shard",
  arity: 4,
  flags: ["write"],
  keys: oneKey("RW delete"),
  group: "list",
  syntax: "key count element",
  summary: "Removes elements from a list. Deletes the list if the last element was removed.",
  notifies: events("list", "lrem"),
  replicates: VERBATIM,
  price: searchPrice,
  ...inSteps(
    sizeOfList,
    function* (context) {
      const count = integerArgument(context.arg(2));
      if (count instanceof ErrorReply) return count;
      const list = context.open(context.arg(1), listKind);
      if (list === undefined) return 0;
      if (list instanceof ErrorReply) return list;
      const { value } = list;
      const places = yield* value.search({
        text: context.arg(3),
        from: count < 0 ? "right" : "left",
        skipped: 0,
        countMax: count === 0 ? value.size : Math.abs(count),
        looksMax: value.size,
      });
      if (places.length === 0) return 0;
      value.remove(count < 0 ? places.reverse() : places, context.packedBytesMax);
      list.save();
      return places.length;
    },
    EFFORT_OF_LOOK,
  ),
});

export const LPOS = defineCommand({
  name: "lpos",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "list",
  syntax: "key element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN len:integer]",
  summary: "Returns the index of matching elements in a list.",
  price: searchPrice,
  ...inSteps(
    sizeOfList,
    function* (context) {
      const options = searchOptions(context.args);
      if (options instanceof ErrorReply) return options;
      const { rank, count, lengthMax } = options;
      const list = context.find(context.arg(1), listKind);
      if (list instanceof ErrorReply) return list;
      if (list === undefined) return count === null ? null : [];
      const places = yield* list.search({
        text: context.arg(2),
        from: rank < 0 ? "right" : "left",
        skipped: Math.abs(rank) - 1,
        countMax: count === 0 ? list.size : (count ?? 1),
        looksMax: lengthMax === 0 ? list.size : lengthMax,
      });
      return count === null ? (places[0] ?? null) : places;
    },
    EFFORT_OF_LOOK,
  ),
});

/** Searching the whole list. Equal elements are compared to their end. */
function searchPrice(context: ShardContext): number {
  const list = context.find(context.arg(1), listKind);
  if (list === undefined || list instanceof ErrorReply) return 0;
  return affordableOnce(
    repackSteps(list) + list.size + Math.floor(list.savedBytes / 2) + copySteps(list.packedBytes / 4),
  );
}

/** To unpack a byte takes as long as to look at a text. */
function sizeOfList(context: ShardContext): number {
  const list = context.find(context.arg(1), listKind);
  return list === undefined || list instanceof ErrorReply ? 0 : list.size + list.savedBytes;
}

interface SearchOptions {
  readonly rank: number;
  /** null: not given, so one place is told and no list. */
  readonly count: number | null;
  /** 0: all. */
  readonly lengthMax: number;
}

function searchOptions(args: readonly string[]): SearchOptions | ErrorReply {
  let rank = 1;
  let count: number | null = null;
  let lengthMax = 0;
  for (let at = 3; at < args.length; at += 2) {
    const text = args[at + 1];
    if (text === undefined) return SYNTAX_ERROR;
    const value = integerArgument(text);
    switch (args[at]?.toUpperCase()) {
      case "RANK":
        if (value instanceof ErrorReply) return value;
        if (text === INT64_MIN) return BELOW_RANGE;
        if (value === 0) return refusal(RANK_ZERO);
        rank = value;
        break;
      case "COUNT":
        if (value instanceof ErrorReply || value < 0) return refusal("ERR COUNT can't be negative");
        count = value;
        break;
      case "MAXLEN":
        if (value instanceof ErrorReply || value < 0) return refusal("ERR MAXLEN can't be negative");
        lengthMax = value;
        break;
      default:
        return SYNTAX_ERROR;
    }
  }
  return { rank, count, lengthMax };
}

const RANK_ZERO =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";
