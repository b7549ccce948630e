/** Values in an order at one key. The names of its calls are those of arrays. */
import type { CallOptions } from "../../contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf, type TakeOptions } from "./collection.ts";

export class List<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  get key(): string {
    return this.#at.key;
  }

  /** Adds to the end. Answers the new length. */
  push(...values: readonly Value[]): Promise<number> {
    return values.length === 0 ? this.length() : this.#at.askNumber("rpush", this.#encoded(values));
  }

  /** Adds to the beginning, so that the first one is first. Answers the new length. */
  unshift(...values: readonly Value[]): Promise<number> {
    return values.length === 0 ? this.length() : this.#at.askNumber("lpush", this.#encoded(values).reverse());
  }

  /** Takes the last value; null: there is none. */
  async pop(options?: TakeOptions): Promise<Value | null> {
    return this.#at.decodeOrNull((await this.#at.take("brpop", options))?.[0]);
  }

  /** Takes the first value; null: there is none. */
  async shift(options?: TakeOptions): Promise<Value | null> {
    return this.#at.decodeOrNull((await this.#at.take("blpop", options))?.[0]);
  }

  /** Negative places count from the end. */
  async at(place: number, options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("lindex", [String(place)], options));
  }

  /** Without `end`, as `Array.slice`. */
  async slice(start = 0, end = Number.POSITIVE_INFINITY, options?: CallOptions): Promise<Value[]> {
    if (end === 0) return [];
    const last = end === Number.POSITIVE_INFINITY ? -1 : end - 1;
    const found = await this.#at.ask("lrange", [String(start), String(last)], options);
    return listOf(found).map((each) => this.#at.decode(each));
  }

  /** Removes all that are stored as `value` is. Answers how many there were. */
  remove(value: Value, options?: CallOptions): Promise<number> {
    return this.#at.askNumber("lrem", ["0", this.#at.encode(value)], options);
  }

  length(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("llen", [], options);
  }

  #encoded(values: readonly Value[]): ReturnType<Collection<Value>["encode"]>[] {
    return values.map((value) => this.#at.encode(value));
  }
}
