/** The API that both embedded stores have. It checks arguments, and leaves memory and threads to the engine. */

import { Buffer } from "node:buffer";
import { types } from "node:util";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_COUNT, limitArguments } from "../../requests/contracts/argument-counts.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { checkArray, checkedInteger, checkStep, collectEntries } from "./arguments.ts";
import type { CodecOptions } from "./codecs.ts";
import { StoreHash } from "./collections/store-hash.ts";
import { StoreList } from "./collections/store-list.ts";
import { StoreSession } from "./collections/store-session.ts";
import { StoreSet } from "./collections/store-set.ts";
import { StoreSortedSet } from "./collections/store-sorted-set.ts";
import { sweepExpired } from "./engine/cleaning.ts";
import { Field } from "./engine/control.ts";
import type { Engine } from "./engine/engine.ts";
import { type Key, retainedKey } from "./engine/key.ts";
import type { NoValue } from "./engine/operations.ts";
import * as operations from "./engine/operations.ts";
import { NEVER } from "./engine/record.ts";
import { clear } from "./engine/repair.ts";
import { defaultExpiry, type Stripe } from "./engine/stripe.ts";
import { ANY_VERSION, DONE, KEEP_EXPIRY, NO_ROOM, PRESENT, Write } from "./engine/write.ts";
import { binaryKeys, statsOf } from "./inspection.ts";
import { GROUP_KEYS } from "./kernel/scratch.ts";
import {
  type AnyLoad,
  type NullableLoadOptions,
  resolveStoreLoadOptions,
  type StoreLoad,
  type StoreLoadOptions,
} from "./loads.ts";
import {
  checkedTtl,
  expiryAfter,
  expiryOption,
  SET_OPTIONS,
  type SetOptions,
  type StoreSettings,
  type TtlOptions,
} from "./options.ts";
import { PackedValues } from "./packed-values.ts";
import { type PartData, splitStore } from "./part-data.ts";
import { PlainReads, type ValueReader } from "./plain-reads.ts";
import { StoreCore, TYPE_NAMES, wrongType } from "./store-core.ts";
import type {
  MaintainOptions,
  PreparedKey,
  Routing,
  StoredType,
  StoreKey,
  StoreStats,
  StoreValue,
  VersionedValue,
} from "./store-types.ts";
import { sourceOf, textOf } from "./text.ts";
import { TypedStore } from "./typed-store.ts";

/** The synchronous API of {@link LocalStore} and {@link SharedStore}. Each call on one key is atomic. */
export abstract class EmbeddedStore {
  /** @internal */
  protected readonly core: StoreCore;
  readonly #write = new Write();
  readonly #reads: PlainReads;

  /** @internal */
  protected constructor(engine: Engine, settings: StoreSettings) {
    this.core = new StoreCore(engine, settings);
    this.#reads = new PlainReads(this.core);
  }

  /** The number of keys, including expired ones that are not yet removed. */
  get size(): number {
    const { engine } = this.core;
    let size = 0;
    for (const stripe of engine.stripes)
      size += engine.inspect(stripe, ({ state }) => state.get(Field.ENTRIES));
    return size;
  }

  /** Returns the value decoded as UTF-8, or null if the key does not exist. */
  get(key: StoreKey): string | null {
    return this.#reads.text(key);
  }

  /** Returns a copy of the value, or null. */
  getBytes(key: StoreKey): Uint8Array | null {
    return this.#reads.bytes(key);
  }

  /**
   * Copies the value to the start of `target` and returns its length, or -1 if the key does not exist. A result greater than
   * `target.length` means that the value did not fit and was not copied. A shared store may also change other bytes of `target`.
   */
  getInto(key: StoreKey, target: Uint8Array): number {
    if (!(target instanceof Uint8Array || types.isUint8Array(target)))
      throw new TypeError("target must be a Uint8Array");
    return this.#reads.into(key, target);
  }

  /**
   * Returns a read-only view of the value, or null. It is valid until the next call for views, write, `maintain` or `close` on this
   * object, and may be passed to that write. A shared store, and any store for a value that is not contiguous, copies to a reused buffer.
   */
  getView(key: StoreKey): Uint8Array | null {
    const { views } = this.core;
    views.begin();
    const view = this.#reads.one(key, views.read);
    views.track([view]);
    return view;
  }

  /** Returns the value as text with its version and time to live, or null. */
  getVersioned(key: StoreKey): VersionedValue<string> | null {
    return this.#getVersioned(key, operations.readText);
  }

  /** Returns a copy of the value with its version and time to live, or null. */
  getVersionedBytes(key: StoreKey): VersionedValue<Uint8Array> | null {
    return this.#getVersioned(key, operations.readBytes);
  }

  /** Returns the values as text, in the order of `keys`. As with Redis' `MGET`, a key of another type counts as missing. */
  getMany(keys: readonly StoreKey[]): (string | null)[] {
    checkArray("keys", keys);
    return this.#reads.many(keys, operations.readText);
  }

  /** As `getMany`, but returns copies of the bytes. */
  getManyBytes(keys: readonly StoreKey[]): (Uint8Array | null)[] {
    checkArray("keys", keys);
    return this.#reads.many(keys, operations.readBytes);
  }

  /** As `getMany`, but returns views as `getView` does. All are valid together. */
  getManyViews(keys: readonly StoreKey[]): (Uint8Array | null)[] {
    checkArray("keys", keys);
    const { views } = this.core;
    const stableKeys = keys.map((key) => views.stable(key));
    views.begin();
    const found = this.#reads.many(stableKeys, views.read);
    views.track(found);
    return found;
  }

  /** As `getMany`, but copies the values into one buffer. Returns `into`. Throws `RangeError` if its target is too small. */
  getPacked(keys: readonly StoreKey[], into: PackedValues = new PackedValues()): PackedValues {
    checkArray("keys", keys);
    if (!(into instanceof PackedValues)) throw new TypeError("into must be a PackedValues");
    this.#reads.packed(keys, into);
    return into;
  }

  /** With `nullTtlMs`, `load` may return null or undefined for a missing row. */
  getOrSet(
    key: StoreKey,
    load: StoreLoad<string | null | undefined>,
    options: NullableLoadOptions,
  ): Promise<string | null>;
  /**
   * Returns the value as text, or calls `load` and stores its result. Concurrent calls on this object share one load. A write or deletion
   * of the key wins over a load in flight. Rejects with the error of `load`, `CREMA_TIMEOUT` or `CREMA_ABORTED`, and with `TypeError` inside
   * the loader of the same key.
   */
  getOrSet(key: StoreKey, load: StoreLoad<string>, options?: StoreLoadOptions): Promise<string>;
  async getOrSet(key: StoreKey, load: AnyLoad, options?: StoreLoadOptions): Promise<string | null> {
    const found = await this.#getOrLoad(key, load, options);
    return found && Buffer.from(found.buffer, found.byteOffset, found.length).toString();
  }

  /** With `nullTtlMs`, `load` may return null or undefined for a missing row. */
  getOrSetBytes(
    key: StoreKey,
    load: StoreLoad<StoreValue | null | undefined>,
    options: NullableLoadOptions,
  ): Promise<Uint8Array | null>;
  /** As `getOrSet`, but returns a copy of the bytes. */
  getOrSetBytes(key: StoreKey, load: StoreLoad<StoreValue>, options?: StoreLoadOptions): Promise<Uint8Array>;
  async getOrSetBytes(key: StoreKey, load: AnyLoad, options?: StoreLoadOptions): Promise<Uint8Array | null> {
    return this.#getOrLoad(key, load, options);
  }

  /** Returns whether the key exists. This does not count as a use for eviction. */
  has(key: StoreKey): boolean {
    const { core } = this;
    return core.engine.read(core.key(key), operations.readExistence, undefined);
  }

  /** Returns the type of the key's value, or null. */
  type(key: StoreKey): StoredType | null {
    const found = this.core.engine.read(this.core.key(key), operations.readMetadata, undefined);
    return found === null ? null : (TYPE_NAMES[found.type] as StoredType);
  }

  /** Returns the remaining time to live in milliseconds, `Infinity` if the key does not expire, or null if it does not exist. */
  ttl(key: StoreKey): number | null {
    const found = this.core.engine.read(this.core.key(key), operations.readMetadata, undefined);
    return found === null ? null : remainingMs(found.expiresAtMs);
  }

  /** Stores a value in place of whatever the key holds. Returns false if a condition was not met. */
  set(key: StoreKey, value: StoreValue, options?: SetOptions): boolean {
    if (options === undefined) return this.#replace(key, value, undefined);
    const { ttlMs, keepTtl, ifAbsent, ifPresent } = checkOptions(options, SET_OPTIONS);
    if (ifAbsent && ifPresent) throw new TypeError("ifAbsent and ifPresent are mutually exclusive");
    if (keepTtl && ttlMs !== undefined) throw new TypeError("keepTtl and ttlMs are mutually exclusive");
    if (!(keepTtl || ifAbsent || ifPresent)) return this.#replace(key, value, ttlMs);
    const expiresAtMs = keepTtl
      ? KEEP_EXPIRY
      : ttlMs === undefined
        ? this.#defaultExpiry
        : expiryAfter(ttlMs);
    return this.#put(key, value, expiresAtMs, ifAbsent ? 0 : ifPresent ? PRESENT : ANY_VERSION);
  }

  /**
   * Stores entries in their order, with one sync of the log for each 64 MiB. All are checked before the first is stored. If the store
   * becomes full, the entries before remain, and the `CREMA_CAPACITY` error is `ambiguous`.
   */
  setMany(entries: Iterable<readonly [StoreKey, StoreValue]>, options?: TtlOptions): void {
    const { core } = this;
    const expiresAtMs = expiryOption(options, this.#defaultExpiry);
    const keys: StoreKey[] = [];
    const sources: StoreValue[] = [];
    let keyBytes = 0;
    for (const [key, value] of collectEntries(entries)) {
      const staged = core.key(key);
      core.admit(staged);
      keyBytes += staged.byteLength;
      keys.push(core.views.stable(key));
      sources.push(this.#checkedSource(value));
    }
    const { group } = this.#reads;
    const engine = core.beginWrites(keys.length, keyBytes);
    let stored = 0;
    for (; stored < keys.length; stored++) {
      core.persistence?.continueWrites();
      if (stored % GROUP_KEYS === 0) group.load(engine, keys, stored);
      const write = this.#writeOf(sources[stored] as StoreValue, expiresAtMs, ANY_VERSION);
      if (engine.write(group.keys[stored % GROUP_KEYS] as Key, operations.put, write) === NO_ROOM) break;
    }
    this.#write.value = "";
    core.endWrites();
    if (stored === keys.length) return;
    const error = engine.capacityError();
    if (stored === 0) throw error;
    throw new CremaError(error.code, `${error.message}; the first ${stored} entries were stored`, {
      ambiguous: true,
    });
  }

  /**
   * Stores a value if the key has `expectedVersion`, where 0 means that it does not exist. Returns the new version, or null.
   * The expiry stays unless `ttlMs` is given.
   */
  cas(key: StoreKey, expectedVersion: number, value: StoreValue, options?: TtlOptions): number | null {
    checkedInteger("expectedVersion", expectedVersion, 0, Number.MAX_SAFE_INTEGER);
    // `#write` is not reused here, because a write from `onEviction` would overwrite its version.
    const write = new Write();
    return this.#put(key, value, expiryOption(options, KEEP_EXPIRY), expectedVersion, write)
      ? write.version
      : null;
  }

  /**
   * Adds to a 64-bit integer in decimal form, and returns the sum; a bigint beyond 2^53. A missing key counts as 0, and only
   * then `ttlMs` applies. Throws `CREMA_WRONG_TYPE` for another value or an overflow.
   */
  increment(key: StoreKey, by: number | bigint = 1, options?: TtlOptions): number | bigint {
    checkStep(by);
    const write = new operations.Increment();
    write.by = by;
    write.firstExpiryMs = expiryOption(options, this.#defaultExpiry);
    const staged = this.core.key(key);
    this.core.admit(staged);
    this.core.write(staged, operations.increment, write);
    if (typeof write.result !== "string") return write.result;
    if (write.result === "overflow")
      throw new CremaError("CREMA_WRONG_TYPE", "the sum would not fit 64 bits");
    if (write.result === "wrong-type") throw wrongType("string");
    throw new CremaError("CREMA_WRONG_TYPE", "the value is not a 64-bit integer");
  }

  /** Deletes a key of any type. Returns whether it existed. */
  delete(key: StoreKey): boolean {
    const staged = this.core.key(key);
    this.core.loads.invalidate(staged);
    const outcome = this.core.beginRemovals().write(staged, operations.remove, undefined);
    this.core.endRemovals();
    return outcome === DONE;
  }

  /** Sets the time to live of a key of any type; 0 removes it. Returns whether the key exists. */
  expire(key: StoreKey, ttlMs: number): boolean {
    const expiresAtMs = expiryAfter(ttlMs);
    return this.core.write(this.core.key(key), operations.expire, expiresAtMs);
  }

  /** Removes the time to live. Returns whether the key had one. */
  persist(key: StoreKey): boolean {
    return this.core.write(this.core.key(key), operations.persist, undefined);
  }

  /** Yields the keys as text, in no particular order. A key that exists throughout is yielded exactly once, whatever is written meanwhile. */
  *keys(): Generator<string, void> {
    for (const key of binaryKeys(() => this.core.engine)) yield textOf(key);
  }

  /** As `keys`, for keys that may not be UTF-8. */
  *keyBytes(): Generator<Uint8Array, void> {
    for (const key of binaryKeys(() => this.core.engine)) yield new Uint8Array(Buffer.from(key, "latin1"));
  }

  /** Deletes all keys. A shared store does so stripe by stripe, and may keep keys that are written meanwhile. */
  clear(): void {
    const { engine, views, persistence, decoded, loads, removals } = this.core;
    views.end();
    // Entries that have expired are reported, not deleted.
    if (removals !== null) this.#removeExpired();
    persistence?.clear();
    for (const stripe of engine.stripes) engine.exclusive(stripe, clear);
    engine.context.pool.trim();
    decoded.clear();
    loads.invalidateAll();
    removals?.deliver();
  }

  /** Encodes and hashes a key once, for a key that is used often. */
  prepare(key: StoreKey): PreparedKey {
    this.core.checkOpen();
    return retainedKey(this.core.key(key));
  }

  /** Returns a view of this store that converts values with a codec. */
  typed<Value>(options?: CodecOptions<Value>): TypedStore<Value> {
    return new TypedStore(this, options);
  }

  /** Returns the hash at a key. Like all collections, it exists while it has members. */
  hash<Value = string>(key: StoreKey, options?: CodecOptions<Value>): StoreHash<Value> {
    return new StoreHash(this.core, key, options);
  }

  /** Returns the list at a key. */
  list<Value = string>(key: StoreKey, options?: CodecOptions<Value>): StoreList<Value> {
    return new StoreList(this.core, key, options);
  }

  /** Returns the set at a key. */
  valueSet<Value = string>(key: StoreKey, options?: CodecOptions<Value>): StoreSet<Value> {
    return new StoreSet(this.core, key, options);
  }

  /** Returns the sorted set at a key. */
  sortedSet<Value = string>(key: StoreKey, options?: CodecOptions<Value>): StoreSortedSet<Value> {
    return new StoreSortedSet(this.core, key, options);
  }

  /** Returns the session at a key: named chunks of bytes that expire and are evicted together. */
  session(key: StoreKey): StoreSession {
    return new StoreSession(this.core, key);
  }

  /**
   * Removes expired keys, compacts, shrinks the index and advances a snapshot. Writes do the necessary part of this
   * themselves; call it to free memory in an idle store. Returns false if the budget ended before the work.
   */
  maintain(options: MaintainOptions = {}): boolean {
    checkOptions(options, { budgetMs: true });
    const { budgetMs = Number.POSITIVE_INFINITY } = options;
    if (typeof budgetMs !== "number" || !(budgetMs >= 0))
      throw new RangeError(`budgetMs must be >= 0, got ${budgetMs}`);
    const deadline = performance.now() + budgetMs;
    const hasTime = (): boolean => performance.now() < deadline;
    const engine = this.core.beginRemovals();
    const nowMs = Date.now();
    const isDone = engine.stripes.every((stripe) => {
      while (engine.reclaimer.maintain(stripe, nowMs)) if (!hasTime()) return false;
      return true;
    });
    engine.context.pool.trim();
    this.core.endRemovals();
    return isDone && (this.core.persistence?.continueSnapshot(hasTime) ?? true);
  }

  /**
   * Copies all keys, with their types and expiries, into `count` parts for {@link LocalStore.importPart}. The store stays as it is. Keys
   * that other threads write meanwhile may be missed.
   */
  split(count: number, routing: Routing = "key"): PartData[] {
    return splitStore(this.core.engine, count, routing);
  }

  /** Returns sizes and counters. */
  stats(): StoreStats {
    const { engine, part, persistence } = this.core;
    const { hits, misses } = this.#reads;
    return { ...statsOf(engine), hits, misses, part, log: persistence?.stats() ?? null };
  }

  /**
   * Closes this object; later calls throw `CREMA_CLOSED`. A persistent store syncs its log and releases its directory. A
   * shared store lives on in other threads. Idempotent.
   */
  close(): void {
    this.core.close();
  }

  /** Closes the store at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  get #defaultExpiry(): number {
    return defaultExpiry(this.core.engine.context);
  }

  #getOrLoad(
    key: StoreKey,
    load: AnyLoad,
    options: StoreLoadOptions | undefined,
  ): Uint8Array | Promise<Uint8Array | null> {
    if (typeof load !== "function") throw new TypeError("load must be a function");
    const terms = resolveStoreLoadOptions(options);
    const found = this.getBytes(key);
    if (found !== null) return found;
    const retained = retainedKey(this.core.key(key));
    this.core.checkOwner(retained);
    const read = (): Uint8Array | null => this.getBytes(retained);
    // The condition protects a value that another thread has stored.
    const store = (value: Uint8Array, ttlMs: number | undefined): void =>
      void this.#put(retained, value, ttlMs === undefined ? this.#defaultExpiry : expiryAfter(ttlMs), 0);
    return this.core.loads.obtain({ key: retained, read, store }, load, terms);
  }

  #removeExpired(): void {
    const engine = this.core.beginRemovals();
    const nowMs = Date.now();
    for (const stripe of engine.stripes)
      while (engine.exclusive(stripe, () => sweepExpired(stripe, nowMs, Number.POSITIVE_INFINITY)));
    this.core.persistence?.endRemovals();
  }

  /** An unconditional write, which the kernel may do in place. The kernel takes a time to live, so that the clock is read only once. */
  #replace(key: StoreKey, value: StoreValue, ttlMs: number | undefined): boolean {
    const { kernel, context } = this.core.engine;
    const lifetimeMs = ttlMs === undefined ? context.defaultTtlMs : checkedTtl(ttlMs);
    const source = this.#checkedSource(value);
    if (kernel?.overwrite(key, source, lifetimeMs)) {
      this.core.views.end();
      return true;
    }
    const expiresAtMs = lifetimeMs === 0 ? NEVER : Date.now() + lifetimeMs;
    return this.#putSource(key, source, expiresAtMs, ANY_VERSION, this.#write);
  }

  #put(
    key: StoreKey,
    value: StoreValue,
    expiresAtMs: number,
    ifVersion: number,
    write = this.#write,
  ): boolean {
    return this.#putSource(key, this.#checkedSource(value), expiresAtMs, ifVersion, write);
  }

  #putSource(
    key: StoreKey,
    source: StoreValue,
    expiresAtMs: number,
    ifVersion: number,
    write: Write,
  ): boolean {
    const { core } = this;
    this.#writeOf(source, expiresAtMs, ifVersion, write);
    const staged = core.key(key);
    core.admit(staged);
    const isDone = core.write(staged, operations.put, write);
    write.value = "";
    return isDone;
  }

  #checkedSource(value: StoreValue): StoreValue {
    const source = sourceOf(value);
    this.core.engine.checkLength(source.length);
    return this.core.views.stable(source);
  }

  #writeOf(source: StoreValue, expiresAtMs: number, ifVersion: number, write = this.#write): Write {
    write.value = source;
    write.isAscii = typeof source === "string";
    write.expiresAtMs = expiresAtMs;
    write.ifVersion = ifVersion;
    return write;
  }

  #getVersioned<Value>(key: StoreKey, read: ValueReader<Value>): VersionedValue<Value> | null {
    const reader = (stripe: Stripe, record: number): VersionedValue<Value> | NoValue => {
      const value = read(stripe, record);
      const found = operations.readMetadata(stripe, record);
      if (typeof value === "number" || found === null) return value as NoValue;
      const ttlMs = found.expiresAtMs === NEVER ? null : remainingMs(found.expiresAtMs);
      return { value, version: found.version, ttlMs };
    };
    return this.#reads.one(key, reader);
  }
}

limitArguments(EmbeddedStore.prototype, {
  sync: {
    close: ANY_COUNT,
    keys: 0,
    keyBytes: 0,
    clear: 0,
    stats: 0,
    get: 1,
    getBytes: 1,
    getView: 1,
    getVersioned: 1,
    getVersionedBytes: 1,
    getMany: 1,
    getManyBytes: 1,
    getManyViews: 1,
    has: 1,
    type: 1,
    ttl: 1,
    delete: 1,
    persist: 1,
    prepare: 1,
    typed: 1,
    session: 1,
    maintain: 1,
    getInto: 2,
    getPacked: 2,
    setMany: 2,
    expire: 2,
    hash: 2,
    list: 2,
    valueSet: 2,
    sortedSet: 2,
    split: 2,
    set: 3,
    increment: 3,
    cas: 4,
  },
  async: { getOrSet: 3, getOrSetBytes: 3 },
});

/** Returns the remaining time to live. It is at least 1, because the key had not expired when it was read. */
function remainingMs(expiresAtMs: number): number {
  return Math.max(1, expiresAtMs - Date.now());
}
