/**
 * The cache as programs use it, whether they are a member of the cluster or a client of it. Everything that is built on keys is here once, for
 * both.
 */
import type { CollectionOptions } from "./api/collections/collection.ts";
import { Hash } from "./api/collections/hash.ts";
import { List } from "./api/collections/list.ts";
import { SortedSet } from "./api/collections/sorted-set.ts";
import { Stream } from "./api/collections/stream.ts";
import { ValueSet } from "./api/collections/value-set.ts";
import type { GetOrSetOptions, LoadMany } from "./api/computed/computed-options.ts";
import { ComputedValues, type Load, type Place } from "./api/computed/computed-values.ts";
import type { DataSource } from "./api/data-source.ts";
import { Election, type ElectionOptions } from "./api/locks/election.ts";
import { Lock, type LockOptions, type TryLockOptions } from "./api/locks/lock.ts";
import { Namespace, type NamespaceOptions } from "./api/namespace.ts";
import { NearCaches } from "./api/near/near-caches.ts";
import { RateLimit, type RateLimitOptions } from "./api/rate-limit.ts";
import { invalidateTag } from "./api/computed/tags.ts";
import type { CacheStats } from "./api/cache-api.ts";
import type { CacheValue, Versioned } from "./api/cache-values.ts";
import type { CallOptions, PutOptions, TransactionOptions } from "./contracts/call-options.ts";
import type { Tracer } from "./contracts/tracing.ts";
import type { Operation, ResultsOf } from "./api/transaction-operations.ts";
import type { Watch, WatchOptions } from "./changes/watch-reader.ts";
import type { Watches } from "./changes/watches.ts";

/** What answers the calls. */
export interface CacheSource extends DataSource {
  readonly router: DataSource["router"] & { tracer: Tracer | null };
  readonly watches: Watches;
}

/** What {@link CremaNode} and {@link CremaClient} have in common. */
export abstract class CremaCache {
  readonly #source: () => CacheSource;
  readonly #computed: ComputedValues;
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
    this.#near = new NearCaches(this.#source);
  }

  /** For `crema-node/opentelemetry`, which draws traces of all requests. null: nobody does. */
  traceWith(tracer: Tracer | null): void {
    this.#tracer = tracer;
    this.#source();
  }

  /** @see CacheApi.put */
  put(key: string, value: CacheValue, options?: PutOptions): Promise<{ version: number } | null> {
    return this.#source().cache.put(key, value, options);
  }

  putWithTtl(
    key: string,
    value: CacheValue,
    ttlMs: number,
    options?: CallOptions,
  ): Promise<{ version: number } | null> {
    return this.#source().cache.putWithTtl(key, value, ttlMs, options);
  }

  /** Local: may be stale, never uncommitted, and never misses what was written through this node. */
  get(key: string, options?: CallOptions): Promise<string | null> {
    return this.#source().cache.get(key, options);
  }

  getBytes(key: string, options?: CallOptions): Promise<Uint8Array | null> {
    return this.#source().cache.getBytes(key, options);
  }

  /**
   * What {@link get} would find on this node, at once. null: no such key here. undefined: this node holds no replica of the key's shard, or one
   * that lacks what was written through this node; ask with `get`. Throws what `get` rejects with before it waits. @see CacheApi.peek
   */
  peek(key: string): string | null | undefined {
    return this.#source().cache.peek(key);
  }

  /** @see peek */
  peekBytes(key: string): Uint8Array | null | undefined {
    return this.#source().cache.peekBytes(key);
  }

  /** Linearizable: never older than anything acknowledged before the call. */
  consistentGet(key: string, options?: CallOptions): Promise<string | null> {
    return this.#source().cache.consistentGet(key, options);
  }

  consistentGetBytes(key: string, options?: CallOptions): Promise<Uint8Array | null> {
    return this.#source().cache.consistentGetBytes(key, options);
  }

  getVersioned(key: string, options?: CallOptions): Promise<Versioned | null> {
    return this.#source().cache.getVersioned(key, options);
  }

  delete(key: string, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.delete(key, options);
  }

  /** Stores `value` if the key's version is `expectedVersion` (0: absent); null when it is another. */
  cas(
    key: string,
    expectedVersion: number,
    value: CacheValue,
    options?: CallOptions & { readonly ttlMs?: number },
  ): Promise<{ version: number } | null> {
    return this.#source().cache.cas(key, expectedVersion, value, options);
  }

  increment(key: string, by?: number | bigint, options?: CallOptions): Promise<number | bigint> {
    return this.#source().cache.increment(key, by, options);
  }

  /**
   * Does all `operations` at one moment, in their order, or none: null when a version that `ifVersions` names is not the present one. Their keys may be
   * on any shards. Rejects when one of them is refused, as `increment` is of a text; the others are carried out all the same.
   */
  transaction<const Operations extends readonly Operation[]>(
    operations: Operations,
    options?: TransactionOptions,
  ): Promise<ResultsOf<Operations> | null> {
    return this.#source().cache.transaction(operations, options);
  }

  expire(key: string, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.expire(key, ttlMs, options);
  }

  contains(key: string, options?: CallOptions): Promise<boolean> {
    return this.#source().cache.contains(key, options);
  }

  /** Removes every key of the cluster; answers how many there were. */
  clear(options?: CallOptions): Promise<number> {
    return this.#source().cache.clear(options);
  }

  /** Keys of the whole cluster. */
  entryCount(options?: CallOptions): Promise<number> {
    return this.#source().cache.entryCount(options);
  }

  stats(options?: CallOptions): Promise<CacheStats> {
    return this.#source().cache.stats(options);
  }

  /**
   * Every change under `prefix`, in order per shard, from when `started` of the result resolves. Ends with the node, and with
   * CREMA_WATCH_LAGGED rather than leave a change out.
   */
  watch(prefix: string, options?: WatchOptions): Watch {
    return this.#source().watches.watch(prefix, options);
  }

  /** Keys that begin with `name:`, with values of one type. */
  namespace<Value>(name: string, options?: NamespaceOptions<Value>): Namespace<Value> {
    return new Namespace(name, this.#source, this.#computed, this.#near, options);
  }

  /** The hash at `key`: fields with values of one type. It is there as long as it has a field, and so are all collections. */
  hash<Value = string>(key: string, options?: CollectionOptions<Value>): Hash<Value> {
    return new Hash(this.#source, key, options);
  }

  list<Value = string>(key: string, options?: CollectionOptions<Value>): List<Value> {
    return new List(this.#source, key, options);
  }

  set<Value = string>(key: string, options?: CollectionOptions<Value>): ValueSet<Value> {
    return new ValueSet(this.#source, key, options);
  }

  sortedSet<Value = string>(key: string, options?: CollectionOptions<Value>): SortedSet<Value> {
    return new SortedSet(this.#source, key, options);
  }

  stream<Fields extends object>(key: string, options?: CollectionOptions<unknown>): Stream<Fields> {
    return new Stream(this.#source, key, options);
  }

  /**
   * The value at `key`, computed by `load` if there is none: once for all who ask at the same time, in the whole cluster. Stored as in a
   * {@link namespace} without options. null and undefined are answered, and not stored. A write, deletion or invalidation of the key wins over a load in
   * flight. Rejects with what `load` fails with, CREMA_TIMEOUT, CREMA_ABORTED, and with `TypeError` inside the loader of the same key.
   */
  getOrSet<Value>(key: string, load: Load<Value>, options?: GetOrSetOptions): Promise<Value> {
    return this.#computed.getOrSet(this.#placeOf<Value>(key), load, options);
  }

  /**
   * As {@link getOrSet} for each of `keys`, with one call of `load` for those that have no value and that no other caller is loading. Returns
   * the values in the order of `keys`, null where there is none.
   */
  getOrSetMany<Value>(
    keys: readonly string[],
    load: LoadMany<Value>,
    options?: GetOrSetOptions,
  ): Promise<(Value | null)[]> {
    return this.#computed.getOrSetMany(keys, (key) => this.#placeOf<Value>(key), load, options);
  }

  #placeOf<Value>(key: string): Place<Value> {
    const { packed } = this.#source().cache;
    const encode = (value: Value): CacheValue => packed.encode(value);
    const decode = (_key: string, bytes: Uint8Array): Value => packed.decode(bytes) as Value;
    return { name: key, key, encode, decode };
  }

  /** Removes every value that `getOrSet` has stored with this one among its `tags`; answers how many there were. */
  invalidateTag(tag: string, options?: CallOptions): Promise<number> {
    return invalidateTag(this.#source(), tag, options);
  }

  /**
   * Waits for the lock `name`, which one program in the cluster holds at a time; who asked first gets it first. Rejects with CREMA_TIMEOUT,
   * CREMA_ABORTED.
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

  /** Waits for one of `permits` that the semaphore `name` has, as for a {@link lock}. All who use it say the same number. */
  semaphore(name: string, permits: number, options?: LockOptions): Promise<Lock> {
    return Lock.acquire(this.#source(), name, { permits }, options);
  }

  /** Takes a permit of a {@link semaphore} without waiting. Resolves with null if none is free. */
  trySemaphore(name: string, permits: number, options?: TryLockOptions): Promise<Lock | null> {
    return Lock.attempt(this.#source(), name, { permits }, options);
  }

  /** Makes this program a candidate for the leader `name`, until it resigns. The cluster has one at a time. */
  elect(name: string, options?: ElectionOptions): Election {
    return new Election(name, this.#source, options);
  }

  /** A limit that all programs of the cluster share. All who use it say the same. */
  rateLimit(name: string, options: RateLimitOptions): RateLimit {
    return new RateLimit(name, this.#source, options);
  }
}
