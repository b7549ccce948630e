/**
 * Keys with a common beginning whose values are of one type. `namespace<User>("users")` keeps the user 17 at the key `users:17`.
 */

import { nameArgument, nameOrNull, objectArgument } from "../../foundation/base/arguments.ts";
import { afterWrites, allWrites } from "../../foundation/base/partial-writes.ts";
import { nextTurn } from "../../foundation/ports/clock.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import {
  type CallOptions,
  type CasOptions,
  checkOptions,
  GET_OPTIONS,
  type GetOptions,
  INCREMENT_OPTIONS,
  type IncrementOptions,
  PUT_OPTIONS,
  type PutOptions,
  readOptions,
} from "../../requests/contracts/call-options.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { bytesFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { Watch, WatchOptions } from "../../streams/changes/watch-reader.ts";
import { binaryOf, type CacheValue, checkedStep, isStringValue, type StoredValue } from "./cache-values.ts";
import type { GetOrSetOptions, LoadMany } from "./computed/computed-options.ts";
import type { ComputedValues, Load, Place } from "./computed/computed-values.ts";
import { type DataSource, openWatch } from "./data-source.ts";
import {
  countKeys,
  guardedKeysUnder,
  type KeyRangeOptions,
  type KeyRangePage,
  keysUnder,
  readRange,
  sortedKeysUnder,
} from "./key-ranges.ts";
import type { KeyUpdates, UpdateOptions, Updater } from "./key-updates.ts";
import { LiveMap, type LiveMapOptions } from "./live-map.ts";
import type { NearCache, NearOptions, NearStats } from "./near/near-cache.ts";
import type { NearCaches } from "./near/near-caches.ts";
import type { IncrementOperation, Operation, TypedRead, VersionGuard } from "./transaction-operations.ts";
import { type Decode, type TypedChange, typedWatch } from "./typed-watch.ts";
import { type CodecChoice, ValueCodec } from "./value-codec.ts";
import type { StandardSchema } from "./value-schema.ts";

/** A key of a namespace, without its prefix. A number stands for its decimal text. */
export type NamespaceKey = string | number | bigint;

/** Options of {@link CremaCache.namespace}. */
export interface NamespaceOptions<Value> {
  /** Default time to live, in milliseconds. Default: that of the node or client. */
  readonly ttlMs?: number | undefined;
  /** How values are encoded. Default `packed`. */
  readonly codec?: CodecChoice<Value> | undefined;
  /**
   * A synchronous validator that implements Standard Schema, such as a schema of Zod or Valibot. Writing a value that fails it throws
   * `TypeError`, and reading one fails with CREMA_WRONG_TYPE. `getOrSet` loads such a value again. Default: values are not validated.
   */
  readonly schema?: StandardSchema<Value> | undefined;
  /**
   * Stores the output of `schema`, with its defaults and without the fields that it strips. A write throws `TypeError` if that output
   * would not read back as itself. With false, the input is stored, which suits a transform. Default: true.
   */
  readonly storeParsed?: boolean | undefined;
  /**
   * Caches values in this process until they change. All readers of a key then share one value, so plain objects and
   * arrays are frozen. Default: no near cache.
   */
  readonly near?: NearOptions | undefined;
}

/** A value of a namespace, with its version. */
export interface TypedValue<Value> {
  readonly value: Value;
  /** The version that {@link Namespace.cas} compares. */
  readonly version: number;
  /** Remaining time to live in milliseconds, or null if the key does not expire. */
  readonly ttlMs: number | null;
}

/** The operations of a transaction on the keys of a namespace. Each has the result of the method of the same name. */
export interface NamespaceOperations<Value, Input = Value> {
  get(key: NamespaceKey): TypedRead<"get", Value>;
  getVersioned(key: NamespaceKey): TypedRead<"getVersioned", Value>;
  put(
    key: NamespaceKey,
    value: Input,
    options?: Omit<PutOptions, "timeoutMs" | "signal">,
  ): Extract<Operation, { readonly type: "put" }>;
  increment(
    key: NamespaceKey,
    by?: number | bigint,
    options?: Omit<IncrementOptions, "timeoutMs" | "signal">,
  ): IncrementOperation;
  delete(key: NamespaceKey): { readonly type: "delete"; readonly key: string };
  /** Makes the transaction return null and change nothing unless the key has `version` (0: the key does not exist). */
  ifVersion(key: NamespaceKey, version: number): VersionGuard;
}

const PUT_OPERATION_OPTIONS = Object.freeze({
  ttlMs: true,
  keepTtl: true,
  ifAbsent: true,
  ifPresent: true,
  lease: true,
});
const INCREMENT_OPERATION_OPTIONS = Object.freeze({ ttlMs: true, lease: true });
const GET_MANY_OPTIONS = Object.freeze({ consistency: true, ...GET_OPTIONS });
const OPTIONS: Readonly<Record<keyof NamespaceOptions<unknown>, true>> = Object.freeze({
  ttlMs: true,
  codec: true,
  schema: true,
  storeParsed: true,
  near: true,
});
/** Keys that `getMany` and `setMany` have on their way at a time. */
const AT_ONCE = 1_000;

/** Keys with a common prefix and values of one type, returned by {@link CremaCache.namespace}. `Input` is the type of written values, which differs only if a schema transforms them. */
export class Namespace<Value, Input = Value> {
  /** The key prefix, without the colon. */
  readonly name: string;
  readonly #source: () => DataSource;
  readonly #computed: ComputedValues;
  readonly #updates: KeyUpdates;
  readonly #ttl: { readonly ttlMs?: number };
  readonly #codec: ValueCodec<Value>;
  readonly #decode: Decode<Value> = (key, bytes) => this.#codec.decode(key, bytes);
  /** A codec takes the input of a schema, and the schema turns it into a value when it is read. */
  readonly #encode = (value: Input | Value): CacheValue => this.#codec.encode(value as Value);
  readonly #hasSchema: boolean;
  readonly #near: NearCache<Value> | null;
  #operations: NamespaceOperations<Value, Input> | null = null;

  constructor(
    name: string,
    source: () => DataSource,
    computed: ComputedValues,
    updates: KeyUpdates,
    nearCaches: NearCaches,
    options: NamespaceOptions<Value> = {},
  ) {
    const { ttlMs, codec = "packed", schema, storeParsed, near } = checkOptions(options, OPTIONS);
    if (typeof name !== "string" || name === "")
      throw new TypeError("a namespace name must be a non-empty string");
    if (ttlMs !== undefined && !(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
    this.name = name;
    this.#source = source;
    this.#computed = computed;
    this.#updates = updates;
    this.#ttl = ttlMs === undefined ? {} : { ttlMs };
    this.#codec = new ValueCodec(source, codec, schema, storeParsed);
    this.#hasSchema = schema !== undefined;
    this.#near =
      near === undefined ? null : nearCaches.cacheOf(this.keyOf(""), codec, near, this.#decode, schema);
  }

  /** Statistics of the near cache, or null without `near`. */
  get nearStats(): NearStats | null {
    return this.#near?.stats ?? null;
  }

  /** Returns the full key, as other clients see it. */
  keyOf(key: NamespaceKey): string {
    return `${this.name}:${nameArgument("a key", key)}`;
  }

  /** Returns the value, or null. It may be up to 5 seconds old, but is never older than a write through the same node or client. */
  get(key: NamespaceKey, options?: GetOptions): Promise<Value | null> {
    const name = options === undefined && this.#near !== null ? nameOrNull(key) : null;
    const kept = name === null ? undefined : this.#near?.look(name);
    return kept === undefined
      ? this.#get(key, options)
      : Promise.resolve(this.#source().cache.pace.pass(kept.value));
  }

  /**
   * Reads synchronously from the near cache or the local replica. Returns null if the key does not exist, and undefined
   * if `get` is needed.
   */
  peek(key: NamespaceKey): Value | null | undefined {
    const name = nameArgument("a key", key);
    const kept = this.#near?.look(name) ?? this.#near?.lookHere(name);
    if (kept !== undefined) return kept.value;
    const at = this.keyOf(key);
    const bytes = this.#source().cache.peekBytes(at);
    return bytes === null || bytes === undefined ? bytes : this.#codec.decode(at, bytes);
  }

  async #get(key: NamespaceKey, options?: GetOptions): Promise<Value | null> {
    if (this.#near !== null && options?.allowStale === undefined)
      return this.#source().cache.pace.pass(
        (await this.#near.read(nameArgument("a key", key), options)).value,
      );
    const at = this.keyOf(key);
    return await this.#source().cache.getAs(at, (reply) => this.#valueOf(at, reply), options);
  }

  /** Reads linearizably. Returns null if the key does not exist. */
  async consistentGet(key: NamespaceKey, options?: CallOptions): Promise<Value | null> {
    const at = this.keyOf(key);
    return await this.#source().cache.consistentGetAs(at, (reply) => this.#valueOf(at, reply), options);
  }

  #valueOf(key: string, reply: Reply): Value | null {
    return isStringValue(reply) ? this.#codec.decodeStored(key, reply) : null;
  }

  /** Reads linearizably, with the version that `cas` compares. */
  async getVersioned(key: NamespaceKey, options?: CallOptions): Promise<TypedValue<Value> | null> {
    const at = this.keyOf(key);
    const stored: StoredValue | null = await this.#source().cache.lookUp(at, "linearizable", options);
    if (stored === null) return null;
    const { bytes, version, ttlMs } = stored;
    return { value: this.#codec.decode(at, bytes), version, ttlMs };
  }

  /** Stores a value. Returns the new version, or null if a condition failed. */
  async put(key: NamespaceKey, value: Input, options: PutOptions = {}): Promise<{ version: number } | null> {
    return this.#source().cache.put(this.keyOf(key), this.#encode(value), this.#withTtl(options));
  }

  /**
   * Stores `value` if the key has `expectedVersion` (0: the key does not exist), and otherwise returns null. Keeps the
   * expiry and the lease unless `ttlMs` or `lease` is given.
   */
  async cas(
    key: NamespaceKey,
    expectedVersion: number,
    value: Input,
    options?: CasOptions,
  ): Promise<{ version: number } | null> {
    const given = expectedVersion === 0 ? this.#withTtl(options ?? {}) : options;
    return this.#source().cache.cas(this.keyOf(key), expectedVersion, this.#encode(value), given);
  }

  /**
   * Like {@link CremaCache.update}, within this namespace. `change` receives the value as it is stored and returns what `put` takes, so
   * a transform of the schema is never applied twice. Returns the new value as `get` would.
   */
  async update(key: NamespaceKey, change: Updater<Input>, options?: UpdateOptions): Promise<Value> {
    const decode: Decode<Input> = (at, bytes) => this.#codec.decodeInput(at, bytes) as Input;
    const target = { ...this.#ttl, key: this.keyOf(key), decode, encode: this.#encode };
    return this.#decode(target.key, await this.#updates.run<Input>(target, change, options));
  }

  /**
   * Adds `by` (default 1) to an integer, and returns the sum, as a bigint beyond 2^53. A missing key counts as 0, and becomes a number in
   * the codec of the namespace. A counter that is decimal text stays text.
   */
  async increment(
    key: NamespaceKey,
    by: number | bigint = 1,
    given: IncrementOptions = {},
  ): Promise<number | bigint> {
    const at = this.keyOf(key);
    const step = checkedStep(by);
    const { cache } = this.#source();
    const options = this.#counterOptions(checkOptions(given, INCREMENT_OPTIONS));
    if (cache.connecting !== null)
      return cache.connecting.run(options, (timeoutMs) => this.increment(key, by, { ...options, timeoutMs }));
    const zero = this.#codec.zeroForShards;
    if (zero !== null && options.lease === undefined) return await cache.increment(at, step, options, zero);
    return await this.#updates.add(at, step, this.#codec, options);
  }

  /** Sets the time to live, in milliseconds; 0 deletes the key. Returns whether the key exists. */
  async expire(key: NamespaceKey, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.expire(this.keyOf(key), ttlMs, options);
  }

  /** Deletes a key. Returns whether it existed. */
  async delete(key: NamespaceKey, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.delete(this.keyOf(key), options);
  }

  /**
   * Returns the values in the order of `keys`. It reads each key separately, like `get`. With `consistency: "linearizable"`, it reads
   * like `consistentGet`, and all values are from one moment.
   */
  async getMany(
    keys: readonly NamespaceKey[],
    options?: GetOptions & { readonly consistency?: "linearizable" | "local" | undefined },
  ): Promise<(Value | null)[]> {
    if (!Array.isArray(keys)) throw new TypeError("keys must be an array");
    const { consistency = "local", ...rest } = checkOptions(options ?? {}, GET_MANY_OPTIONS);
    if (consistency !== "linearizable" && consistency !== "local")
      throw new TypeError(`consistency must be 'linearizable' or 'local', got '${consistency}'`);
    const others = options === undefined ? undefined : rest;
    if (consistency === "linearizable") {
      const names = keys.map((key) => this.keyOf(key));
      const replies = await this.#source().cache.snapshotOf(names, others);
      return names.map((name, at) => this.#valueOf(name, replies[at] ?? null));
    }
    const values: (Value | null)[] = [];
    for (let at = 0; at < keys.length; at += AT_ONCE) {
      // A local replica responds at once, so the loop would otherwise never yield.
      if (at > 0) await nextTurn(this.#source().clock);
      values.push(...(await Promise.all(keys.slice(at, at + AT_ONCE).map((key) => this.get(key, others)))));
    }
    return values;
  }

  /** Stores all entries; of duplicate keys the last wins. Not atomic: use `transaction` for that. */
  async setMany(entries: Iterable<readonly [NamespaceKey, Input]>, options: PutOptions = {}): Promise<void> {
    // A wrong key, or a value that fails the schema, is refused before anything is written.
    checkOptions(options, PUT_OPTIONS);
    const all = [...entries];
    for (const entry of all) nameArgument("a key", objectArgument("an entry", entry)[0]);
    if (this.#hasSchema)
      for (const [at, [, value]] of all.entries()) {
        if (at > 0 && at % AT_ONCE === 0) await nextTurn(this.#source().clock);
        this.#encode(value);
      }
    for (let at = 0; at < all.length; at += AT_ONCE)
      await allWrites(
        all.slice(at, at + AT_ONCE).map(([key, value]) => this.put(key, value, options)),
        at > 0,
      );
  }

  /** Like {@link CremaCache.range}, within this namespace, with decoded values. */
  async range(options?: KeyRangeOptions): Promise<KeyRangePage<Value>> {
    const decode = (key: string, stored: string): Value => this.#codec.decodeStored(key, stored);
    return await readRange(this.#source(), this.keyOf(""), decode, options);
  }

  /** Like {@link CremaCache.count}, within this namespace. */
  async count(prefix = "", options?: CallOptions): Promise<number> {
    return await countKeys(this.#source(), this.keyOf(""), prefix, options);
  }

  /** Yields the keys of the namespace that begin with `prefix`, once each, in byte order. Keys that are added or removed meanwhile may be missed. */
  async *keys(prefix = ""): AsyncGenerator<string, void> {
    const hiddenLength = this.keyOf("").length;
    for await (const key of sortedKeysUnder(this.#source(), this.keyOf(prefix)))
      yield key.slice(hiddenLength);
  }

  /**
   * Deletes the keys and cached misses under `prefix` that exist when the call begins, not atomically. Loads in flight are not stored.
   * Returns the number of deleted keys.
   */
  async clear(prefix = ""): Promise<number> {
    const start = this.keyOf(prefix);
    let removed = 0;
    const batch: string[] = [];
    const source = this.#source();
    const settle = async (): Promise<void> => {
      removed += (await allWrites(batch.splice(0).map(async (key) => source.cache.deleteBinary(key)))).filter(
        Boolean,
      ).length;
    };
    try {
      // A load that ends during the first walk leaves a value for the second one, or a remembered miss for the third.
      for (const walk of [guardedKeysUnder, keysUnder, guardedKeysUnder]) {
        for await (const key of walk(source, start)) if (batch.push(key) === AT_ONCE) await settle();
        await settle();
      }
    } catch (error) {
      throw removed > 0 ? afterWrites(error) : error;
    }
    return removed;
  }

  /** Like {@link CremaCache.getOrSet}, within this namespace. */
  getOrSet(key: NamespaceKey, load: Load<Input, Value>, options?: GetOrSetOptions): Promise<Value>;
  /** Like {@link CremaCache.getOrSet}, for a loader that returns null or undefined for a missing row. */
  getOrSet<Missing extends null | undefined>(
    key: NamespaceKey,
    load: Load<Input | Missing, Value>,
    options?: GetOrSetOptions,
  ): Promise<Value | Missing | null>;
  async getOrSet(key: NamespaceKey, load: Load<Input, Value>, options: GetOrSetOptions = {}): Promise<Value> {
    return await this.#computed.getOrSet(
      this.#placeOf(key),
      load as Load<unknown> as Load<Value>,
      this.#withTtl(options),
    );
  }

  /** Like {@link CremaCache.getOrSetMany}, within this namespace. The loader receives its keys as strings. */
  async getOrSetMany(
    keys: readonly NamespaceKey[],
    load: LoadMany<Input, Value>,
    options: GetOrSetOptions = {},
  ): Promise<(Value | null)[]> {
    if (!Array.isArray(keys)) throw new TypeError("keys must be an array");
    return await this.#computed.getOrSetMany(
      Array.from(keys, (key) => nameArgument("a key", key)),
      (key) => this.#placeOf(key),
      load as LoadMany<unknown> as LoadMany<Value>,
      this.#withTtl(options),
    );
  }

  /** Like {@link CremaCache.watch} for the keys of this namespace that begin with `prefix`, with decoded values. */
  watch(prefix = "", options?: WatchOptions): Watch<TypedChange<Value>> {
    return typedWatch(openWatch(this.#source(), this.keyOf(prefix), options), this.keyOf(""), this.#decode);
  }

  /** Like {@link CremaCache.liveMap} for the keys of this namespace that begin with `prefix`, with decoded values. */
  async liveMap(prefix = "", options?: LiveMapOptions): Promise<LiveMap<Value>> {
    const hiddenLength = this.keyOf("").length;
    return await LiveMap.open(
      { source: this.#source, prefix: this.keyOf(prefix), hiddenLength, decode: this.#decode },
      options,
    );
  }

  /** Creates operations for {@link CremaCache.transaction}. One transaction may use several namespaces. */
  get operations(): NamespaceOperations<Value, Input> {
    this.#operations ??= this.#createOperations();
    return this.#operations;
  }

  #createOperations(): NamespaceOperations<Value, Input> {
    const decode = this.#decode;
    const operations: NamespaceOperations<Value, Input> = {
      get: (key) => ({ type: "get", key: this.keyOf(key), decode }),
      getVersioned: (key) => ({ type: "getVersioned", key: this.keyOf(key), decode }),
      put: (key, value, options = {}) => ({
        ...this.#withTtl(checkOptions(options, PUT_OPERATION_OPTIONS)),
        type: "put",
        key: this.keyOf(key),
        // The bytes are copied, because a codec may reuse its buffer for the next operation.
        value: bytesFromBinary(binaryOf(this.#encode(value))),
      }),
      increment: (key, by = 1, options = {}) => ({
        ...this.#counterOptions(checkOptions(options, INCREMENT_OPERATION_OPTIONS)),
        type: "increment",
        key: this.keyOf(key),
        by: checkedStep(by),
        codec: this.#codec,
      }),
      delete: (key) => ({ type: "delete", key: this.keyOf(key) }),
      ifVersion: (key, version) => ({ type: "ifVersion", key: this.keyOf(key), version }),
    };
    limitArguments<NamespaceOperations<unknown>>(operations, {
      sync: { get: 1, getVersioned: 1, put: 3, increment: 3, delete: 1, ifVersion: 2 },
      async: {},
    });
    return operations;
  }

  /** Adds the time to live of a new counter, unless `given` has a lease. */
  #counterOptions(given: IncrementOptions): IncrementOptions {
    return given.lease === undefined
      ? { ttlMs: this.#source().cache.defaultTtlMs, ...this.#ttl, ...given }
      : given;
  }

  /** Adds the default time to live, unless `given` names another or keeps the current one. */
  #withTtl<Options extends PutOptions>(given: Options): Options {
    const options = readOptions(given ?? {}, PUT_OPTIONS) as Options;
    return options.keepTtl || options.lease !== undefined ? options : { ...this.#ttl, ...options };
  }

  #placeOf(key: NamespaceKey): Place<Value> {
    return {
      name: nameArgument("a key", key),
      key: this.keyOf(key),
      encode: this.#encode,
      validate: this.#hasSchema ? (value) => this.#codec.validate(value) : undefined,
      decode: (at, stored) => this.#codec.decodeStored(at, stored),
      near: this.#near,
    };
  }
}

limitArguments<Namespace<unknown>>(Namespace.prototype, {
  sync: { keyOf: 1, peek: 1, keys: 1, watch: 2 },
  async: {
    clear: 1,
    range: 1,
    count: 2,
    get: 2,
    consistentGet: 2,
    getVersioned: 2,
    delete: 2,
    getMany: 2,
    setMany: 2,
    liveMap: 2,
    put: 3,
    update: 3,
    increment: 3,
    expire: 3,
    getOrSet: 3,
    getOrSetMany: 3,
    cas: 4,
  },
});
