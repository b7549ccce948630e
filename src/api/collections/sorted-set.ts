/** Values in the order of their scores at one key, each of them once. */
import type { CallOptions } from "../../contracts/call-options.ts";
import type { Reply } from "./collection-commands.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf, pairsOf, type TakeOptions } from "./collection.ts";

export interface Scored<Value> {
  readonly value: Value;
  readonly score: number;
}

export interface RangeOptions extends CallOptions {
  /** Highest score first. */
  readonly reverse?: boolean;
}

export interface ScoreRange extends RangeOptions {
  /** Both ends are included. Default: no limit. */
  readonly min?: number;
  readonly max?: number;
  /** Default: all. */
  readonly limit?: number;
}

export class SortedSet<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  get key(): string {
    return this.#at.key;
  }

  /** Whether the value is new; one that was there has a new score. */
  add(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zadd", [scoreText(score), this.#at.encode(value)], options);
  }

  /** Adds `value` unless it is there already, whatever its score. Returns whether it is new. */
  addIfAbsent(value: Value, score: number, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zadd", ["NX", scoreText(score), this.#at.encode(value)], options);
  }

  /** Answers the new score; absent: 0. */
  increment(value: Value, by = 1, options?: CallOptions): Promise<number> {
    return this.#at.askNumber("zincrby", [scoreText(by), this.#at.encode(value)], options);
  }

  async score(value: Value, options?: CallOptions): Promise<number | null> {
    return numberOrNull(await this.#at.ask("zscore", [this.#at.encode(value)], options));
  }

  /** The scores of `values` at one moment, in their order; null for those that are absent. */
  async scores(values: readonly Value[], options?: CallOptions): Promise<(number | null)[]> {
    if (values.length === 0) return [];
    const members = values.map((value) => this.#at.encode(value));
    return listOf(await this.#at.ask("zmscore", members, options)).map(numberOrNull);
  }

  /** Adds the values that are absent and raises the scores of the others, at one moment. No score is lowered. Returns how many are new. */
  async raise(entries: readonly (readonly [Value, number])[], options?: CallOptions): Promise<number> {
    if (entries.length === 0) return 0;
    const pairs = entries.flatMap(([value, score]) => [scoreText(score), this.#at.encode(value)]);
    return this.#at.askNumber("zadd", ["GT", ...pairs], options);
  }

  /** How many are before it; null: it is not there. */
  async rank(value: Value, options: RangeOptions = {}): Promise<number | null> {
    const { reverse = false, ...rest } = options;
    const name = reverse ? "zrevrank" : "zrank";
    return numberOrNull(await this.#at.ask(name, [this.#at.encode(value)], rest));
  }

  /** Those from the rank `start` on and before `end`, which may be negative, as in `Array.slice`. */
  async slice(
    start = 0,
    end = Number.POSITIVE_INFINITY,
    options: RangeOptions = {},
  ): Promise<Scored<Value>[]> {
    if (end === 0) return [];
    const { reverse = false, ...rest } = options;
    const last = end === Number.POSITIVE_INFINITY ? -1 : end - 1;
    const args = [String(start), String(last), ...(reverse ? ["REV"] : []), "WITHSCORES"];
    return this.#scored(await this.#at.ask("zrange", args, rest));
  }

  /** Those with a score from `min` to `max`. */
  async between(range: ScoreRange = {}): Promise<Scored<Value>[]> {
    const { min, max, limit, reverse = false, ...rest } = range;
    const ends = [scoreText(min ?? Number.NEGATIVE_INFINITY), scoreText(max ?? Number.POSITIVE_INFINITY)];
    const order = reverse ? ["REV"] : [];
    const count = limit === undefined ? [] : ["LIMIT", "0", String(limit)];
    const args = [...(reverse ? ends.reverse() : ends), "BYSCORE", ...order, ...count, "WITHSCORES"];
    return this.#scored(await this.#at.ask("zrange", args, rest));
  }

  /** Takes the value with the lowest score; null: there is none. */
  async popMin(options?: TakeOptions): Promise<Scored<Value> | null> {
    return this.#firstOf(await this.#at.take("bzpopmin", options));
  }

  /** Takes the value with the highest score; null: there is none. */
  async popMax(options?: TakeOptions): Promise<Scored<Value> | null> {
    return this.#firstOf(await this.#at.take("bzpopmax", options));
  }

  /** Whether it was there. */
  delete(value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("zrem", [this.#at.encode(value)], options);
  }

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

function scoreText(score: number): string {
  if (typeof score !== "number" || Number.isNaN(score))
    throw new TypeError(`a score is a number, not ${score}`);
  return Number.isFinite(score) ? String(score) : score > 0 ? "+inf" : "-inf";
}

function numberOrNull(reply: Reply): number | null {
  return reply === null ? null : Number(reply);
}
