/** Fields with values at one key. */

import { numberArgument, objectArgument } from "../../../foundation/base/arguments.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import { asSum, type CacheValue, checkedStep } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import { KeyUpdates } from "../key-updates.ts";
import { Collection, type CollectionOptions, listOf, pairsOf, textOf } from "./collection.ts";

/** Options of calls that set fields of a hash. */
export interface FieldOptions extends CallOptions {
  /** Time to live of the fields, in milliseconds. Default 0: they do not expire. */
  readonly ttlMs?: number | undefined;
}

const FIELD_OPTIONS = Object.freeze({ ...CALL_OPTIONS, ttlMs: true });
/** More than a thousand years, and within the limit of `HPEXPIRE`. */
const TTL_MS_MAX = 2 ** 45;

/** A hash with typed values, returned by {@link CremaCache.hash}. */
export class Hash<Value> {
  readonly #at: Collection<Value>;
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
    const entries = [...fields].map((entry) => objectArgument("an entry", entry));
    const args: CacheValue[] = [];
    for (const [field, value] of entries) args.push(field, this.#at.encode(value));
    if (ttlMs === 0) return this.#at.askNumber("hset", args, rest);
    // HSETEX does not return the number of new fields.
    const expiry = [ttlText(ttlMs), "FIELDS", String(entries.length), ...entries.map(([field]) => field)];
    const [added] = await this.#at.writeAll(
      [
        ["hset", args],
        ["hpexpire", expiry],
      ],
      rest,
    );
    return Number(added);
  }

  /** Sets a field only if it does not exist. Returns whether it was set. */
  async setIfAbsent(field: string, value: Value, options: FieldOptions = {}): Promise<boolean> {
    const { ttlMs = 0, ...rest } = checkOptions(options, FIELD_OPTIONS);
    const args = [field, this.#at.encode(value)];
    if (ttlMs === 0) return this.#at.askWhether("hsetnx", args, rest);
    return this.#at.askWhether("hsetex", ["FNX", "PX", ttlText(ttlMs), "FIELDS", "1", ...args], rest);
  }

  /** Sets the time to live of a field, which must be more than 0 milliseconds. Returns whether the field exists. */
  async expire(field: string, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return (await this.#askOfField("hpexpire", [ttlText(ttlMs)], field, options)) > 0;
  }

  /** Removes the expiry of a field. Returns whether it had one. */
  async persist(field: string, options?: CallOptions): Promise<boolean> {
    return (await this.#askOfField("hpersist", [], field, options)) === 1;
  }

  /** Returns the remaining time to live of a field in milliseconds, or null if it does not expire or does not exist. */
  async ttl(field: string, options?: CallOptions): Promise<number | null> {
    const ttlMs = await this.#askOfField("hpttl", [], field, options);
    return ttlMs < 0 ? null : ttlMs;
  }

  async #askOfField(
    name: string,
    args: readonly string[],
    field: string,
    options?: CallOptions,
  ): Promise<number> {
    return Number(listOf(await this.#at.ask(name, [...args, "FIELDS", "1", field], options))[0]);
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
    const { zeroForShards: zero } = this.#at.codec;
    if (zero === null)
      return this.#updates.repeat(this.key, options, (deadline) =>
        this.#addIfUnchanged(field, step, () => deadline.remaining()),
      );
    const args = [field, String(step)];
    if (zero === "0") return asSum(await this.#at.ask("hincrby", args, options));
    const replies = await this.#at.writeAll(
      [
        ["hsetnx", [field, zero]],
        ["hincrby", args],
      ],
      options,
    );
    return asSum(replies[1] ?? null);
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

function ttlText(ttlMs: number): string {
  if (!(numberArgument("ttlMs", ttlMs) > 0 && ttlMs <= TTL_MS_MAX))
    throw new RangeError(`ttlMs must be > 0 and at most ${TTL_MS_MAX}, got ${ttlMs}`);
  return String(Math.ceil(ttlMs));
}
