/**
 * SORT and SORT_RO. Patterns name further keys: `weight_*` is the string at weight_ and the element, `data_*->field` a
 * field of the hash there, `#` the element itself.
 */

import { parseDouble } from "../../../foundation/base/double-text.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { BY_VALUE } from "../../../storage/shard/effects/replication.ts";
import {
  MEMBERS_AT_ONCE_MAX,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import {
  copySteps,
  nameSteps,
  STEPS_PER_RETURNED,
  scanSteps,
} from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, refusal } from "../../../storage/shard/reply.ts";
import { collectionKindOf, isString } from "../../../storage/store/value-table.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { listKind } from "../../../storage/store/values/list.ts";
import { setKind } from "../../../storage/store/values/set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { orderOf, PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { unpackSteps } from "../list/prices.ts";
import { mayRead } from "../list/push-pop.ts";
import { SORT_ORDER } from "../shared/differences.ts";
import { type SortOptions, sortOptions } from "./sort-options.ts";

const STEPS_PER_PATTERN = 20;
/** A reference to a value that a pattern has found, and the header of a slice. */
const VALUE_BYTES = 24;
/** The price of an element includes parsing and comparing a text of up to this length. */
const SHORT_BYTES_MAX = 64;

const SYNTAX =
  "key [BY by-pattern:pattern] [LIMIT offset count] [GET get-pattern:pattern [GET get-pattern:pattern ...]] [ASC|DESC] [ALPHA]";

export const SORT = defineCommand({
  name: "sort",
  executes: "shard",
  arity: -2,
  flags: ["write", "denyoom"],
  keys: {
    first: 1,
    last: 1,
    find(args) {
      const options = sortOptions(args);
      return options instanceof ErrorReply || options.storeAt === null ? [1] : [1, options.storeAt];
    },
    flags: ["RO access", "OW update"],
  },
  copies: true,
  findPatterns,
  // Without STORE it changes nothing.
  asQuery: (args) => (storesIn(args) ? null : ["sort_ro", ...args.slice(1)]),
  group: "generic",
  categories: ["set", "sortedset", "list", "dangerous"],
  syntax: `${SYNTAX} [STORE destination:key]`,
  summary: "Sorts the elements in a list, a set, or a sorted set, optionally storing the result.",
  differences: SORT_ORDER,
  notifies: events("list", "sortstore"),
  replicates: BY_VALUE,
  ...inSteps(elementCount, function* (context) {
    const options = sortOptions(context.args);
    if (options instanceof ErrorReply) return options;
    const sorted = yield* sort(context, options);
    if (sorted instanceof ErrorReply || options.storeAt === null) return sorted;
    const refused = context.spend(
      sorted.length * STEPS_PER_RETURNED,
      sorted.reduce((bytes, text) => bytes + (text?.length ?? 0), 0),
    );
    if (refused !== null) return refused;
    const list = context.create(listKind);
    for (let at = 0; at < sorted.length; at += PIECE_MEMBERS) {
      list.pushAll(
        sorted.slice(at, at + PIECE_MEMBERS).map((text) => text ?? ""),
        "right",
      );
      yield;
    }
    return context.store(context.arg(options.storeAt), listKind, list) ?? list.size;
  }),
});

export const SORT_RO = defineCommand({
  name: "sort_ro",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  findPatterns,
  group: "generic",
  categories: ["set", "sortedset", "list", "dangerous"],
  syntax: SYNTAX,
  summary: "Returns the sorted elements of a list, a set, or a sorted set.",
  differences: SORT_ORDER,
  ...inSteps(elementCount, function* (context) {
    const options = sortOptions(context.args);
    if (options instanceof ErrorReply) return options;
    return options.storeAt === null ? yield* sort(context, options) : SYNTAX_ERROR;
  }),
});

function storesIn(args: readonly string[]): boolean {
  const options = sortOptions(args);
  return options instanceof ErrorReply || options.storeAt !== null;
}

function findPatterns(args: readonly string[]): readonly number[] {
  const options = sortOptions(args);
  return options instanceof ErrorReply ? [] : options.patternsAt.filter((at) => args[at]?.includes("*"));
}

/** What SORT has to go through. */
function elementCount(context: ShardContext): number {
  const value = context.valueOf(context.arg(1));
  return value === undefined || isString(value) ? 0 : collectionKindOf(value).sizeOf(value);
}

function* sort(context: ShardContext, options: SortOptions): Work<readonly (string | null)[] | ErrorReply> {
  const elements = yield* elementsOf(context);
  if (elements instanceof ErrorReply) return elements;
  const sorted = yield* sortedElements(context, elements, options);
  if (sorted instanceof ErrorReply) return sorted;
  const { offset, count, gets } = options;
  const wanted = sorted.slice(offset, count < 0 ? undefined : offset + count);
  if (gets.length === 0) return wanted;
  const refused = context.spend(lookupSteps(wanted, gets), wanted.length * gets.length * VALUE_BYTES);
  if (refused !== null) return refused;
  const values: (string | null)[] = [];
  for (const element of wanted) {
    for (const pattern of gets) {
      const value = valueAt(context, pattern, element);
      if (value instanceof ErrorReply) return value;
      if (values.push(value) % PIECE_MEMBERS === 0) yield;
    }
  }
  return values;
}

/** The price of building and looking up the key of each pattern for each element. */
function lookupSteps(elements: readonly string[], patterns: readonly string[]): number {
  const each = patterns.length * STEPS_PER_PATTERN + nameSteps(patterns);
  return elements.length * each + patterns.length * nameSteps(elements);
}

/** What can be sorted, in the order that it has. */
function* elementsOf(context: ShardContext): Work<readonly string[] | ErrorReply> {
  const key = context.arg(1);
  if (elementCount(context) > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const list = context.find(key, listKind);
  if (list === undefined) return [];
  if (!(list instanceof ErrorReply)) {
    if (!mayRead(list, 0, list.size - 1)) return FAULTS["value-too-large"];
    return context.spend(unpackSteps(list, 0, list.size - 1)) ?? list.range(0, list.size - 1);
  }
  const sorted = context.find(key, sortedSetKind);
  if (sorted !== undefined && !(sorted instanceof ErrorReply))
    return (yield* sorted.range(0, sorted.size)).names;
  const set = context.find(key, setKind);
  return set === undefined || set instanceof ErrorReply ? (set ?? []) : yield* set.collecting("names");
}

function* sortedElements(
  context: ShardContext,
  elements: readonly string[],
  options: SortOptions,
): Work<readonly string[] | ErrorReply> {
  const { by, descends, storeAt } = options;
  // A pattern that names no other keys means "leave them as they are". Members of a set have no order to be stored in, nor one that a
  // script could rely on.
  const keepsOrder = by !== null && !by.includes("*");
  const isSet = keepsOrder && !(context.find(context.arg(1), setKind) instanceof ErrorReply);
  const sortsTexts = isSet && (storeAt !== null || context.isScripted);
  if (keepsOrder && !sortsTexts) return descends && !isSet ? [...elements].reverse() : elements;
  const asTexts = options.asTexts || sortsTexts;
  const refused = context.spend(by === null || sortsTexts ? 0 : lookupSteps(elements, [by]));
  if (refused !== null) return refused;
  const comparisons = 32 - Math.clz32(elements.length);
  // What they are compared by: texts, of which some may be missing, or numbers.
  const texts: (string | null)[] = [];
  const scores: number[] = [];
  for (const [at, element] of elements.entries()) {
    const text = by === null || sortsTexts ? element : valueAt(context, by, element);
    if (text instanceof ErrorReply) return text;
    const bytes = (text?.length ?? 0) + (asTexts ? 0 : element.length);
    const tooLong =
      bytes <= SHORT_BYTES_MAX
        ? null
        : context.spend((asTexts ? 0 : scanSteps(bytes)) + copySteps((bytes * comparisons) / 4));
    if (tooLong !== null) return tooLong;
    const score = asTexts || text === null ? 0 : parseDouble(text);
    if (score === null) return refusal("ERR One or more scores can't be converted into double");
    if (asTexts) texts.push(text);
    else scores.push(score);
    if (at % PIECE_MEMBERS === 0) yield;
  }
  const byText = (left: number, right: number): number =>
    compareTexts(texts[left] as string | null, texts[right] as string | null);
  const byScore = (left: number, right: number): number =>
    (scores[left] as number) - (scores[right] as number) ||
    compareTexts(elements[left] as string, elements[right] as string);
  const compare = asTexts ? byText : byScore;
  const order = yield* orderOf(elements.length, (left, right) =>
    descends ? compare(right, left) : compare(left, right),
  );
  const sorted: string[] = [];
  for (const [done, at] of order.entries()) {
    sorted.push(elements[at] as string);
    if (done % (4 * PIECE_MEMBERS) === 0) yield;
  }
  return sorted;
}

/** Byte by byte; what is missing comes first. */
function compareTexts(left: string | null, right: string | null): number {
  if (left === right) return 0;
  if (left === null || right === null) return left === null ? -1 : 1;
  return left < right ? -1 : 1;
}

/** The value that `pattern` names for `element`; null when there is none. */
function valueAt(context: ShardContext, pattern: string, element: string): string | null | ErrorReply {
  if (pattern === "#") return element;
  const star = pattern.indexOf("*");
  if (star < 0) return null;
  const arrow = pattern.indexOf("->", star + 1);
  const isField = arrow >= 0 && arrow + 2 < pattern.length;
  const key = pattern.slice(0, star) + element + pattern.slice(star + 1, isField ? arrow : undefined);
  if (!isField) {
    const value = context.findWholeString(key);
    return value === FAULTS["wrong-type"] ? null : (value ?? null);
  }
  const hash = context.find(key, hashKind);
  return hash instanceof ErrorReply ? null : (hash?.get(pattern.slice(arrow + 2)) ?? null);
}
