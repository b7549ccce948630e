/** Fields with values at one key. */
import type { CallOptions } from "../../contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf, pairsOf, textOf } from "./collection.ts";

/** A hash with typed values, returned by {@link CremaCache.hash}. */
export class Hash<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  /** The key of the hash. */
  get key(): string {
    return this.#at.key;
  }

  /** Sets a field. Returns whether it is new. */
  set(field: string, value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hset", [field, this.#at.encode(value)], options);
  }

  /** Sets one or more fields atomically. Returns the number of new fields. */
  setMany(fields: Iterable<readonly [string, Value]>, options?: CallOptions): Promise<number> {
    const args = [...fields].flatMap(([field, value]) => [field, this.#at.encode(value)]);
    return this.#at.askNumber("hset", args, options);
  }

  /** Sets a field only if it does not exist. Returns whether it was set. */
  setIfAbsent(field: string, value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hsetnx", [field, this.#at.encode(value)], options);
  }

  /** Returns the value of a field, or null if it does not exist. */
  async get(field: string, options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("hget", [field], options));
  }

  /** Returns the values in the order of `fields`, with null for missing ones. */
  async getMany(fields: readonly string[], options?: CallOptions): Promise<(Value | null)[]> {
    if (fields.length === 0) return [];
    return listOf(await this.#at.ask("hmget", fields, options)).map((each) => this.#at.decodeOrNull(each));
  }

  /** Reads all fields atomically. */
  async getAll(options?: CallOptions): Promise<Map<string, Value>> {
    const pairs = pairsOf(await this.#at.ask("hgetall", [], options));
    return new Map(pairs.map(([field, value]) => [textOf(field), this.#at.decode(value)]));
  }

  /** Returns whether the field exists. */
  has(field: string, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hexists", [field], options);
  }

  /** Adds to an integer that is stored as text; a missing field counts as 0. Returns the sum, as a bigint beyond 2^53. */
  async increment(field: string, by: number | bigint = 1, options?: CallOptions): Promise<number | bigint> {
    return (await this.#at.ask("hincrby", [field, String(by)], options)) as number | bigint;
  }

  /** Deletes fields. Returns how many existed. */
  delete(fields: string | readonly string[], options?: CallOptions): Promise<number> {
    return this.#at.askNumber("hdel", typeof fields === "string" ? [fields] : fields, options);
  }

  /** Returns the number of fields. */
  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("hlen", [], options);
  }

  /** Iterates in batches, so the hash can have any size. */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly [string, Value], void> {
    let field: string | null = null;
    for await (const each of this.#at.scan("hscan")) {
      if (field === null) {
        field = textOf(each);
      } else {
        yield [field, this.#at.decode(each)];
        field = null;
      }
    }
  }
}
