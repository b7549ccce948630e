/**
 * The cache as programs use it, whether they are a member of the cluster or a client of it. Everything that is built on keys is here once, for
 * both.
 */
// @public

import { isBytes } from "../../foundation/base/arguments.ts";
import { withCallerStack } from "../../foundation/base/caller-stack.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import {
  CALL_OPTIONS,
  type CallOptions,
  type CasOptions,
  checkOptions,
  type GetOptions,
  INCREMENT_OPTIONS,
  type IncrementOptions,
  type PutOptions,
  readOptions,
  type TransactionOptions,
} from "../../requests/contracts/call-options.ts";
import type { Lease } from "../../requests/contracts/lease.ts";
import type { Tracer } from "../../requests/contracts/tracing.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { ChangeFeed, ChangeOptions } from "../../streams/changes/change-feed.ts";
import type { Changes } from "../../streams/changes/stream/changes.ts";
import type { Watch, WatchOptions } from "../../streams/changes/watch-reader.ts";
import type { Watches } from "../../streams/changes/watches.ts";
import type { CacheStats } from "./cache-api.ts";
import { type CacheValue, checkedStep, type Versioned } from "./cache-values.ts";
import type { CollectionOptions } from "./collections/collection.ts";
import { Hash } from "./collections/hash.ts";
import { List } from "./collections/list.ts";
import { SortedSet } from "./collections/sorted-set.ts";
import { Stream } from "./collections/stream.ts";
import type { StreamOptions } from "./collections/stream-entry.ts";
import { ValueSet } from "./collections/value-set.ts";
import type { GetOrSetOptions, LoadMany } from "./computed/computed-options.ts";
import { ComputedValues, type Load, type Place } from "./computed/computed-values.ts";
import { invalidateTag } from "./computed/tags.ts";
import { runTransaction } from "./counter-transactions.ts";
import { type DataSource, openWatch } from "./data-source.ts";
import { countKeys, type KeyRangeOptions, type KeyRangePage, readRange } from "./key-ranges.ts";
import { KeyUpdates, type UpdateOptions, type Updater } from "./key-updates.ts";
import { LiveMap, type LiveMapOptions } from "./live-map.ts";
import { Election, type ElectionOptions, type Leader, leaderOf } from "./locks/election.ts";
import { HeldLease, type LeaseOptions } from "./locks/held-lease.ts";
import { type LeaderWatchOptions, watchLeader } from "./locks/leader-watch.ts";
import { Lock, type LockOptions, type TryLockOptions } from "./locks/lock.ts";
import { Namespace, type NamespaceOptions } from "./namespace.ts";
import { NearCaches } from "./near/near-caches.ts";
import { RateLimit, type RateLimitOptions } from "./rate-limit.ts";
import type { Operation, ResultsOf } from "./transaction-operations.ts";
import { decodeText } from "./typed-watch.ts";
import { decodeExactText, decodePacked, ValueCodec } from "./value-codec.ts";
import type { StandardSchema } from "./value-schema.ts";

/** What answers the calls. */
export interface CacheSource extends DataSource {
  readonly router: DataSource["router"] & { tracer: Tracer | null };
  readonly watches: Watches;
  readonly changes: Changes;
}

/** The data API that {@link CremaNode} and {@link CremaClient} share. Writes are linearizable and applied exactly once. */
export abstract class CremaCache {
  readonly #source: () => CacheSource;
  readonly #computed: ComputedValues;
  readonly #updates: KeyUpdates;
  readonly #near: NearCaches;
  #tracer: Tracer | null = null;

  /** `source` is asked for each call: a node may get another life meanwhile. */
  protected constructor(source: () => CacheSource) {
    this.#source = () => {
      const current = source();
      if (current.router.tracer !== this.#tracer) current.router.tracer = this.#tracer;
      return current;
    };
    this.#computed = new ComputedValues(this.#source);
    this.#updates = new KeyUpdates(this.#source);
    this.#near = new NearCaches(this.#source);
  }

  /** Sets the tracer for all requests, or removes it with null. Used by `crema-node/opentelemetry`. @internal */
  traceWith(tracer: Tracer | null): void {
    this.#tracer = tracer;
    this.#source();
  }

  /** Stores a value. Returns the new version, or null if `ifAbsent` or `ifPresent` failed. Rejects with CREMA_LEASE_ENDED if its `lease` has. */
  put(key: string, value: CacheValue, options?: PutOptions): Promise<{ version: number } | null> {
    return this.#source().cache.put(key, value, options);
  }

  /** Stores a value that expires after `ttlMs` milliseconds. Returns the new version. */
  putWithTtl(
    key: string,
    value: CacheValue,
    ttlMs: number,
    options?: CallOptions,
  ): Promise<{ version: number } | null> {
    return this.#source().cache.putWithTtl(key, value, ttlMs, options);
  }

  /**
   * Reads the local or nearest replica, and returns null if the key does not exist. The value may miss the writes of
   * the last 5 seconds, but is never uncommitted or older than a write through this node. Rejects if no replica is
   * known to be that current, as during a partition, unless `allowStale` is set.
   */
  get(key: string, options?: GetOptions): Promise<string | null> {
    return this.#source().cache.get(key, options);
  }

  /** Like `get`, but returns bytes. */
  getBytes(key: string, options?: GetOptions): Promise<Uint8Array | null> {
    return this.#source().cache.getBytes(key, options);
  }

  /**
   * Reads the local replica synchronously. Returns null if the key does not exist. Returns undefined if there is no
   * local replica, or it lacks a write through this node or may be more than 5 seconds behind; use `get` then.
   * Throws CREMA_KEY_INVALID, CREMA_NOT_READY, CREMA_BUSY or CREMA_CLOSED.
   */
  peek(key: string): string | null | undefined {
    return this.#source().cache.peek(key);
  }

  /** Like `peek`, but returns bytes. */
  peekBytes(key: string): Uint8Array | null | undefined {
    return this.#source().cache.peekBytes(key);
  }

  /**
   * Reads linearizably: the value is never older than a write acknowledged before the call. Returns null if the key
   * does not exist.
   */
  consistentGet(key: string, options?: CallOptions): Promise<string | null> {
    return this.#source().cache.consistentGet(key, options);
  }

  /** Like `consistentGet`, but returns bytes. */
  consistentGetBytes(key: string, options?: CallOptions): Promise<Uint8Array | null> {
    return this.#source().cache.consistentGetBytes(key, options);
  }

  /** Reads linearizably, with the version and the remaining time to live. */
  getVersioned(key: string, options?: CallOptions): Promise<Versioned | null> {
    return this.#source().cache.getVersioned(key, options);
  }

  /** Deletes a key. Returns whether it existed. */
  delete(key: string, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.delete(key, options);
  }

  /**
   * Stores `value` if the key has `expectedVersion` (0: the key does not exist), and otherwise returns null. Keeps the
   * expiry and the lease unless `ttlMs` or `lease` is given.
   */
  cas(
    key: string,
    expectedVersion: number,
    value: CacheValue,
    options?: CasOptions,
  ): Promise<{ version: number } | null> {
    return this.#source().cache.cas(key, expectedVersion, value, options);
  }

  /**
   * Atomically replaces the text at `key` by the result of `change`, and returns it. After a conflict it calls `change` again, until
   * `timeoutMs` ends the call with CREMA_TIMEOUT. An error of `change` leaves the key unchanged. A write that fails is never repeated.
   * Rejects with CREMA_WRONG_TYPE if the value is not UTF-8.
   */
  async update(key: string, change: Updater<string>, options?: UpdateOptions): Promise<string> {
    const target = { key, decode: decodeExactText, encode: (text: string) => text };
    return decodeText(key, await this.#updates.run(target, change, options));
  }

  /** Adds `by` (default 1) to an integer; a missing key counts as 0. Returns the sum, as a bigint beyond 2^53. */
  increment(key: string, by?: number | bigint, options?: IncrementOptions): Promise<number | bigint> {
    if (options?.lease != null) return this.#incrementLeased(key, by, options);
    return this.#source().cache.increment(key, by, options);
  }

  async #incrementLeased(
    key: string,
    by: number | bigint = 1,
    given: IncrementOptions = {},
  ): Promise<number | bigint> {
    const options = checkOptions(given, INCREMENT_OPTIONS);
    return await this.#updates.add(key, checkedStep(by), new ValueCodec(this.#source), options, "0");
  }

  /**
   * Applies all `operations` atomically and in order, on keys of any shards, or none of them. Returns null if a version in `ifVersions`
   * differs, or if a lock, lease or job that an operation names is not held. Rejects if an operation is refused, such as `increment` of a
   * non-integer.
   */
  transaction<const Operations extends readonly Operation[]>(
    operations: Operations,
    options?: TransactionOptions,
  ): Promise<ResultsOf<Operations> | null> {
    return runTransaction(
      this.#source,
      this.#updates,
      operations,
      options,
    ) as Promise<ResultsOf<Operations> | null>;
  }

  /** Sets the time to live, in milliseconds. Returns whether the key exists. */
  expire(key: string, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.expire(key, ttlMs, options);
  }

  /** Returns whether the key exists. Linearizable. */
  contains(key: string, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.contains(key, options);
  }

  /**
   * Deletes all keys of Redis database 0, which this API uses, and returns their number. It is atomic across
   * shards.
   */
  clear(options?: CallOptions): Promise<number> {
    return this.#source().cache.clear(options);
  }

  /**
   * Returns keys in byte order, with their text values and versions. Each key is read linearizably, but not all at one moment. Pages
   * that continue with `after` neither miss nor repeat a key that stays. The first listing makes the nodes build an index.
   */
  async range(options?: KeyRangeOptions): Promise<KeyRangePage<string>> {
    return await readRange(this.#source(), "", (_key, stored) => textFromBinary(stored), options);
  }

  /** Returns the number of keys that begin with `prefix`. */
  async count(prefix = "", options?: CallOptions): Promise<number> {
    return await countKeys(this.#source(), "", prefix, options);
  }

  /** Returns the number of keys in Redis database 0 of the cluster. */
  entryCount(options?: CallOptions): Promise<number> {
    return this.#source().cache.entryCount(options);
  }

  /** Returns the number and size of the keys, in total and per shard. */
  stats(options?: CallOptions): Promise<CacheStats> {
    return this.#source().cache.stats(options);
  }

  /**
   * Yields every change under `prefix`, in order per shard, once `started` has resolved. Ends when the node closes.
   * It continues through deployments, failovers, splits and merges. Fails with CREMA_WATCH_LAGGED rather than miss a change, and with
   * CREMA_BUSY if there are too many watches.
   */
  watch(prefix: string, options?: WatchOptions): Watch {
    return openWatch(this.#source(), prefix, options);
  }

  /**
   * Returns a read-only map of the text values under `prefix`, which follows their changes until it is closed. After a lag or an outage it
   * loads them again by itself.
   */
  liveMap(prefix: string, options?: LiveMapOptions): Promise<LiveMap<string>> {
    return LiveMap.open({ source: this.#source, prefix, hiddenLength: 0, decode: decodeText }, options);
  }

  /**
   * Yields every committed change in batches that never split a transaction, and resumes from a batch's `position` through any node.
   * It continues through failovers, and fails with CREMA_CLOSED when this node or client closes. Throws for invalid options, and with
   * CREMA_CLUSTER_MISMATCH for an unrelated cluster's position.
   */
  changes(options?: ChangeOptions): ChangeFeed {
    readOptions(options ?? {}, {});
    const { cache, changes } = this.#source();
    const open = (): ChangeFeed => changes.feed(options, () => this.#source().changes);
    return cache.connecting?.deferFeed(options?.signal, open) ?? open();
  }

  /**
   * Returns a position of the change stream that includes every write acknowledged before this call. A read replica can wait for it. It
   * asks the leader of every shard, and a user needs `+position`.
   */
  async position(given: CallOptions = {}): Promise<string> {
    const options = checkOptions(given, CALL_OPTIONS);
    const { changes, cache } = this.#source();
    if (cache.connecting !== null)
      return cache.connecting.run(options, (timeoutMs) => this.position({ ...options, timeoutMs }));
    return withCallerStack(
      changes.position({
        ...options,
        timeoutMs: options.timeoutMs ?? cache.requestTimeoutMs,
      }),
    );
  }

  /** Returns a view of the keys that begin with `name:`, whose values are validated and typed by `schema`. */
  namespace<Value, Input>(
    name: string,
    options: NamespaceOptions<Value> & { readonly schema: StandardSchema<Value, Input> },
  ): Namespace<Value, Input>;
  /** Returns a view of the keys that begin with `name:`, with values of one type. */
  namespace<Value>(name: string, options?: NamespaceOptions<Value>): Namespace<Value>;
  namespace<Value>(name: string, options?: NamespaceOptions<Value>): Namespace<Value> {
    return new Namespace(name, this.#source, this.#computed, this.#updates, this.#near, options);
  }

  /** Returns the hash at `key`. It exists as long as it has a field. */
  hash<Value = string>(key: string, options?: CollectionOptions<Value>): Hash<Value> {
    return new Hash(this.#source, key, options, this.#updates);
  }

  /** Returns the list at `key`. It exists as long as it has an element. */
  list<Value = string>(key: string, options?: CollectionOptions<Value>): List<Value> {
    return new List(this.#source, key, options);
  }

  /** Returns the set at `key`. It exists as long as it has a member. */
  set<Value = string>(key: string, options?: CollectionOptions<Value>): ValueSet<Value> {
    if (typeof options === "string" || typeof options === "number" || isBytes(options))
      throw new TypeError("set(key) returns a set of values; use put(key, value) to store a value");
    return new ValueSet(this.#source, key, options);
  }

  /** Returns the sorted set at `key`. It exists as long as it has a member. */
  sortedSet<Value = string>(key: string, options?: CollectionOptions<Value>): SortedSet<Value> {
    return new SortedSet(this.#source, key, options);
  }

  /** Returns the stream at `key`, whose entries are validated and typed by `schema`. */
  stream<Fields extends object, Input extends object>(
    key: string,
    options: StreamOptions<Fields> & { readonly schema: StandardSchema<Fields, Input> },
  ): Stream<Fields, Input>;
  /** Returns the stream at `key`. */
  stream<Fields extends object>(key: string, options?: StreamOptions<Fields>): Stream<Fields>;
  stream<Fields extends object>(key: string, options?: StreamOptions<Fields>): Stream<Fields> {
    return new Stream(this.#source, key, options);
  }

  /**
   * Returns the value at `key`, or computes it with `load`, once for all concurrent callers in the cluster. The value
   * is encoded as in a `namespace` without options; null and undefined are returned but not stored. A write, deletion
   * or invalidation of the key wins over a load in flight. Rejects with the error of `load`, CREMA_TIMEOUT or
   * CREMA_ABORTED, and with `TypeError` inside the loader of the same key.
   */
  getOrSet<Value, Stale = Value>(
    key: string,
    load: Load<Value, Stale>,
    options?: GetOrSetOptions,
  ): Promise<Value> {
    return this.#computed.getOrSet(this.#placeOf<Value>(key), load as Load<Value>, options);
  }

  /**
   * Like `getOrSet` for several keys, with one call of `load` for those that have no value and that no other caller is
   * loading. Returns the values in the order of `keys`, with null for missing ones.
   */
  getOrSetMany<Value, Stale = Value>(
    keys: readonly string[],
    load: LoadMany<Value, Stale>,
    options?: GetOrSetOptions,
  ): Promise<(Value | null)[]> {
    return this.#computed.getOrSetMany(
      keys,
      (key) => this.#placeOf<Value>(key),
      load as LoadMany<Value>,
      options,
    );
  }

  #placeOf<Value>(key: string): Place<Value> {
    const { packed } = this.#source().cache;
    const encode = (value: Value): CacheValue => packed.encode(value);
    return { name: key, key, encode, decode: (_key, stored) => decodePacked(packed, stored) as Value };
  }

  /** Removes every value that `getOrSet` stored with this tag. Returns their number. */
  invalidateTag(tag: string, options?: CallOptions): Promise<number> {
    return invalidateTag(this.#source(), tag, options);
  }

  /** Returns a lease that renews itself. The keys, locks and elections that get it as an option end with it. */
  lease(options?: LeaseOptions): Promise<Lease> {
    return withCallerStack(HeldLease.open(this.#source(), options));
  }

  /**
   * Waits for the cluster-wide exclusive lock `name`. Waiters are served in request order. Rejects with CREMA_TIMEOUT
   * or CREMA_ABORTED.
   */
  lock(name: string, options?: LockOptions): Promise<Lock> {
    return Lock.acquire(this.#source(), name, "exclusive", options);
  }

  /** Takes the lock `name` without waiting. Resolves with null if others hold it or wait for it. */
  tryLock(name: string, options?: TryLockOptions): Promise<Lock | null> {
    return Lock.attempt(this.#source(), name, "exclusive", options);
  }

  /** Waits for shared use of the lock `name`. Readers exclude {@link lock}, which is the write lock, but not each other. All share one queue. */
  readLock(name: string, options?: LockOptions): Promise<Lock> {
    return Lock.acquire(this.#source(), name, "read", options);
  }

  /** Takes a {@link readLock} without waiting. Resolves with null if a writer holds the lock or waits for it. */
  tryReadLock(name: string, options?: TryLockOptions): Promise<Lock | null> {
    return Lock.attempt(this.#source(), name, "read", options);
  }

  /** Waits for one of the `permits` of the semaphore `name`, like `lock`. All users must pass the same number of permits. */
  semaphore(name: string, permits: number, options?: LockOptions): Promise<Lock> {
    return Lock.acquire(this.#source(), name, { permits }, options);
  }

  /** Takes a permit of a {@link semaphore} without waiting. Resolves with null if none is free. */
  trySemaphore(name: string, permits: number, options?: TryLockOptions): Promise<Lock | null> {
    return Lock.attempt(this.#source(), name, { permits }, options);
  }

  /** Makes this program a candidate in the election `name` until it resigns. There is one leader at a time. */
  elect(name: string, options?: ElectionOptions): Election {
    return new Election(name, this.#source, options);
  }

  /** Returns the leader of the election `name`, or null if it has none. Linearizable. A dead leader counts until its time to live ends. */
  leader(name: string, options?: CallOptions): Promise<Leader | null> {
    return leaderOf(this.#source(), name, options);
  }

  /**
   * Yields the leader of the election `name`, or null while it has none: at once, and then after each change, until `signal` aborts. A term
   * that has ended before the program asks for the next value is skipped.
   */
  watchLeader(name: string, options?: LeaderWatchOptions): AsyncGenerator<Leader | null, void> {
    return watchLeader(this.#source, name, options);
  }

  /** Returns a cluster-wide rate limit. All users must pass the same options. */
  rateLimit(name: string, options: RateLimitOptions): RateLimit {
    return new RateLimit(name, this.#source, options);
  }
}

limitArguments(CremaCache.prototype, {
  sync: {
    traceWith: 1,
    peek: 1,
    peekBytes: 1,
    changes: 1,
    watch: 2,
    namespace: 2,
    hash: 2,
    list: 2,
    set: 2,
    sortedSet: 2,
    stream: 2,
    elect: 2,
    watchLeader: 2,
    rateLimit: 2,
  },
  async: {
    clear: 1,
    entryCount: 1,
    range: 1,
    count: 2,
    stats: 1,
    position: 1,
    lease: 1,
    leader: 2,
    get: 2,
    getBytes: 2,
    consistentGet: 2,
    consistentGetBytes: 2,
    getVersioned: 2,
    delete: 2,
    transaction: 2,
    contains: 2,
    liveMap: 2,
    invalidateTag: 2,
    lock: 2,
    tryLock: 2,
    readLock: 2,
    tryReadLock: 2,
    put: 3,
    update: 3,
    increment: 3,
    expire: 3,
    getOrSet: 3,
    getOrSetMany: 3,
    semaphore: 3,
    trySemaphore: 3,
    putWithTtl: 4,
    cas: 4,
  },
});
