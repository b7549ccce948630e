/** Values without an order at one key, each of them once. Two are the same if they are stored as the same bytes. */
import type { CallOptions } from "../../contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf } from "./collection.ts";

export class ValueSet<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  get key(): string {
    return this.#at.key;
  }

  /** Answers how many are new. */
  async add(...values: readonly Value[]): Promise<number> {
    if (values.length === 0) return 0;
    return this.#at.askNumber(
      "sadd",
      values.map((value) => this.#at.encode(value)),
    );
  }

  /** Answers how many of them there were. */
  async delete(...values: readonly Value[]): Promise<number> {
    if (values.length === 0) return 0;
    return this.#at.askNumber(
      "srem",
      values.map((value) => this.#at.encode(value)),
    );
  }

  has(value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("sismember", [this.#at.encode(value)], options);
  }

  /** Takes one by chance; null: there is none. */
  async pop(options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("spop", [], options));
  }

  /** All of them at one moment. */
  async values(options?: CallOptions): Promise<Set<Value>> {
    return new Set(listOf(await this.#at.ask("smembers", [], options)).map((each) => this.#at.decode(each)));
  }

  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("scard", [], options);
  }

  /** Some at a time, for sets of any size. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Value, void> {
    for await (const each of this.#at.scan("sscan")) yield this.#at.decode(each);
  }
}
