/** Values in an order at one key. The names of its calls are those of arrays. */

import { numberArgument } from "../../../foundation/base/arguments.ts";
import { ANY_COUNT, limitArguments } from "../../../requests/contracts/argument-counts.ts";
import type { CallOptions } from "../../../requests/contracts/call-options.ts";
import type { DataSource } from "../data-source.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import { Collection, type CollectionOptions, firstNumber, listOf, type TakeOptions } from "./collection.ts";

/** The writes of a {@link List} as operations of a transaction. Each has the result of the method of the same name. */
export class ListOperations<Value> {
  readonly #at: Collection<Value>;

  /** @internal */
  constructor(at: Collection<Value>) {
    this.#at = at;
  }

  /** As {@link List.push}. */
  push(...values: readonly Value[]): CollectionOperation<number> {
    return pushing(this.#at, "rpush", values);
  }

  /** As {@link List.unshift}. */
  unshift(...values: readonly Value[]): CollectionOperation<number> {
    return pushing(this.#at, "lpush", values.toReversed());
  }

  /** As {@link List.pop}, without waiting. */
  pop(): CollectionOperation<Value | null> {
    return this.#at.operation(([reply]) => this.#at.decodeOrNull(reply), ["rpop", []]);
  }

  /** As {@link List.shift}, without waiting. */
  shift(): CollectionOperation<Value | null> {
    return this.#at.operation(([reply]) => this.#at.decodeOrNull(reply), ["lpop", []]);
  }

  /** As {@link List.remove}. */
  remove(value: Value): CollectionOperation<number> {
    return this.#at.operation(firstNumber, ["lrem", ["0", this.#at.encode(value)]]);
  }
}

limitArguments<ListOperations<unknown>>(ListOperations.prototype, {
  sync: { push: ANY_COUNT, unshift: ANY_COUNT, pop: 0, shift: 0, remove: 1 },
  async: {},
});

/** A list of typed values, returned by {@link CremaCache.list}. */
export class List<Value> {
  readonly #at: Collection<Value>;
  readonly #operations: ListOperations<Value>;

  constructor(source: () => DataSource, key: string, options?: CollectionOptions<Value>) {
    this.#at = new Collection(source, key, options);
    this.#operations = new ListOperations(this.#at);
  }

  /** Creates operations for {@link CremaCache.transaction}. */
  get operations(): ListOperations<Value> {
    return this.#operations;
  }

  /** The key of the list. */
  get key(): string {
    return this.#at.key;
  }

  /** Appends values. Returns the new length. */
  push(...values: readonly Value[]): Promise<number> {
    return this.#at.run(pushing(this.#at, "rpush", values));
  }

  /** Prepends values, keeping their order. Returns the new length. */
  unshift(...values: readonly Value[]): Promise<number> {
    return this.#at.run(pushing(this.#at, "lpush", values.toReversed()));
  }

  /** Removes and returns the last value, or null if the list is empty. */
  async pop(options?: TakeOptions): Promise<Value | null> {
    return this.#at.decodeOrNull((await this.#at.take("brpop", options))?.[0]);
  }

  /** Removes and returns the first value, or null if the list is empty. */
  async shift(options?: TakeOptions): Promise<Value | null> {
    return this.#at.decodeOrNull((await this.#at.take("blpop", options))?.[0]);
  }

  /** Returns the value at an index, or null. Negative indexes count from the end. */
  async at(place: number, options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("lindex", [String(place)], options));
  }

  /** Returns the values from `start` up to but not including `end`, like `Array.slice`. */
  async slice(start = 0, end = Number.POSITIVE_INFINITY, options?: CallOptions): Promise<Value[]> {
    if (numberArgument("end", end) === 0) return [];
    const last = end === Number.POSITIVE_INFINITY ? -1 : end - 1;
    const found = await this.#at.ask("lrange", [String(start), String(last)], options);
    return listOf(found).map((each) => this.#at.decode(each));
  }

  /** Removes all elements with the same encoding as `value`. Returns how many were removed. */
  remove(value: Value, options?: CallOptions): Promise<number> {
    return this.#at.run(this.#operations.remove(value), options);
  }

  /** Returns the number of elements. */
  length(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("llen", [], options);
  }
}

limitArguments<List<unknown>>(List.prototype, {
  sync: {},
  async: { push: ANY_COUNT, unshift: ANY_COUNT, pop: 1, shift: 1, length: 1, at: 2, remove: 2, slice: 3 },
});

function pushing<Value>(
  at: Collection<Value>,
  name: string,
  values: readonly Value[],
): CollectionOperation<number> {
  return at.operation(firstNumber, [
    values.length === 0 ? "llen" : name,
    values.map((value) => at.encode(value)),
  ]);
}
