/** Scores, and ranges of scores and of names, as Redis reads them. */

import { parseDouble } from "../../../foundation/base/double-text.ts";
import { parseInt64 } from "../../../foundation/base/integer-text.ts";
import {
  type GivenRange,
  integerArgument,
  rangeArguments,
  within,
} from "../../../storage/shard/execution/arguments.ts";
import { ErrorReply, FAULTS, refusal } from "../../../storage/shard/reply.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";

const NOT_A_RANGE = refusal("ERR min or max is not a float");
const NOT_A_NAME_RANGE = refusal("ERR min or max not valid string range item");

/** A double that is neither NaN nor beyond the range of doubles; `otherwise` if `text` is none. */
export function scoreArgument(
  text: string,
  otherwise: ErrorReply = FAULTS["not-a-float"],
): number | ErrorReply {
  const whole = parseInt64(text);
  if (typeof whole === "number") return whole;
  const score = /^\s|^$/.test(text) ? null : parseDouble(text);
  if (score === null) return otherwise;
  const isTooLarge = !Number.isFinite(score) && /[0-9]/.test(text);
  const isTooSmall = score === 0 && /^[^eE]*[1-9]/.test(text);
  return isTooLarge || isTooSmall ? otherwise : score;
}

/** By what members are chosen: their ranks, their scores, or their names. */
export type RangeKind = "rank" | "score" | "name";

/** Ranks from the first up to and without `end`. */
export interface RankRange {
  readonly from: number;
  readonly end: number;
}

/** Finds the ranks that it means in a set. */
export type RangeFinder = (set: SortedSet) => RankRange;

/** What `min` and `max` mean, or why they mean nothing. `isReverse`: ranks count from the last member. */
export function rangeFinder(
  kind: RangeKind,
  min: string,
  max: string,
  isReverse = false,
): RangeFinder | ErrorReply {
  if (kind === "rank") {
    const given = rangeArguments(min, max);
    return given instanceof ErrorReply ? given : (set) => ranksOf(given, set.size, isReverse);
  }
  const first = kind === "score" ? scoreEdge(min) : nameEdge(min);
  const last = kind === "score" ? scoreEdge(max) : nameEdge(max);
  if (first === null || last === null) return kind === "score" ? NOT_A_RANGE : NOT_A_NAME_RANGE;
  return (set) => ({ from: first(set, false), end: last(set, true) });
}

function ranksOf(given: GivenRange, size: number, isReverse: boolean): RankRange {
  const [first, last] = within(given, size);
  return isReverse ? { from: size - 1 - last, end: size - first } : { from: first, end: last + 1 };
}

/** How many members lie before an edge of a range. `isEnd`: it is the upper one. */
type Edge = (set: SortedSet, isEnd: boolean) => number;

/** `5`, or `(5` without those that have just this score. */
function scoreEdge(text: string): Edge | null {
  const isOpen = text.startsWith("(");
  const score = parseDouble(isOpen ? text.slice(1) : text);
  return score === null ? null : (set, isEnd) => set.countBelow(score, isOpen !== isEnd);
}

/** `[name`, `(name` without that one, `-` before all, `+` behind all. */
function nameEdge(text: string): Edge | null {
  if (text === "-") return () => 0;
  if (text === "+") return (set) => set.size;
  const isOpen = text.startsWith("(");
  if (!isOpen && !text.startsWith("[")) return null;
  return (set, isEnd) => set.countBeforeName(text.slice(1), isOpen !== isEnd);
}

/** `LIMIT offset count`: negative counts mean all. */
export interface Limit {
  readonly offset: number;
  readonly count: number;
}

export function limitArguments(offset: string, count: string): Limit | ErrorReply {
  const from = integerArgument(offset);
  if (from instanceof ErrorReply) return from;
  const most = integerArgument(count);
  return most instanceof ErrorReply ? most : { offset: from, count: most };
}

/** The part of `range` that `limit` leaves, counted from its last member if `isReverse`. */
export function limited({ from, end }: RankRange, limit: Limit | null, isReverse: boolean): RankRange {
  if (limit === null) return { from, end };
  if (limit.offset < 0) return { from, end: from };
  const count = limit.count < 0 ? Number.MAX_SAFE_INTEGER : limit.count;
  if (isReverse) {
    const last = end - limit.offset;
    return { from: Math.max(from, last - count), end: last };
  }
  const first = from + limit.offset;
  return { from: first, end: Math.min(end, first + count) };
}
