/** Several sets together: what they share, what one of them has, what only the first has. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  countedKeys,
  integerArgument,
  keyCountArgument,
  MEMBERS_AT_ONCE_MAX,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import { NamePlaces } from "../../../storage/store/collections/name-places.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import { setKind } from "../../../storage/store/values/set.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { algebraPrice, type SetOperation } from "../shared/algebra-price.ts";
import { inIntegerOrder } from "./integer-order.ts";

/** Sets to be combined; undefined stands for an absent key. */
type Sets = readonly (TextTable | undefined)[];
type Combination = (sets: Sets) => Work<readonly string[] | ErrorReply>;

const COMBINATIONS: Readonly<Record<SetOperation, Combination>> = {
  inter: intersection,
  union,
  diff: difference,
};

export const SINTER = combining("inter", "Returns the intersect of multiple sets.");
export const SUNION = combining("union", "Returns the union of multiple sets.");
export const SDIFF = combining("diff", "Returns the difference of multiple sets.");
export const SINTERSTORE = storing("inter", "Stores the intersect of multiple sets in a key.");
export const SUNIONSTORE = storing("union", "Stores the union of multiple sets in a key.");
export const SDIFFSTORE = storing("diff", "Stores the difference of multiple sets in a key.");

export const SINTERCARD = defineCommand({
  name: "sintercard",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: { find: (args) => countedKeys(args, 1), flags: "RO access" },
  group: "set",
  syntax: "numkeys:integer key [key ...] [LIMIT limit:integer]",
  summary: "Returns the number of members of the intersect of multiple sets.",
  price: (context) =>
    algebraPrice(
      context,
      "inter",
      countedKeys(context.args, 1).map((at) => context.arg(at)),
    ),
  ...inSteps(membersFrom(2), function* (context) {
    const { args } = context;
    const keys = keyCountArgument(args, 1);
    if (keys instanceof ErrorReply) return keys;
    if (keys > args.length - 2) return refusal("ERR Number of keys can't be greater than number of args");
    const limit = limitOption(args.slice(keys + 2));
    if (limit instanceof ErrorReply) return limit;
    const sets = setsOf(context, args.slice(2, keys + 2));
    const shared = sets instanceof ErrorReply ? sets : yield* intersection(sets, limit);
    return shared instanceof ErrorReply ? shared : shared.length;
  }),
});

function combining(operation: SetOperation, summary: string): CommandSpec {
  const combine = COMBINATIONS[operation];
  return defineCommand({
    name: `s${operation}`,
    executes: "shard",
    arity: -2,
    flags: ["readonly"],
    keys: { first: 1, last: -1, flags: "RO access" },
    group: "set",
    syntax: "key [key ...]",
    summary,
    form: "set",
    price: (context) => algebraPrice(context, operation, context.args.slice(1)),
    ...inSteps(membersFrom(1), function* (context) {
      const sets = setsOf(context, context.args.slice(1));
      return sets instanceof ErrorReply ? sets : inIntegerOrder(context, yield* combine(sets));
    }),
  });
}

function storing(operation: SetOperation, summary: string): CommandSpec {
  const combine = COMBINATIONS[operation];
  return defineCommand({
    name: `s${operation}store`,
    executes: "shard",
    arity: -3,
    flags: ["write", "denyoom"],
    keys: { first: 1, last: -1, flags: ["OW update", "RO access"] },
    copies: true,
    group: "set",
    syntax: "destination:key key [key ...]",
    summary,
    notifies: events("set", `s${operation}store`),
    replicates: VERBATIM,
    price: (context) => algebraPrice(context, operation, context.args.slice(2)),
    ...inSteps(membersFrom(2), function* (context) {
      const sets = setsOf(context, context.args.slice(2));
      if (sets instanceof ErrorReply) return sets;
      const members = yield* combine(sets);
      if (members instanceof ErrorReply) return members;
      const result = context.create(setKind);
      yield* result.fill(members);
      return context.store(context.arg(1), setKind, result) ?? result.size;
    }),
  });
}

function setsOf(context: ShardContext, keys: readonly string[]): Sets | ErrorReply {
  const sets: (TextTable | undefined)[] = [];
  for (const key of keys) {
    const set = context.find(key, setKind);
    if (set instanceof ErrorReply) return set;
    sets.push(set);
  }
  return sets;
}

/** How many members the sets at `at` and behind it have together. What is no key there has none, nearly always. */
function membersFrom(at: number): (context: ShardContext) => number {
  return (context) => {
    let members = 0;
    for (const key of context.args.slice(at)) {
      const set = context.find(key, setKind);
      if (set instanceof ErrorReply) return members;
      members += set?.size ?? 0;
    }
    return members;
  };
}

/** Up to `limit` members. */
function* intersection(sets: Sets, limit = Number.POSITIVE_INFINITY): Work<readonly string[] | ErrorReply> {
  const all = sets.filter((set) => set !== undefined);
  const [smallest, ...others] = all.sort((left, right) => left.size - right.size);
  if (smallest === undefined || all.length < sets.length) return [];
  return yield* chosen(smallest, limit, (member) => others.every((set) => set.has(member)));
}

function* union(sets: Sets): Work<readonly string[] | ErrorReply> {
  if (sets.reduce((sum, set) => sum + (set?.size ?? 0), 0) > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const members: string[] = [];
  const places = new NamePlaces();
  for (const set of sets) {
    const names = set === undefined ? [] : yield* set.collecting("names");
    for (const [at, name] of names.entries()) {
      if (places.placeOf(name, members.length) === members.length) members.push(name);
      if (at % PIECE_MEMBERS === 0) yield;
    }
  }
  return members;
}

function* difference([first, ...others]: Sets): Work<readonly string[] | ErrorReply> {
  if (first === undefined) return [];
  return yield* chosen(first, Number.POSITIVE_INFINITY, (member) => !others.some((set) => set?.has(member)));
}

function* chosen(
  set: TextTable,
  limit: number,
  belongs: (member: string) => boolean,
): Work<readonly string[] | ErrorReply> {
  if (set.size > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const found: string[] = [];
  for (const [at, member] of (yield* set.collecting("names")).entries()) {
    if (found.length >= limit) break;
    if (belongs(member)) found.push(member);
    if (at % PIECE_MEMBERS === 0) yield;
  }
  return found;
}

/** `[LIMIT limit]`; 0 means no limit. */
function limitOption(args: readonly string[]): number | ErrorReply {
  const [name, text] = args;
  if (name === undefined) return Number.POSITIVE_INFINITY;
  if (args.length !== 2 || name.toUpperCase() !== "LIMIT") return SYNTAX_ERROR;
  const limit = integerArgument(text ?? "");
  if (limit instanceof ErrorReply || limit < 0) return refusal("ERR LIMIT can't be negative");
  return limit === 0 ? Number.POSITIVE_INFINITY : limit;
}
