/** Fields with values at one key. */
import type { CallOptions } from "../../contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import { Collection, type CollectionOptions, listOf, pairsOf, textOf } from "./collection.ts";

export class Hash<Value> {
  readonly #at: Collection<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
  }

  get key(): string {
    return this.#at.key;
  }

  /** Whether the field is new. */
  set(field: string, value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hset", [field, this.#at.encode(value)], options);
  }

  /** Sets all fields at one moment, at least one. Answers how many are new. */
  setMany(fields: Iterable<readonly [string, Value]>, options?: CallOptions): Promise<number> {
    const args = [...fields].flatMap(([field, value]) => [field, this.#at.encode(value)]);
    return this.#at.askNumber("hset", args, options);
  }

  /** Whether it was set, because there was no such field. */
  setIfAbsent(field: string, value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hsetnx", [field, this.#at.encode(value)], options);
  }

  async get(field: string, options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("hget", [field], options));
  }

  /** In the order of `fields`. */
  async getMany(fields: readonly string[], options?: CallOptions): Promise<(Value | null)[]> {
    if (fields.length === 0) return [];
    return listOf(await this.#at.ask("hmget", fields, options)).map((each) => this.#at.decodeOrNull(each));
  }

  /** All fields at one moment. */
  async getAll(options?: CallOptions): Promise<Map<string, Value>> {
    const pairs = pairsOf(await this.#at.ask("hgetall", [], options));
    return new Map(pairs.map(([field, value]) => [textOf(field), this.#at.decode(value)]));
  }

  has(field: string, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("hexists", [field], options);
  }

  /** Adds to a whole number that is stored as text; absent: 0. Answers the sum, a bigint beyond 2^53. */
  async increment(field: string, by: number | bigint = 1, options?: CallOptions): Promise<number | bigint> {
    return (await this.#at.ask("hincrby", [field, String(by)], options)) as number | bigint;
  }

  /** Answers how many of them there were. */
  delete(fields: string | readonly string[], options?: CallOptions): Promise<number> {
    return this.#at.askNumber("hdel", typeof fields === "string" ? [fields] : fields, options);
  }

  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("hlen", [], options);
  }

  /** Some at a time, for hashes of any size. */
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
