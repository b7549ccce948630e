/** A counter of an eventual keyspace as a program uses it. */
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import type { EventualOptions, KeyspaceApi } from "./keyspace-api.ts";

const NO_OPTIONS: EventualOptions = Object.freeze({});

/** A counter that loses no concurrent increment. Increments by other members become visible shortly afterwards. */
export class EventualCounter {
  readonly #keyspace: string;
  readonly #key: string;
  readonly #api: KeyspaceApi;
  readonly #check: (options: EventualOptions) => EventualOptions;

  /** `keyspace` and `key` are binary. `check` throws for options that are none. */
  constructor(
    keyspace: string,
    key: string,
    api: KeyspaceApi,
    check: (options: EventualOptions) => EventualOptions,
  ) {
    this.#keyspace = keyspace;
    this.#key = key;
    this.#api = api;
    this.#check = check;
  }

  /** Adds the positive or negative integer `by`. Returns the value known afterwards. */
  async add(by = 1, options: EventualOptions = NO_OPTIONS): Promise<number> {
    if (!Number.isSafeInteger(by)) throw new RangeError(`by must be an integer, got ${by}`);
    return await this.#api.add(this.#keyspace, this.#key, by, this.#check(options));
  }

  /** Returns the known value of the counter. */
  async value(options: EventualOptions = NO_OPTIONS): Promise<number> {
    return await this.#api.count(this.#keyspace, this.#key, this.#check(options));
  }

  /** Resets the counter. A member that increments concurrently restores all of its own earlier increments. */
  async delete(options: EventualOptions = NO_OPTIONS): Promise<void> {
    await this.#api.forgetCounter(this.#keyspace, this.#key, this.#check(options));
  }
}

limitArguments(EventualCounter.prototype, {
  sync: {},
  async: { value: 1, delete: 1, add: 2 },
});
