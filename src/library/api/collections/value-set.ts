/** Values without an order at one key, each of them once. Two are the same if they are stored as the same bytes. */

import { ANY_COUNT, limitArguments } from "../../../requests/contracts/argument-counts.ts";
import type { CallOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import { Collection, type CollectionOptions, firstNumber, listOf } from "./collection.ts";

/** The writes of a {@link ValueSet} as operations of a transaction. Each has the result of the method of the same name. */
export class ValueSetOperations<Value> {
  readonly #at: Collection<Value>;

  /** @internal */
  constructor(at: Collection<Value>) {
    this.#at = at;
  }

  /** As {@link ValueSet.add}. */
  add(...values: readonly Value[]): CollectionOperation<number> {
    return counting(this.#at, "sadd", values);
  }

  /** As {@link ValueSet.delete}. */
  delete(...values: readonly Value[]): CollectionOperation<number> {
    return counting(this.#at, "srem", values);
  }

  /** As {@link ValueSet.pop}. */
  pop(): CollectionOperation<Value | null> {
    return this.#at.operation(([reply]) => this.#at.decodeOrNull(reply), ["spop", []]);
  }
}

limitArguments<ValueSetOperations<unknown>>(ValueSetOperations.prototype, {
  sync: { add: ANY_COUNT, delete: ANY_COUNT, pop: 0 },
  async: {},
});

/** A set of typed values, returned by {@link CremaCache.set}. */
export class ValueSet<Value> {
  readonly #at: Collection<Value>;
  readonly #operations: ValueSetOperations<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
    this.#operations = new ValueSetOperations(this.#at);
  }

  /** Creates operations for {@link CremaCache.transaction}. */
  get operations(): ValueSetOperations<Value> {
    return this.#operations;
  }

  /** The key of the set. */
  get key(): string {
    return this.#at.key;
  }

  /** Adds values. Returns how many are new. */
  async add(...values: readonly Value[]): Promise<number> {
    return this.#at.run(counting(this.#at, "sadd", values));
  }

  /** Removes values. Returns how many were members. */
  async delete(...values: readonly Value[]): Promise<number> {
    return this.#at.run(counting(this.#at, "srem", values));
  }

  /** Returns whether the value is a member. */
  has(value: Value, options?: CallOptions): Promise<boolean> {
    return this.#at.askWhether("sismember", [this.#at.encode(value)], options);
  }

  /** Removes and returns a random member, or null if the set is empty. */
  async pop(options?: CallOptions): Promise<Value | null> {
    return this.#at.run(this.#operations.pop(), options);
  }

  /** Reads all members atomically. */
  async values(options?: CallOptions): Promise<Set<Value>> {
    return new Set(listOf(await this.#at.ask("smembers", [], options)).map((each) => this.#at.decode(each)));
  }

  /** Returns the number of members. */
  size(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("scard", [], options);
  }

  /** Iterates in batches, so the set can have any size. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Value, void> {
    for await (const each of this.#at.scan("sscan")) yield this.#at.decode(each);
  }
}

limitArguments<ValueSet<unknown>>(ValueSet.prototype, {
  sync: {},
  async: { add: ANY_COUNT, delete: ANY_COUNT, pop: 1, values: 1, size: 1, has: 2 },
});

function counting<Value>(
  at: Collection<Value>,
  name: string,
  values: readonly Value[],
): CollectionOperation<number> {
  if (values.length === 0) return at.operation(firstNumber);
  return at.operation(firstNumber, [name, values.map((value) => at.encode(value))]);
}
