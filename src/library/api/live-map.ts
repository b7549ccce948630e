/**
 * A local copy of the values under a prefix, which follows their changes.
 *
 * The watch starts before the values are read, so no change falls between the two. A key's version is the revision of its last change,
 * which identifies the changes that a read has already seen. If the watch fails, the map keeps its contents, starts again in the same way,
 * and reports the differences as changes.
 */

import { type AbortSignalLike, addAbortListener } from "../../foundation/base/abort-signal.ts";
import { nameOrNull } from "../../foundation/base/arguments.ts";
import { BACKOFF, Backoff } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { nextTurn, sleep } from "../../foundation/ports/clock.ts";
import { CALL_OPTIONS, checkOptions } from "../../requests/contracts/call-options.ts";
import type { RangeRow } from "../../requests/contracts/indexed-range.ts";
import { binaryFromBytes, bytesFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { WatchChange } from "../../streams/changes/watch-feed.ts";
import type { Watch } from "../../streams/changes/watch-reader.ts";
import { gaveUp, LoadWait, loadTermsOf } from "./computed/load-wait.ts";
import { type DataSource, openWatch } from "./data-source.ts";
import { rowsUnder, textOf } from "./key-ranges.ts";
import { type Listening, listening } from "./listening.ts";
import { freezeDeeply } from "./near/frozen-values.ts";
import { SizedReads } from "./sized-reads.ts";
import type { Decode } from "./typed-watch.ts";

const OPEN_TIMEOUT_MS = 30_000;
const READS_AT_ONCE = 200;
/** A change without its value needs a read. The map is not live while that takes longer than this. */
const READ_MS_MAX = 500;

/** Options of {@link Namespace.liveMap} and {@link CremaCache.liveMap}. */
export interface LiveMapOptions {
  /** Maximum wait for the first values, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Closes the map. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The events of a {@link LiveMap}, by type. */
export interface LiveMapEvents<Value> {
  /** A key has got another value. `value` is undefined if the key was removed, and `previous` if it is new. */
  readonly change: {
    readonly key: string;
    readonly value: Value | undefined;
    readonly previous: Value | undefined;
  };
  /**
   * The map may be outdated (CREMA_UNREACHABLE), it has been interrupted and starts again, or it leaves out a key whose value cannot be read or
   * decoded.
   */
  readonly error: CremaError;
}

/** @internal */
export interface LiveMapDeps<Value> {
  readonly source: () => DataSource;
  readonly prefix: string;
  /** The number of characters at the start of each full key that the map leaves out. */
  readonly hiddenLength: number;
  readonly decode: Decode<Value>;
}

interface Stored {
  readonly bytes: Uint8Array;
  readonly version: number;
}

/** A new state of one key, with all the work done that applying it needs. */
interface Update<Value> {
  readonly stored: Stored | null;
  readonly isUnchanged: boolean;
  readonly value?: Value;
  readonly error?: CremaError;
}

type Listeners<Value> = {
  readonly [Type in keyof LiveMapEvents<Value>]: Set<(event: LiveMapEvents<Value>[Type]) => void>;
};

/**
 * A read-only map of the current values under a prefix. Like a watch, it follows each write after a short delay. Readers share the values, so
 * plain objects and arrays are frozen.
 */
export class LiveMap<Value> implements ReadonlyMap<string, Value> {
  readonly #deps: LiveMapDeps<Value>;
  readonly #values = new Map<string, Value>();
  /** The encoded values, by full key. */
  readonly #stored = new Map<string, Stored>();
  /** The revision at which each shard was listed. A replica that is behind may still report earlier changes of keys that are gone. */
  readonly #listedAt = new Map<ShardId, number>();
  readonly #listeners: Listeners<Value> = { change: new Set(), error: new Set() };
  readonly #forgetSignal: () => void;
  #watch: Watch | null = null;
  /** When the read began for which the map is waiting, on the monotonic clock. */
  #readingSinceMs = Number.POSITIVE_INFINITY;
  /** Whether the watch has reported that it is no longer live. */
  #isOutdated = false;
  #state: "loading" | "live" | "closed" = "loading";

  private constructor(deps: LiveMapDeps<Value>, signal: AbortSignalLike | undefined) {
    this.#deps = deps;
    this.#forgetSignal = addAbortListener(signal, () => this.close());
  }

  /** @internal */
  static async open<Value>(deps: LiveMapDeps<Value>, options: LiveMapOptions = {}): Promise<LiveMap<Value>> {
    const terms = loadTermsOf({ timeoutMs: OPEN_TIMEOUT_MS, ...checkOptions(options, CALL_OPTIONS) });
    const what = `the values under '${deps.prefix}'`;
    if (terms.signal?.aborted === true) throw gaveUp(what, terms.signal);
    const map = new LiveMap(deps, terms.signal);
    try {
      const { first } = await new LoadWait(terms, deps.source().clock).bounded(map.#start(false), what);
      void map.#follow(first);
      return map;
    } catch (error) {
      map.close();
      throw error;
    }
  }

  /**
   * Whether the map has every write that was acknowledged more than 5 seconds ago, as the leaders of all shards have confirmed. It is false
   * during an outage, while the map starts again, and once the map, its node or its client has closed.
   */
  get isLive(): boolean {
    if (this.#state !== "live" || this.#watch?.isLive !== true) return false;
    return this.#deps.source().clock.nowMs() - this.#readingSinceMs < READ_MS_MAX;
  }

  /** The number of keys. */
  get size(): number {
    return this.#values.size;
  }

  /** Returns the value of `key`, or undefined. */
  get(key: string | number | bigint): Value | undefined {
    const name = nameOrNull(key);
    return name === null ? undefined : this.#values.get(name);
  }

  /** Returns whether `key` has a value. */
  has(key: string | number | bigint): boolean {
    const name = nameOrNull(key);
    return name !== null && this.#values.has(name);
  }

  /** Returns the keys, in no particular order. */
  keys(): ReturnType<ReadonlyMap<string, Value>["keys"]> {
    return this.#values.keys();
  }

  /** Returns the values, in the order of the keys. */
  values(): ReturnType<ReadonlyMap<string, Value>["values"]> {
    return this.#values.values();
  }

  /** Returns the pairs of key and value. */
  entries(): ReturnType<ReadonlyMap<string, Value>["entries"]> {
    return this.#values.entries();
  }

  /** Calls `entries`. */
  [Symbol.iterator](): ReturnType<ReadonlyMap<string, Value>["entries"]> {
    return this.entries();
  }

  /** Calls `visit` for each key. */
  forEach(
    visit: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void,
    thisArg?: unknown,
  ): void {
    for (const [key, value] of this.#values) visit.call(thisArg, value, key, this);
  }

  /** Adds a listener, and returns a function that removes it. */
  on<Type extends keyof LiveMapEvents<Value>>(
    type: Type,
    listener: (event: LiveMapEvents<Value>[Type]) => void,
  ): Listening<LiveMapEvents<Value>> {
    if (!Object.hasOwn(this.#listeners, type))
      throw new TypeError(`unknown event '${type}': use change or error`);
    if (typeof listener !== "function") throw new TypeError("a listener must be a function");
    this.#listeners[type].add(listener);
    return listening<LiveMapEvents<Value>>(this, () => void this.#listeners[type].delete(listener));
  }

  /** Stops following the changes. The map keeps its last contents. Idempotent. */
  close(): void {
    this.#state = "closed";
    this.#forgetSignal();
    void this.#watch?.return?.();
  }

  /** Calls `close`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  get #isClosed(): boolean {
    return this.#state === "closed";
  }

  /** Opens a watch, and replaces the contents in one step. Returns the pending first read of the watch. */
  async #start(notifies: boolean): Promise<{ readonly first: Promise<WatchChange | CremaError | null> }> {
    this.#isOutdated = false;
    this.#watch = openWatch(this.#deps.source(), this.#deps.prefix, {
      onLiveChange: (isLive) => this.#liveChanged(isLive),
    });
    // Reading at once detects a closed node, for which the other reads would fail for ever.
    const first = this.#nextChange();
    await this.#watch.started;
    const found = await this.#readAll();
    for (const key of this.#stored.keys()) if (!found.has(key)) this.#set(key, null, notifies);
    for (const [key, update] of found) this.#commit(key, update, notifies);
    if (!this.#isClosed) this.#state = "live";
    if (this.#isOutdated) this.#liveChanged(false);
    return { first };
  }

  #liveChanged(isLive: boolean): void {
    this.#isOutdated = !isLive;
    if (!isLive && this.#state === "live") this.#emit("error", outdatedError(this.#deps.prefix));
  }

  /** Returns the next change, the error of the watch, or null if it has ended. */
  async #nextChange(): Promise<WatchChange | CremaError | null> {
    const watch = this.#watch;
    try {
      const result = await watch?.next();
      if (result?.done === false) return result.value;
      if (watch === this.#watch) this.close();
      return null;
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (error.code === "CREMA_CLOSED") this.close();
      return error;
    }
  }

  async #follow(first: Promise<WatchChange | CremaError | null>): Promise<void> {
    let pending: typeof first | null = first;
    const backoff = new Backoff(BACKOFF.stream);
    while (!this.#isClosed) {
      try {
        let change = await (pending ?? (await this.#start(true)).first);
        for (; change !== null; change = await this.#nextChange()) {
          if (change instanceof CremaError) throw change;
          backoff.reset();
          // A shard that is cleared does not name its keys, so the map reads them again.
          if (change.type === "clear") break;
          await this.#apply(change);
        }
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        if (!this.#isClosed) this.#emit("error", error);
      }
      if (this.#isClosed) return;
      pending = null;
      this.#state = "loading";
      void this.#watch?.return?.();
      this.#watch = null;
      await sleep(this.#deps.source().clock, backoff.next());
    }
  }

  async #apply({ shard, type, key, revision, bytes }: WatchChange): Promise<void> {
    if (revision <= (this.#stored.get(key)?.version ?? this.#listedAt.get(shard) ?? 0)) return;
    if (type === "update") await this.#readAgain(key);
    else this.#set(key, bytes ? { bytes, version: revision } : null);
  }

  async #readAgain(key: string): Promise<void> {
    this.#readingSinceMs = this.#deps.source().clock.nowMs();
    try {
      this.#set(key, await this.#read(key));
    } finally {
      this.#readingSinceMs = Number.POSITIVE_INFINITY;
    }
  }

  async #readAll(): Promise<ReadonlyMap<string, Update<Value>>> {
    const found = new Map<string, Update<Value>>();
    const reads = new SizedReads();
    const add = async ({ key: binaryKey, version, value }: RangeRow): Promise<number> => {
      const key = textOf(binaryKey);
      if (key === null) return 0;
      const stored = value === null ? await this.#read(key) : { bytes: bytesFromBinary(value), version };
      found.set(key, this.#prepare(key, stored));
      return stored?.bytes.length ?? 0;
    };
    this.#listedAt.clear();
    const onShard = (shard: ShardId, revision: number): void => void this.#listedAt.set(shard, revision);
    for await (const rows of rowsUnder(this.#deps.source(), this.#deps.prefix, onShard)) {
      for (let at = 0; at < rows.length && !this.#isClosed; at += READS_AT_ONCE) {
        // Listed values, and reads under a lease, never yield to the event loop.
        if (at > 0) await nextTurn(this.#deps.source().clock);
        await reads.forEach(rows.slice(at, at + READS_AT_ONCE), add);
      }
      if (this.#isClosed) break;
    }
    return found;
  }

  async #read(key: string): Promise<Stored | null> {
    try {
      return await this.#deps.source().cache.lookUp(key, "linearizable");
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (error.code !== "CREMA_WRONG_TYPE" && error.code !== "CREMA_VALUE_TOO_LARGE") throw error;
      this.#emit(
        "error",
        new CremaError(error.code, `the value at '${key}' cannot be read: ${error.message}`),
      );
      return null;
    }
  }

  #set(fullKey: string, stored: Stored | null, notifies = true): void {
    if (!this.#isClosed) this.#commit(fullKey, this.#prepare(fullKey, stored), notifies);
  }

  /** Compares and decodes a value. A load does that as its reads arrive, so that replacing the contents takes little time. */
  #prepare(fullKey: string, stored: Stored | null): Update<Value> {
    if (stored === null) return { stored, isUnchanged: false };
    const before = this.#stored.get(fullKey);
    if (before !== undefined && binaryFromBytes(before.bytes) === binaryFromBytes(stored.bytes))
      return { stored, isUnchanged: true };
    try {
      // A custom codec may return a view of its argument.
      const value = this.#deps.decode(fullKey, stored.bytes.slice());
      freezeDeeply(value);
      return { stored, isUnchanged: false, value };
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return { stored, isUnchanged: false, error };
    }
  }

  #commit(fullKey: string, { stored, isUnchanged, value, error }: Update<Value>, notifies: boolean): void {
    if (this.#isClosed) return;
    if (stored === null) this.#stored.delete(fullKey);
    else this.#stored.set(fullKey, stored);
    if (isUnchanged) return;
    if (error !== undefined) this.#emit("error", error);
    const key = fullKey.slice(this.#deps.hiddenLength);
    const previous = this.#values.get(key);
    if (value !== undefined) this.#values.set(key, value);
    else if (!this.#values.delete(key)) return;
    if (notifies) this.#emit("change", { key, value, previous });
  }

  /** Calls the listeners later in the turn, so that an exception cannot stop the map, and a listener added right after opening misses no event. */
  #emit<Type extends keyof LiveMapEvents<Value>>(type: Type, event: LiveMapEvents<Value>[Type]): void {
    this.#deps.source().clock.defer(() => {
      for (const listener of this.#listeners[type]) listener(event);
    });
  }
}

function outdatedError(prefix: string): CremaError {
  const message = `the values under '${prefix}' may be outdated, because the leader of some shard has not confirmed them`;
  return new CremaError("CREMA_UNREACHABLE", message, { retryable: true });
}
