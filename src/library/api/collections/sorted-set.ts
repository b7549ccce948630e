/** Values in the order of their scores at one key, each of them once. */

import { numberArgument } from "../../../foundation/base/arguments.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { type CallOptions, readOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf, pairsOf, type TakeOptions } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";

/** A member of a sorted set, with its score. */
export interface Scored<Value> {
  readonly value: Value;
  readonly score: number;
}

/** Options of reads from a sorted set. */
export interface RangeOptions extends CallOptions {
  /** Orders from the highest score to the lowest. */
  readonly reverse?: boolean | undefined;
}

/** A range of scores. Both ends are inclusive. */
export interface ScoreRange extends RangeOptions {
  /** The lowest score; `max` is the highest. Default: unbounded. */
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  /** Maximum number of results. Default: all. */
  readonly limit?: number | undefined;
}

const RANGE_OPTIONS = Object.freeze({ reverse: true });

/** A set of typed values ordered by score, returned by {@link CremaCache.sortedSet}. */
export class SortedSet<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  /** The key of the sorted set. */
  get key(): string {
    return this.#at.key;
  }

  /** Adds a value or updates its score. Returns whether the value is new. */
  add(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zadd", [scoreText(score), this.#at.encode(value)], options);
  }

  /** Adds `value` unless it is there already, whatever its score. Returns whether it is new. */
  addIfAbsent(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zadd", ["NX", scoreText(score), this.#at.encode(value)], options);
  }

  /** Adds to a score; a missing value starts at 0. Returns the new score. */
  increment(value: Value, by = 1, options?: CallOptions): Promise<number> {
    return this.#at.askNumber("zincrby", [scoreText(by), this.#at.encode(value)], options);
  }

  /** Returns the score of a value, or null if it is not a member. */
  async score(value: Value, options?: CallOptions): Promise<number | null> {
    return numberOrNull(await this.#at.ask("zscore", [this.#at.encode(value)], options));
  }

  /** Reads the scores of `values` atomically, in order, with null for missing ones. */
  async scores(values: readonly Value[], options?: CallOptions): Promise<(number | null)[]> {
    if (values.length === 0) return [];
    const members = values.map((value) => this.#at.encode(value));
    return listOf(await this.#at.ask("zmscore", members, options)).map(numberOrNull);
  }

  /**
   * Atomically adds missing values and raises the scores of existing ones. No score is lowered. Returns the number of
   * new values.
   */
  async raise(entries: readonly (readonly [Value, number])[], options?: CallOptions): Promise<number> {
    if (entries.length === 0) return 0;
    const pairs = entries.flatMap(([value, score]) => [scoreText(score), this.#at.encode(value)]);
    return this.#at.askNumber("zadd", ["GT", ...pairs], options);
  }

  /** Returns the zero-based position of a value, or null if it is not a member. */
  async rank(value: Value, options: RangeOptions = {}): Promise<number | null> {
    const { reverse = false, ...rest } = readOptions(options, RANGE_OPTIONS);
    const name = reverse ? "zrevrank" : "zrank";
    return numberOrNull(await this.#at.ask(name, [this.#at.encode(value)], rest));
  }

  /** Returns the members from rank `start` up to but not including `end`. Ranks may be negative, as in `Array.slice`. */
  async slice(
    start = 0,
    end = Number.POSITIVE_INFINITY,
    options: RangeOptions = {},
  ): Promise<Scored<Value>[]> {
    if (numberArgument("end", end) === 0) return [];
    const { reverse = false, ...rest } = readOptions(options, RANGE_OPTIONS);
    const last = end === Number.POSITIVE_INFINITY ? -1 : end - 1;
    const args = [String(start), String(last), ...(reverse ? ["REV"] : []), "WITHSCORES"];
    return this.#scored(await this.#at.ask("zrange", args, rest));
  }

  /** Returns the members with a score from `min` to `max`. */
  async between(range: ScoreRange = {}): Promise<Scored<Value>[]> {
    const { min, max, limit, reverse = false, ...rest } = readOptions(range, RANGE_OPTIONS);
    const ends = [scoreText(min ?? Number.NEGATIVE_INFINITY), scoreText(max ?? Number.POSITIVE_INFINITY)];
    const order = reverse ? ["REV"] : [];
    const count = limit === undefined ? [] : ["LIMIT", "0", String(limit)];
    const args = [...(reverse ? ends.reverse() : ends), "BYSCORE", ...order, ...count, "WITHSCORES"];
    return this.#scored(await this.#at.ask("zrange", args, rest));
  }

  /** Removes and returns the member with the lowest score, or null if the set is empty. */
  async popMin(options?: TakeOptions): Promise<Scored<Value> | null> {
    return this.#firstOf(await this.#at.take("bzpopmin", options));
  }

  /** Removes and returns the member with the highest score, or null if the set is empty. */
  async popMax(options?: TakeOptions): Promise<Scored<Value> | null> {
    return this.#firstOf(await this.#at.take("bzpopmax", options));
  }

  /** Removes a value. Returns whether it was a member. */
  delete(value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zrem", [this.#at.encode(value)], options);
  }

  /** Returns the number of members. */
  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("zcard", [], options);
  }

  #scored(reply: Reply): Scored<Value>[] {
    return pairsOf(reply).map(([value, score]) => ({ value: this.#at.decode(value), score: Number(score) }));
  }

  #firstOf(taken: Reply): Scored<Value> | null {
    return taken === null ? null : (this.#scored(taken)[0] ?? null);
  }
}

limitArguments<SortedSet<unknown>>(SortedSet.prototype, {
  sync: {},
  async: {
    between: 1,
    popMin: 1,
    popMax: 1,
    size: 1,
    score: 2,
    scores: 2,
    raise: 2,
    rank: 2,
    delete: 2,
    add: 3,
    addIfAbsent: 3,
    increment: 3,
    slice: 3,
  },
});

function scoreText(score: number): string {
  if (typeof score !== "number" || Number.isNaN(score))
    throw new TypeError(`a score must be a number, got ${score}`);
  return Number.isFinite(score) ? String(score) : score > 0 ? "+inf" : "-inf";
}

function numberOrNull(reply: Reply): number | null {
  return reply === null ? null : Number(reply);
}
