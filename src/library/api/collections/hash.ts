/** Fields with values at one key. */

import { numberArgument, objectArgument } from "../../../foundation/base/arguments.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import { asSum, type CacheValue, checkedStep } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import { KeyUpdates } from "../key-updates.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import {
  Collection,
  type CollectionOptions,
  firstNumber,
  isFirstOne,
  listOf,
  pairsOf,
  textOf,
} from "./collection.ts";
import type { Reply } from "./collection-commands.ts";

/** Options of calls that set fields of a hash. */
export interface FieldOptions extends CallOptions {
  /** Time to live of the fields, in milliseconds. Default 0: they do not expire. */
  readonly ttlMs?: number | undefined;
}

const OPERATION_OPTIONS = Object.freeze({ ttlMs: true });
const FIELD_OPTIONS = Object.freeze({ ...CALL_OPTIONS, ttlMs: true });
/** More than a thousand years, and within the limit of `HPEXPIRE`. */
const TTL_MS_MAX = 2 ** 45;

/** The writes of a {@link Hash} as operations of a transaction. Each has the result of the method of the same name. */
export class HashOperations<Value> {
  readonly #at: Collection<Value>;

  /** @internal */
  constructor(at: Collection<Value>) {
    this.#at = at;
  }

  /** As {@link Hash.set}. */
  set(field: string, value: Value, options?: Pick<FieldOptions, "ttlMs">): CollectionOperation<boolean> {
    return { ...this.setMany([[field, value]], options), decode: isFirstOne };
  }

  /** As {@link Hash.setMany}. */
  setMany(
    fields: Iterable<readonly [string, Value]>,
    options: Pick<FieldOptions, "ttlMs"> = {},
  ): CollectionOperation<number> {
    const { ttlMs = 0 } = checkOptions(options, OPERATION_OPTIONS);
    const entries = [...fields].map((entry) => objectArgument("an entry", entry));
    const args: CacheValue[] = [];
    for (const [field, value] of entries) args.push(field, this.#at.encode(value));
    if (ttlMs === 0) return this.#at.operation(firstNumber, ["hset", args]);
    // HSETEX does not return the number of new fields.
    const expiry = [ttlText(ttlMs), "FIELDS", String(entries.length), ...entries.map(([field]) => field)];
    return this.#at.operation(firstNumber, ["hset", args], ["hpexpire", expiry]);
  }

  /** As {@link Hash.setIfAbsent}. */
  setIfAbsent(
    field: string,
    value: Value,
    options: Pick<FieldOptions, "ttlMs"> = {},
  ): CollectionOperation<boolean> {
    const { ttlMs = 0 } = checkOptions(options, OPERATION_OPTIONS);
    const args = [field, this.#at.encode(value)];
    if (ttlMs === 0) return this.#at.operation(isFirstOne, ["hsetnx", args]);
    return this.#at.operation(isFirstOne, ["hsetex", ["FNX", "PX", ttlText(ttlMs), "FIELDS", "1", ...args]]);
  }

  /** As {@link Hash.expire}. */
  expire(field: string, ttlMs: number): CollectionOperation<boolean> {
    return this.#at.operation(
      (replies) => ofField(replies) > 0,
      ["hpexpire", [ttlText(ttlMs), "FIELDS", "1", field]],
    );
  }

  /** As {@link Hash.persist}. */
  persist(field: string): CollectionOperation<boolean> {
    return this.#at.operation((replies) => ofField(replies) === 1, ["hpersist", ["FIELDS", "1", field]]);
  }

  /** Throws `TypeError` for a hash with a custom codec, to whose numbers the shard cannot add. */
  increment(field: string, by: number | bigint = 1): CollectionOperation<number | bigint> {
    const { zeroForShards: zero } = this.#at.codec;
    if (zero === null)
      throw new TypeError("an increment in a transaction needs the codec 'packed' or 'json'");
    const creation = zero === "0" ? [] : [["hsetnx", [field, zero]] as const];
    const addition = ["hincrby", [field, String(checkedStep(by))]] as const;
    return this.#at.operation((replies) => asSum(replies.at(-1) ?? null), ...creation, addition);
  }

  /** As {@link Hash.delete}. */
  delete(fields: string | readonly string[]): CollectionOperation<number> {
    return this.#at.operation(firstNumber, ["hdel", typeof fields === "string" ? [fields] : fields]);
  }
}

limitArguments<HashOperations<unknown>>(HashOperations.prototype, {
  sync: { set: 3, setMany: 2, setIfAbsent: 3, expire: 2, persist: 1, increment: 2, delete: 1 },
  async: {},
});

/** A hash with typed values, returned by {@link CremaCache.hash}. */
export class Hash<Value> {
  readonly #at: Collection<Value>;
  readonly #operations: HashOperations<Value>;
  readonly #source: () => DataSource;
  readonly #updates: KeyUpdates;

  constructor(
    source: () => DataSource,
    key: string,
    options?: CollectionOptions<Value>,
    updates = new KeyUpdates(source),
  ) {
    this.#source = source;
    this.#updates = updates;
    this.#at = new Collection(source, key, options);
    this.#operations = new HashOperations(this.#at);
  }

  /** Creates operations for {@link CremaCache.transaction}. */
  get operations(): HashOperations<Value> {
    return this.#operations;
  }

  /** The key of the hash. */
  get key(): string {
    return this.#at.key;
  }

  /** Sets a field, and replaces its expiry. Returns whether it is new. */
  set(field: string, value: Value, options?: FieldOptions): Promise<boolean> {
    return this.setMany([[field, value]], options).then((added) => added === 1);
  }

  /** Sets one or more fields atomically, and replaces their expiries. Returns the number of new fields. */
  async setMany(fields: Iterable<readonly [string, Value]>, options: FieldOptions = {}): Promise<number> {
    const { ttlMs = 0, ...rest } = checkOptions(options, FIELD_OPTIONS);
    return this.#at.run(this.#operations.setMany(fields, { ttlMs }), rest);
  }

  /** Sets a field only if it does not exist. Returns whether it was set. */
  async setIfAbsent(field: string, value: Value, options: FieldOptions = {}): Promise<boolean> {
    const { ttlMs = 0, ...rest } = checkOptions(options, FIELD_OPTIONS);
    return this.#at.run(this.#operations.setIfAbsent(field, value, { ttlMs }), rest);
  }

  /** Sets the time to live of a field, which must be more than 0 milliseconds. Returns whether the field exists. */
  async expire(field: string, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#at.run(this.#operations.expire(field, ttlMs), options);
  }

  /** Removes the expiry of a field. Returns whether it had one. */
  async persist(field: string, options?: CallOptions): Promise<boolean> {
    return this.#at.run(this.#operations.persist(field), options);
  }

  /** Returns the remaining time to live of a field in milliseconds, or null if it does not expire or does not exist. */
  async ttl(field: string, options?: CallOptions): Promise<number | null> {
    const ttlMs = ofField([await this.#at.ask("hpttl", ["FIELDS", "1", field], options)]);
    return ttlMs < 0 ? null : ttlMs;
  }

  /** Returns the value of a field, or null if it does not exist. */
  async get(field: string, options?: CallOptions): Promise<Value | null> {
    return this.#at.decodeOrNull(await this.#at.ask("hget", [field], options));
  }

  /** Returns the values in the order of `fields`, with null for missing ones. */
  async getMany(fields: readonly string[], options?: CallOptions): Promise<(Value | null)[]> {
    if (objectArgument("fields", fields).length === 0) return [];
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

  /**
   * Adds to an integer, and returns the sum, as a bigint beyond 2^53. A missing field counts as 0, and becomes a number in the codec of the
   * hash. A counter that is decimal text stays text.
   */
  async increment(field: string, by: number | bigint = 1, given: CallOptions = {}): Promise<number | bigint> {
    const options = checkOptions(given, CALL_OPTIONS);
    const step = checkedStep(by);
    const { connecting } = this.#source().cache;
    if (connecting !== null)
      return connecting.run(options, (timeoutMs) => this.increment(field, by, { ...options, timeoutMs }));
    if (this.#at.codec.zeroForShards !== null)
      return this.#at.run(this.#operations.increment(field, step), options);
    return this.#updates.repeat(this.key, options, (deadline) =>
      this.#addIfUnchanged(field, step, () => deadline.remaining()),
    );
  }

  /** Reads the field, and writes the sum. Returns null if the hash has changed in between. */
  async #addIfUnchanged(
    field: string,
    by: number | bigint,
    limits: () => CallOptions,
  ): Promise<number | bigint | null> {
    const { collections } = this.#source().cache;
    const version = await collections.versionOf(this.key, limits());
    const stored = (await this.#at.ask("hget", [field], limits())) as string | null;
    const { sum, encoded } = this.#at.codec.add(this.key, stored, by);
    const write = ["hsetex", this.key, "KEEPTTL", "FIELDS", "1", field, encoded];
    return (await collections.writeIfVersion(write, version, limits())) ? sum : null;
  }

  /** Deletes fields. Returns how many existed. */
  delete(fields: string | readonly string[], options?: CallOptions): Promise<number> {
    return this.#at.run(this.#operations.delete(fields), options);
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

limitArguments<Hash<unknown>>(Hash.prototype, {
  sync: {},
  async: {
    getAll: 1,
    size: 1,
    setMany: 2,
    persist: 2,
    ttl: 2,
    get: 2,
    getMany: 2,
    has: 2,
    delete: 2,
    set: 3,
    setIfAbsent: 3,
    expire: 3,
    increment: 3,
  },
});

/** Returns the reply of a command on one field. */
function ofField([reply]: readonly Reply[]): number {
  return Number(listOf(reply)[0]);
}

function ttlText(ttlMs: number): string {
  if (!(numberArgument("ttlMs", ttlMs) > 0 && ttlMs <= TTL_MS_MAX))
    throw new RangeError(`ttlMs must be > 0 and at most ${TTL_MS_MAX}, got ${ttlMs}`);
  return String(Math.ceil(ttlMs));
}
