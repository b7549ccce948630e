/** Several sorted sets together. Plain sets may be among them: each of their members has the score 1. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { BY_VALUE, VERBATIM } from "../../../storage/shard/effects/replication.ts";
import {
  countedKeys,
  integerArgument,
  MEMBERS_AT_ONCE_MAX,
  positiveArgument,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import { NamePlaces } from "../../../storage/store/collections/name-places.ts";
import type { ScoredMembers } from "../../../storage/store/collections/sorted-set.ts";
import { setKind } from "../../../storage/store/values/set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand } from "../define-command.ts";
import { algebraPrice, type SetOperation as Operation } from "../shared/algebra-price.ts";
import { scoreArgument } from "./score-arguments.ts";
import { inOrder, toldMany } from "./scored-members.ts";

const OPTIONS = "[WEIGHTS weight:integer [weight:integer ...]] [AGGREGATE (SUM|MIN|MAX|COUNT)]";

/** What unions and intersections declare about AGGREGATE COUNT. */
const COUNTING = {
  optionsSince: (args: readonly string[]) =>
    args.some((arg, at) => /^aggregate$/i.test(arg) && /^count$/i.test(args[at + 1] ?? ""))
      ? STORED_SINCE.aggregateCount
      : undefined,
};

export const ZUNION = combining("union", "Returns the union of multiple sorted sets.");
export const ZINTER = combining("inter", "Returns the intersect of multiple sorted sets.");
export const ZDIFF = combining("diff", "Returns the difference between multiple sorted sets.");
export const ZUNIONSTORE = storing("union", "Stores the union of multiple sorted sets in a key.");
export const ZINTERSTORE = storing("inter", "Stores the intersect of multiple sorted sets in a key.");
export const ZDIFFSTORE = storing("diff", "Stores the difference of multiple sorted sets in a key.");

export const ZINTERCARD = defineCommand({
  name: "zintercard",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: { find: (args) => countedKeys(args, 1), flags: "RO access" },
  group: "sorted-set",
  syntax: "numkeys:integer key [key ...] [LIMIT limit:integer]",
  summary: "Returns the number of members of the intersect of multiple sorted sets.",
  price: priceAt(1, "inter"),
  ...inSteps(membersAt(1), function* (context) {
    const inputs = inputsOf(context, 1);
    if (inputs instanceof ErrorReply) return inputs;
    const [word, text, ...others] = inputs.options;
    let limit: number | ErrorReply = 0;
    if (word !== undefined) {
      if (word.toUpperCase() !== "LIMIT" || text === undefined || others.length > 0) return SYNTAX_ERROR;
      limit = positiveArgument(text);
      if (limit instanceof ErrorReply) return refusal("ERR LIMIT can't be negative");
    }
    const shared = yield* combine(
      "inter",
      inputs.sets,
      PLAIN,
      limit === 0 ? Number.POSITIVE_INFINITY : limit,
    );
    return shared instanceof ErrorReply ? shared : shared.names.length;
  }),
});

function combining(operation: Operation, summary: string): CommandSpec {
  return defineCommand({
    name: `z${operation}`,
    executes: "shard",
    arity: -3,
    flags: ["readonly"],
    keys: { find: (args) => countedKeys(args, 1), flags: "RO access" },
    group: "sorted-set",
    syntax: `numkeys:integer key [key ...] ${operation === "diff" ? "" : `${OPTIONS} `}[WITHSCORES]`,
    summary,
    ...(operation === "diff" ? {} : COUNTING),
    form: (args) => (withScores(args.slice(2 + countedKeys(args, 1).length)) ? "scores" : "plain"),
    price: priceAt(1, operation),
    ...inSteps(membersAt(1), function* (context) {
      const inputs = inputsOf(context, 1);
      if (inputs instanceof ErrorReply) return inputs;
      const tellsScores = withScores(inputs.options);
      const options = inputs.options.filter((word) => word.toUpperCase() !== "WITHSCORES");
      const how =
        operation === "diff" ? noOptions(options) : mergeOptions(context, options, inputs.sets.length);
      if (how instanceof ErrorReply) return how;
      const found = yield* combine(operation, inputs.sets, how);
      return found instanceof ErrorReply ? found : yield* toldMany(yield* inOrder(found), tellsScores);
    }),
  });
}

function storing(operation: Operation, summary: string): CommandSpec {
  return defineCommand({
    name: `z${operation}store`,
    executes: "shard",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: {
      first: 1,
      last: 1,
      find: (args) => [1, ...countedKeys(args, 2)],
      flags: ["OW update", "RO access"],
    },
    copies: true,
    group: "sorted-set",
    syntax: `destination:key numkeys:integer key [key ...]${operation === "diff" ? "" : ` ${OPTIONS}`}`,
    summary,
    ...(operation === "diff" ? {} : COUNTING),
    notifies: events("zset", `z${operation}store`),
    // Redis may round sums of scores differently.
    replicates: operation === "diff" ? VERBATIM : BY_VALUE,
    price: priceAt(2, operation),
    ...inSteps(membersAt(2), function* (context) {
      const inputs = inputsOf(context, 2);
      if (inputs instanceof ErrorReply) return inputs;
      const { sets, options } = inputs;
      const how = operation === "diff" ? noOptions(options) : mergeOptions(context, options, sets.length);
      if (how instanceof ErrorReply) return how;
      const found = yield* combine(operation, sets, how);
      if (found instanceof ErrorReply) return found;
      const result = context.create(sortedSetKind);
      yield* result.fill(yield* inOrder(found));
      return context.store(context.arg(1), sortedSetKind, result) ?? result.size;
    }),
  });
}

/** What a key holds, as far as it matters here. */
interface Input {
  readonly size: number;
  readonly members: () => Work<ScoredMembers>;
  readonly scoreOf: (name: string) => number | undefined;
}

const NOTHING: Input = { size: 0, members: () => withScore([], 1), scoreOf: () => undefined };

/** How many members the sets behind the number of keys at `at` have together. */
function membersAt(at: number): (context: ShardContext) => number {
  return (context) => {
    const inputs = inputsOf(context, at);
    return inputs instanceof ErrorReply ? 0 : inputs.sets.reduce((sum, { size }) => sum + size, 0);
  };
}

/** The price of combining the sets behind the number of keys at `at`. */
function priceAt(at: number, operation: Operation): (context: ShardContext) => number {
  return (context) =>
    algebraPrice(
      context,
      operation,
      countedKeys(context.args, at).map((key) => context.arg(key)),
    );
}

/** `numkeys key [key ...]` at `at`, and what follows. */
function inputsOf(
  context: ShardContext,
  at: number,
): { readonly sets: readonly Input[]; readonly options: readonly string[] } | ErrorReply {
  const { args } = context;
  const count = integerArgument(context.arg(at));
  if (count instanceof ErrorReply) return count;
  if (count < 1)
    return refusal(`ERR at least 1 input key is needed for '${context.arg(0).toLowerCase()}' command`);
  if (count > args.length - at - 1) return SYNTAX_ERROR;
  const sets: Input[] = [];
  for (const key of args.slice(at + 1, at + 1 + count)) {
    const input = inputOf(context, key);
    if (input instanceof ErrorReply) return input;
    sets.push(input);
  }
  return { sets, options: args.slice(at + 1 + count) };
}

function inputOf(context: ShardContext, key: string): Input | ErrorReply {
  const sorted = context.find(key, sortedSetKind);
  if (sorted === undefined) return NOTHING;
  if (!(sorted instanceof ErrorReply)) {
    return {
      size: sorted.size,
      members: () => sorted.range(0, sorted.size),
      scoreOf: (name) => sorted.get(name),
    };
  }
  const set = context.find(key, setKind);
  if (set === undefined || set instanceof ErrorReply) return set ?? NOTHING;
  return {
    size: set.size,
    members: () => withScore(set.collecting("names"), 1),
    scoreOf: (name) => (set.has(name) ? 1 : undefined),
  };
}

/** What becomes of the scores of a member of several sets. */
interface Merging {
  /** Of each set; 1 if left out. */
  readonly weights: readonly number[];
  readonly aggregate: (left: number, right: number) => number;
  /** Every score counts as 1. */
  readonly counts: boolean;
}

const sum = (left: number, right: number): number => left + right;
const PLAIN: Merging = { weights: [], aggregate: sum, counts: false };

function withScores(options: readonly string[]): boolean {
  return options.some((word) => word.toUpperCase() === "WITHSCORES");
}

function noOptions(options: readonly string[]): Merging | ErrorReply {
  return options.length === 0 ? PLAIN : SYNTAX_ERROR;
}

function mergeOptions(context: ShardContext, options: readonly string[], sets: number): Merging | ErrorReply {
  let { weights, aggregate, counts } = PLAIN;
  for (let at = 0; at < options.length;) {
    const word = options[at]?.toUpperCase();
    if (word === "WEIGHTS" && at + sets < options.length) {
      const given: number[] = [];
      for (const text of options.slice(at + 1, at + 1 + sets)) {
        const weight = scoreArgument(text, refusal("ERR weight value is not a float"));
        if (weight instanceof ErrorReply) return weight;
        given.push(weight);
      }
      weights = given;
      at += 1 + sets;
    } else if (word === "AGGREGATE" && at + 1 < options.length) {
      const name = options[at + 1]?.toUpperCase() ?? "";
      counts = name === "COUNT" && context.allows(STORED_SINCE.aggregateCount);
      const found = counts ? sum : aggregates.get(name);
      if (found === undefined) return SYNTAX_ERROR;
      aggregate = found;
      at += 2;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { weights, aggregate, counts };
}

const aggregates: ReadonlyMap<string, Merging["aggregate"]> = new Map([
  ["SUM", sum],
  ["MIN", Math.min],
  ["MAX", Math.max],
]);

function* withScore(names: Work<string[]> | string[], score: number): Work<ScoredMembers> {
  const found = Array.isArray(names) ? names : yield* names;
  return { names: found, scores: new Array<number>(found.length).fill(score) };
}

function withUnitScores({ size, members, scoreOf }: Input): Input {
  return {
    size,
    *members() {
      return yield* withScore((yield* members()).names, 1);
    },
    scoreOf: (name) => (scoreOf(name) === undefined ? undefined : 1),
  };
}

/** The members of the result, up to `limit`, in no order; or why there are too many to look at. */
function* combine(
  operation: Operation,
  sets: readonly Input[],
  { weights, aggregate, counts }: Merging,
  limit = Number.POSITIVE_INFINITY,
): Work<ScoredMembers | ErrorReply> {
  const sizes = sets.map(({ size }) => size);
  const [firstSize = 0] = sizes;
  const looked = {
    union: sizes.reduce((sum, size) => sum + size, 0),
    inter: sizes.reduce((least, size) => Math.min(least, size), firstSize),
    diff: firstSize,
  };
  if (looked[operation] > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  if (operation === "diff") {
    const [first = NOTHING, ...others] = sets;
    return yield* chosen(first, limit, (name, score) =>
      others.every((other) => other.scoreOf(name) === undefined) ? score : undefined,
    );
  }
  // Smaller sets first, as Redis has it: sums of doubles depend on their order.
  const weighted = sets
    .map((input, at) => ({ input: counts ? withUnitScores(input) : input, weight: weights[at] ?? 1 }))
    .sort((left, right) => left.input.size - right.input.size);
  if (operation === "union") return yield* united(weighted, aggregate);
  const [smallest, ...others] = weighted;
  return yield* chosen(smallest?.input ?? NOTHING, limit, (name, score) => {
    let value = orZero(score * (smallest?.weight ?? 1));
    for (const { input, weight } of others) {
      const other = input.scoreOf(name);
      if (other === undefined) return undefined;
      value = orZero(aggregate(value, orZero(other * weight)));
    }
    return value;
  });
}

/** Infinity times 0, and the sum of both infinities, are no number: Redis takes 0. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

/** Those of `input` that `score` gives one. */
function* chosen(
  input: Input,
  limit: number,
  score: (name: string, score: number) => number | undefined,
): Work<ScoredMembers> {
  const found: ScoredMembers = { names: [], scores: [] };
  const { names, scores } = yield* input.members();
  for (let at = 0; at < names.length && found.names.length < limit; at++) {
    const name = names[at] as string;
    const value = score(name, scores[at] as number);
    if (value !== undefined) {
      found.names.push(name);
      found.scores.push(value);
    }
    if (at % PIECE_MEMBERS === 0) yield;
  }
  return found;
}

function* united(
  weighted: readonly { readonly input: Input; readonly weight: number }[],
  aggregate: Merging["aggregate"],
): Work<ScoredMembers> {
  const found: ScoredMembers = { names: [], scores: [] };
  const places = new NamePlaces();
  for (const { input, weight } of weighted) {
    const { names, scores } = yield* input.members();
    for (let at = 0; at < names.length; at++) {
      const name = names[at] as string;
      const value = orZero((scores[at] as number) * weight);
      const place = places.placeOf(name, found.names.length);
      if (place === found.names.length) found.names.push(name);
      const old = found.scores[place];
      found.scores[place] = old === undefined ? value : orZero(aggregate(old, value));
      if (at % PIECE_MEMBERS === 0) yield;
    }
  }
  return found;
}
