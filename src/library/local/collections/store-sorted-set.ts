import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import { scoreText } from "../../../storage/store/collections/score-text.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { checkedInteger } from "../arguments.ts";
import type { CodecOptions } from "../codecs.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey } from "../store-types.ts";
import { entry, Op, SORTED_SET_FORMAT } from "./member-log.ts";
import { Members, removal, sliceRange } from "./members.ts";

/** A member of a {@link StoreSortedSet}. */
export interface ScoredValue<Value> {
  readonly value: Value;
  readonly score: number;
}

/** Options of reads by rank. */
export interface RankOptions {
  /** Orders from the highest score to the lowest. */
  readonly reverse?: boolean;
}

/** A range of scores. Both ends are inclusive, and unbounded by default. */
export interface ScoreBounds extends RankOptions {
  readonly min?: number;
  readonly max?: number;
  /** Maximum number of results. Default: all. */
  readonly limit?: number;
}

const RANK_OPTIONS = Object.freeze({ reverse: true });
const BOUNDS_OPTIONS = Object.freeze({ min: true, max: true, limit: true, reverse: true });

/** Distinct values ordered by score and then by their encoding, at one key of an embedded store. Each call is atomic. */
export class StoreSortedSet<Value> {
  readonly #members: Members<SortedSet, Value>;

  /** @internal */
  constructor(core: StoreCore, key: StoreKey, options?: CodecOptions<Value>) {
    this.#members = new Members(core, key, SORTED_SET_FORMAT, options);
  }

  /** The number of members. */
  get size(): number {
    return this.#members.state().size;
  }

  /** Returns the score of a value, or null. */
  score(value: Value): number | null {
    const name = this.#members.encode(value);
    return this.#members.state().get(name) ?? null;
  }

  /** Returns the number of members before a value, or null if it is no member. */
  rank(value: Value, options: RankOptions = {}): number | null {
    checkOptions(options, RANK_OPTIONS);
    const name = this.#members.encode(value);
    const set = this.#members.state();
    const rank = set.rankOf(name);
    if (rank === undefined) return null;
    return options.reverse ? set.size - 1 - rank : rank;
  }

  /** Returns the members from rank `start` up to but not including `end`. Ranks may be negative, as in `Array.slice`. */
  slice(start = 0, end = Number.POSITIVE_INFINITY, options: RankOptions = {}): ScoredValue<Value>[] {
    checkOptions(options, RANK_OPTIONS);
    const { reverse } = options;
    const set = this.#members.state();
    const [from, to] = sliceRange(start, end, set.size);
    if (!reverse) return this.#decoded(ranked(set, from, to));
    return this.#decoded(ranked(set, set.size - to, set.size - from).reverse());
  }

  /** Returns the members with a score from `min` to `max`. */
  between(bounds: ScoreBounds = {}): ScoredValue<Value>[] {
    checkOptions(bounds, BOUNDS_OPTIONS);
    const {
      min = Number.NEGATIVE_INFINITY,
      max = Number.POSITIVE_INFINITY,
      limit = Number.MAX_SAFE_INTEGER,
      reverse,
    } = bounds;
    checkedInteger("limit", limit, 0, Number.MAX_SAFE_INTEGER);
    const set = this.#members.state();
    const from = set.countBelow(checkedScore(min), false);
    const to = set.countBelow(checkedScore(max), true);
    if (!reverse) return this.#decoded(ranked(set, from, Math.min(to, from + limit)));
    return this.#decoded(ranked(set, Math.max(from, to - limit), to).reverse());
  }

  /** Adds a value or changes its score. Returns whether it is new. */
  add(value: Value, score: number): boolean {
    const name = this.#members.encode(value);
    const change = entry(Op.SET, name, scoreText(checkedScore(score)));
    return this.#members.update((set) => ({ result: set.get(name) === undefined, change }));
  }

  /** Adds a value unless it is a member. Returns whether it did. */
  addIfAbsent(value: Value, score: number): boolean {
    const name = this.#members.encode(value);
    const change = entry(Op.SET, name, scoreText(checkedScore(score)));
    return this.#members.update((set) =>
      set.get(name) === undefined ? { result: true, change } : { result: false },
    );
  }

  /** Adds to the score of a value, which is 0 for a new one. Returns the sum. */
  increment(value: Value, by = 1): number {
    checkedScore(by);
    const name = this.#members.encode(value);
    return this.#members.update((set) => {
      const sum = checkedScore((set.get(name) ?? 0) + by);
      return { result: sum, change: entry(Op.SET, name, scoreText(sum)) };
    });
  }

  /** Removes a value. Returns whether it was a member. */
  delete(value: Value): boolean {
    const name = this.#members.encode(value);
    return this.#members.update((set) =>
      set.get(name) === undefined ? { result: false } : removal([name], set.size, true),
    );
  }

  /** Removes and returns the member with the lowest score, or null if the set is empty. */
  popMin(): ScoredValue<Value> | null {
    return this.#pop(() => 0);
  }

  /** Removes and returns the member with the highest score, or null if the set is empty. */
  popMax(): ScoredValue<Value> | null {
    return this.#pop((size) => size - 1);
  }

  #pop(rankOf: (size: number) => number): ScoredValue<Value> | null {
    const taken = this.#members.update((set) => {
      const members = set.size === 0 ? [] : ranked(set, rankOf(set.size), rankOf(set.size) + 1);
      return removal(
        members.map(({ value }) => value),
        set.size,
        members,
      );
    });
    return this.#decoded(taken)[0] ?? null;
  }

  #decoded(members: readonly ScoredValue<string>[]): ScoredValue<Value>[] {
    return members.map(({ value, score }) => ({ value: this.#members.decode(value), score }));
  }
}

limitArguments<StoreSortedSet<unknown>>(StoreSortedSet.prototype, {
  sync: {
    popMin: 0,
    popMax: 0,
    score: 1,
    between: 1,
    delete: 1,
    rank: 2,
    add: 2,
    addIfAbsent: 2,
    increment: 2,
    slice: 3,
  },
  async: {},
});

function ranked(set: SortedSet, from: number, end: number): ScoredValue<string>[] {
  const members: ScoredValue<string>[] = [];
  if (from < end) set.visit(from, end, (value, score) => members.push({ value, score }));
  return members;
}

function checkedScore(score: number): number {
  if (typeof score !== "number" || Number.isNaN(score))
    throw new RangeError(`a score must be a number, got ${score}`);
  return score;
}
