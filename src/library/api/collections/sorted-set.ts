/** Values in the order of their scores at one key, each of them once. */

import { numberArgument } from "../../../foundation/base/arguments.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { type CallOptions, readOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import {
  Collection,
  type CollectionOptions,
  firstNumber,
  isFirstOne,
  listOf,
  pairsOf,
  type TakeOptions,
} from "./collection.ts";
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

/** The writes of a {@link SortedSet} as operations of a transaction. Each has the result of the method of the same name. */
export class SortedSetOperations<Value> {
  readonly #at: Collection<Value>;

  /** @internal */
  constructor(at: Collection<Value>) {
    this.#at = at;
  }

  /** As {@link SortedSet.add}. */
  add(value: Value, score: number): CollectionOperation<boolean> {
    return this.#at.operation(isFirstOne, ["zadd", [scoreText(score), this.#at.encode(value)]]);
  }

  /** As {@link SortedSet.addIfAbsent}. */
  addIfAbsent(value: Value, score: number): CollectionOperation<boolean> {
    return this.#at.operation(isFirstOne, ["zadd", ["NX", scoreText(score), this.#at.encode(value)]]);
  }

  /** As {@link SortedSet.increment}. */
  increment(value: Value, by = 1): CollectionOperation<number> {
    return this.#at.operation(firstNumber, ["zincrby", [scoreText(by), this.#at.encode(value)]]);
  }

  /** As {@link SortedSet.raise}. */
  raise(entries: readonly (readonly [Value, number])[]): CollectionOperation<number> {
    if (entries.length === 0) return this.#at.operation(firstNumber);
    const pairs = entries.flatMap(([value, score]) => [scoreText(score), this.#at.encode(value)]);
    return this.#at.operation(firstNumber, ["zadd", ["GT", ...pairs]]);
  }

  /** As {@link SortedSet.popMin}, without waiting. */
  popMin(): CollectionOperation<Scored<Value> | null> {
    return this.#at.operation(([reply = null]) => firstOf(this.#at, reply), ["zpopmin", []]);
  }

  /** As {@link SortedSet.popMax}, without waiting. */
  popMax(): CollectionOperation<Scored<Value> | null> {
    return this.#at.operation(([reply = null]) => firstOf(this.#at, reply), ["zpopmax", []]);
  }

  /** As {@link SortedSet.delete}. */
  delete(value: Value): CollectionOperation<boolean> {
    return this.#at.operation(isFirstOne, ["zrem", [this.#at.encode(value)]]);
  }
}

limitArguments<SortedSetOperations<unknown>>(SortedSetOperations.prototype, {
  sync: { add: 2, addIfAbsent: 2, increment: 2, raise: 1, popMin: 0, popMax: 0, delete: 1 },
  async: {},
});

/** A set of typed values ordered by score, returned by {@link CremaCache.sortedSet}. */
export class SortedSet<Value> {
  readonly #at: Collection<Value>;
  readonly #operations: SortedSetOperations<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
    this.#operations = new SortedSetOperations(this.#at);
  }

  /** Creates operations for {@link CremaCache.transaction}. */
  get operations(): SortedSetOperations<Value> {
    return this.#operations;
  }

  /** The key of the sorted set. */
  get key(): string {
    return this.#at.key;
  }

  /** Adds a value or updates its score. Returns whether the value is new. */
  add(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.run(this.#operations.add(value, score), options);
  }

  /** Adds `value` unless it is there already, whatever its score. Returns whether it is new. */
  addIfAbsent(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.run(this.#operations.addIfAbsent(value, score), options);
  }

  /** Adds to a score; a missing value starts at 0. Returns the new score. */
  increment(value: Value, by = 1, options?: CallOptions): Promise<number> {
    return this.#at.run(this.#operations.increment(value, by), options);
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
    return this.#at.run(this.#operations.raise(entries), options);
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
    return scored(this.#at, await this.#at.ask("zrange", args, rest));
  }

  /** Returns the members with a score from `min` to `max`. */
  async between(range: ScoreRange = {}): Promise<Scored<Value>[]> {
    const { min, max, limit, reverse = false, ...rest } = readOptions(range, RANGE_OPTIONS);
    const ends = [scoreText(min ?? Number.NEGATIVE_INFINITY), scoreText(max ?? Number.POSITIVE_INFINITY)];
    const order = reverse ? ["REV"] : [];
    const count = limit === undefined ? [] : ["LIMIT", "0", String(limit)];
    const args = [...(reverse ? ends.reverse() : ends), "BYSCORE", ...order, ...count, "WITHSCORES"];
    return scored(this.#at, await this.#at.ask("zrange", args, rest));
  }

  /** Removes and returns the member with the lowest score, or null if the set is empty. */
  async popMin(options?: TakeOptions): Promise<Scored<Value> | null> {
    return firstOf(this.#at, await this.#at.take("bzpopmin", options));
  }

  /** Removes and returns the member with the highest score, or null if the set is empty. */
  async popMax(options?: TakeOptions): Promise<Scored<Value> | null> {
    return firstOf(this.#at, await this.#at.take("bzpopmax", options));
  }

  /** Removes a value. Returns whether it was a member. */
  delete(value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.run(this.#operations.delete(value), options);
  }

  /** Returns the number of members. */
  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("zcard", [], options);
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

function scored<Value>(at: Collection<Value>, reply: Reply): Scored<Value>[] {
  return pairsOf(reply).map(([value, score]) => ({ value: at.decode(value), score: Number(score) }));
}

function firstOf<Value>(at: Collection<Value>, taken: Reply): Scored<Value> | null {
  return taken === null ? null : (scored(at, taken)[0] ?? null);
}

function scoreText(score: number): string {
  if (typeof score !== "number" || Number.isNaN(score))
    throw new TypeError(`a score must be a number, got ${score}`);
  return Number.isFinite(score) ? String(score) : score > 0 ? "+inf" : "-inf";
}

function numberOrNull(reply: Reply): number | null {
  return reply === null ? null : Number(reply);
}
