/** A counter of an eventual keyspace as a program uses it. */
import type { EventualOptions, KeyspaceApi } from "./keyspace-api.ts";

const NO_OPTIONS: EventualOptions = Object.freeze({});

/** No step is lost, whoever counts at the same time. What others have counted is known here a moment later. */
export class EventualCounter {
  readonly #keyspace: string;
  readonly #key: string;
  readonly #door: KeyspaceApi;
  readonly #check: (options: EventualOptions) => void;

  /** `keyspace` and `key` are binary. `check` throws for options that are none. */
  constructor(keyspace: string, key: string, door: KeyspaceApi, check: (options: EventualOptions) => void) {
    this.#keyspace = keyspace;
    this.#key = key;
    this.#door = door;
    this.#check = check;
  }

  /** Adds `by`, an integer of either sign; resolves to what is known of the counter then. */
  async add(by = 1, options: EventualOptions = NO_OPTIONS): Promise<number> {
    this.#check(options);
    if (!Number.isSafeInteger(by)) throw new RangeError(`by must be an integer, got ${by}`);
    return await this.#door.add(this.#keyspace, this.#key, by, options);
  }

  async value(options: EventualOptions = NO_OPTIONS): Promise<number> {
    this.#check(options);
    return await this.#door.count(this.#keyspace, this.#key, options);
  }

  /** Removes what has been counted so far. Who counts at the same time brings back what it has ever counted. */
  async delete(options: EventualOptions = NO_OPTIONS): Promise<void> {
    this.#check(options);
    await this.#door.forgetCounter(this.#keyspace, this.#key, options);
  }
}
