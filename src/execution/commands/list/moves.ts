/** Lists that give and take: LMOVE, RPOPLPUSH and LMPOP. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { countedKeys, popArguments, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { SplitCommand } from "../../../storage/shard/execution/shard-command.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, FAULTS, type Reply } from "../../../storage/shard/reply.ts";
import type { ListEnd } from "../../../storage/store/collections/text-list.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import { finish } from "../../../storage/store/work.ts";
import { defineCommand } from "../define-command.ts";
import { asCountedPop } from "../shared/pop-replication.ts";
import { splitCountedPop } from "../shared/split-pop.ts";
import { popMany } from "./push-pop.ts";

export const LMOVE = defineCommand({
  name: "lmove",
  executes: "shard",
  arity: 5,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, flags: ["RW access delete", "RW insert"] },
  moves: true,
  group: "list",
  syntax: "source:key destination:key (LEFT|RIGHT) (LEFT|RIGHT)",
  summary:
    "Returns an element after popping it from one list and pushing it to another. Deletes the list if the last element was moved.",
  notifies: events("list", "lpop", "rpop", "lpush", "rpush"),
  replicates: VERBATIM,
  split: (args) => splitMove(args, endArgument(args[3] ?? ""), endArgument(args[4] ?? "")),
  run: moveBetweenEnds,
});

export const RPOPLPUSH = defineCommand({
  name: "rpoplpush",
  executes: "shard",
  arity: 3,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, flags: ["RW access delete", "RW insert"] },
  moves: true,
  group: "list",
  syntax: "source:key destination:key",
  summary:
    "Returns the last element of a list after removing and pushing it to another list. Deletes the list if the last element was popped.",
  notifies: events("list", "rpop", "lpush"),
  replicates: VERBATIM,
  split: (args) => splitMove(args, "right", "left"),
  run: (context) => move(context, "right", "left"),
});

export const LMPOP = defineCommand({
  name: "lmpop",
  executes: "shard",
  arity: -4,
  flags: ["write"],
  keys: { find: (args) => countedKeys(args, 1), flags: "RW access delete" },
  group: "list",
  syntax: "numkeys:integer key [key ...] (LEFT|RIGHT) [COUNT count]",
  summary:
    "Returns multiple elements from a list after removing them. Deletes the list if the last element was popped.",
  notifies: events("list", "lpop", "rpop"),
  replicates: asCountedPop(1),
  split: splitCountedPop(1),
  form: "list",
  keysInReply: "first",
  run: (context) => popOfSome(context, 1),
});

/** LMPOP whose number of keys stands at `at`. */
export function popOfSome(context: ShardContext, at: number): Reply {
  const told = popArguments(context.args, at, endArgument);
  return told instanceof ErrorReply ? told : popOfFirst(context, told.keys, told.count, told.end);
}

/** Takes up to `count` texts from the first of `keys` that has a list: its key, and they. null: none has. */
export function popOfFirst(
  context: ShardContext,
  keys: readonly string[],
  count: number,
  end: ListEnd,
): null | ErrorReply | readonly [key: string, texts: readonly string[]] {
  for (const key of keys) {
    const list = context.open(key, listKind);
    if (list instanceof ErrorReply) return list;
    if (list === undefined) continue;
    const texts = popMany(context, list.value, count, end);
    if (texts instanceof ErrorReply) return texts;
    list.save(poppedFrom(end));
    return [key, texts];
  }
  return null;
}

/** LMOVE: which ends stands behind the keys. */
export function moveBetweenEnds(context: ShardContext): Reply {
  const from = endArgument(context.arg(3));
  const to = endArgument(context.arg(4));
  return from === null || to === null ? SYNTAX_ERROR : move(context, from, to);
}

/** The first element of the source moves; null when there is none. */
export function move(context: ShardContext, from: ListEnd, to: ListEnd): Reply {
  const source = context.open(context.arg(1), listKind);
  if (source === undefined || source instanceof ErrorReply) return source ?? null;
  const isSame = context.arg(1) === context.arg(2);
  const target = isSame ? source : context.openOrCreate(context.arg(2), listKind);
  if (target instanceof ErrorReply) return target;
  const text = source.value.pop(from);
  if (text === undefined) return null;
  target.value.push(text, to, context.packedBytesMax);
  if (!isSame) target.save(pushedTo(to));
  source.save(poppedFrom(from));
  return text;
}

/** {@link move} between two shards. An end that is null was misspelt. */
export function* splitMove(
  [, source = "", target = ""]: readonly string[],
  from: ListEnd | null,
  to: ListEnd | null,
): SplitCommand {
  if (from === null || to === null) return SYNTAX_ERROR;
  const sourceType = yield { typeOf: source };
  if (sourceType === "none") return null;
  const targetType = yield { typeOf: target };
  if (sourceType !== "list" || (targetType !== "list" && targetType !== "none")) return FAULTS["wrong-type"];
  const text = yield [poppedFrom(from), source];
  if (typeof text === "string") yield [pushedTo(to), target, text];
  return text;
}

/** The event of a list that gave from `end`. */
function poppedFrom(end: ListEnd): string {
  return end === "left" ? "lpop" : "rpop";
}

/** The event of a list that got something at `end`. */
function pushedTo(end: ListEnd): string {
  return end === "left" ? "lpush" : "rpush";
}

/** Undoes {@link move}: `text` returns to the end that it came from. Nothing happens if it is not in the destination any more. */
export function moveBack(context: ShardContext, text: string, from: ListEnd, to: ListEnd): void {
  const target = context.open(context.arg(2), listKind);
  if (target === undefined || target instanceof ErrorReply) return;
  const { value } = target;
  const places = finish(value.search({ text, from: to, skipped: 0, countMax: 1, looksMax: value.size }));
  const isSame = context.arg(1) === context.arg(2);
  const source = isSame ? target : context.openOrCreate(context.arg(1), listKind);
  if (places.length === 0 || source instanceof ErrorReply) return;
  value.remove(places, context.packedBytesMax);
  source.value.push(text, from, context.packedBytesMax);
  if (!isSame) target.save("lrem");
  source.save(pushedTo(from));
}

export function endArgument(text: string): ListEnd | null {
  const end = text.toLowerCase();
  return end === "left" || end === "right" ? end : null;
}
