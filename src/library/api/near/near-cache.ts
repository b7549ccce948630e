/**
 * Decoded values of one namespace, kept in the program that reads them. Each change in the cluster removes what it is about, and whoever wrote
 * through the same node or client never sees what was there before.
 *
 * A value is kept only if nothing changed it while it was read, and only if the read was newer than all changes that had been told: it comes from the
 * shard's leader, or from the replica here that tells the changes.
 */
import type { LRUCache } from "lru-cache";
import { type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { Change } from "../../../streams/changes/change-tap.ts";
import type { StoredValue } from "../cache-values.ts";
import type { WatchedSource } from "../data-source.ts";
import { freezeDeeply } from "./frozen-values.ts";
import { NearFeed, type NearShard } from "./near-feed.ts";

/** Limits of a near cache. */
export interface NearOptions {
  /** Maximum number of values. Default 10,000. */
  readonly maxEntries?: number | undefined;
  /** Maximum size of keys and encoded values. Default 32 MiB. */
  readonly maxBytes?: number | undefined;
  /** Maximum time for which a value is cached, in milliseconds, > 0. Default: until it changes, expires or is evicted. */
  readonly ttlMs?: number | undefined;
}

/** Statistics of a near cache. */
export interface NearStats {
  /** Reads served from the near cache. */
  readonly hits: number;
  readonly misses: number;
  readonly entries: number;
  readonly bytes: number;
}

/** What a read has found; null: there is no such key. */
export interface Kept<Value> {
  readonly value: Value | null;
  /** The stored form of a value with parts that cannot be frozen, for readers that need their own copy; otherwise null. */
  readonly encoded: Uint8Array | null;
  /** When the key expires, on the monotonic clock. */
  readonly expiresMs: number;
}

interface Entry<Value> extends Kept<Value> {
  /** As it is stored, with its key. */
  readonly bytes: number;
  readonly shard: NearShard;
  readonly version: number;
  /** Until when it may be used. */
  readonly untilMs: number;
}

/** A read on its way, for all who ask meanwhile. */
interface Reading<Value> {
  promise: Promise<Kept<Value>> | null;
  /** The newest change that was told meanwhile. */
  changedAt: number;
}

const OPTIONS: Readonly<Record<keyof NearOptions, true>> = Object.freeze({
  maxEntries: true,
  maxBytes: true,
  ttlMs: true,
});
const ENTRIES_MAX = 10_000;
const BYTES_MAX = 32 * 1024 * 1024;
/** For whoever first needs it. */
let loading: Promise<typeof import("lru-cache")> | null = null;

/** Loads the package on first use. The simulator calls it in advance, because an import does not complete in virtual time. */
export function loadLruCache(): Promise<typeof import("lru-cache")> {
  loading ??= import("lru-cache");
  return loading;
}

export class NearCache<Value> {
  readonly #source: () => WatchedSource;
  readonly #prefix: string;
  readonly #binaryPrefix: string;
  readonly #decode: (key: string, bytes: Uint8Array) => Value;
  readonly #maxEntries: number;
  readonly #maxBytes: number;
  readonly #ttlMs: number;
  readonly #readings = new Map<string, Reading<Value>>();
  #entries: LRUCache<string, Entry<Value>> | null = null;
  /** Whose changes are followed. */
  #followed: WatchedSource | null = null;
  #feed: NearFeed | null = null;
  #hits = 0;
  #misses = 0;

  /** `prefix`: with what the keys in the cluster begin. */
  constructor(
    source: () => WatchedSource,
    prefix: string,
    decode: (key: string, bytes: Uint8Array) => Value,
    options: NearOptions,
  ) {
    const {
      maxEntries = ENTRIES_MAX,
      maxBytes = BYTES_MAX,
      ttlMs = Number.POSITIVE_INFINITY,
    } = checkOptions(options, OPTIONS);
    for (const [name, value] of Object.entries({ maxEntries, maxBytes }))
      if (!Number.isSafeInteger(value) || value < 1)
        throw new RangeError(`near.${name} must be a whole number above 0, got ${value}`);
    if (!(ttlMs > 0)) throw new RangeError(`near.ttlMs must be > 0, got ${ttlMs}`);
    this.#source = source;
    this.#prefix = prefix;
    this.#binaryPrefix = binaryFromText(prefix);
    this.#decode = decode;
    this.#maxEntries = maxEntries;
    this.#maxBytes = maxBytes;
    this.#ttlMs = ttlMs;
  }

  get stats(): NearStats {
    const { size = 0, calculatedSize = 0 } = this.#entries ?? {};
    return { hits: this.#hits, misses: this.#misses, entries: size, bytes: calculatedSize };
  }

  /** What is kept of `key`, at once; undefined: only {@link read} can tell. */
  look(key: string): Kept<Value> | undefined {
    const entry = this.#entries?.get(key);
    if (entry === undefined || this.#feed?.isUsable(entry.shard) !== true) return undefined;
    if (entry.untilMs !== Number.POSITIVE_INFINITY && this.#source().clock.nowMs() >= entry.untilMs)
      return undefined;
    this.#hits++;
    return entry;
  }

  /** What the replica of this node holds, at once, from when {@link read} was first asked; undefined: there is none that can tell. */
  lookHere(key: string): Kept<Value> | undefined {
    const entries = this.#entries;
    if (entries === null) return undefined;
    const source = this.#source();
    if (source.cache.connecting) return undefined;
    const at = this.#prefix + key;
    const binary = binaryFromText(at);
    const shard = this.#follow(source).shard(source.router.shardOf(binary));
    const stored = shard.source === "here" ? source.cache.lookUpHere(at) : undefined;
    // A replica's own time stands still while nothing is written: only the leader knows when something expires.
    if (stored === undefined || (stored !== null && stored.ttlMs !== null)) return undefined;
    this.#misses++;
    const entry = this.#entryOf(at, stored, shard);
    return textFromBinary(binary) === at ? this.#keep(entries, key, entry) : entry;
  }

  /** Asks the cluster, once for all who do so at the same time. */
  async read(key: string, options?: CallOptions): Promise<Kept<Value>> {
    const entries = this.#entries ?? (await this.#load());
    const here = options === undefined ? this.lookHere(key) : undefined;
    if (here !== undefined) return here;
    const source = this.#source();
    if (source.cache.connecting)
      return source.cache.connecting.run(options ?? {}, (timeoutMs) =>
        this.read(key, options && { ...options, timeoutMs }),
      );
    this.#misses++;
    const feed = this.#follow(source);
    const at = this.#prefix + key;
    const binary = binaryFromText(at);
    const shard = feed.shard(source.router.shardOf(binary));
    // Who has terms of his own waits by himself. A key that is no proper text is told as another one.
    const isShared = options === undefined && textFromBinary(binary) === at;
    if (!isShared) return this.#entryOf(at, await source.cache.lookUp(at, "linearizable", options), shard);
    const current = this.#readings.get(key);
    if (current?.promise && current.changedAt === 0) return current.promise;
    const reading: Reading<Value> = { promise: null, changedAt: 0 };
    this.#readings.set(key, reading);
    reading.promise = this.#readShared(entries, key, at, shard, reading);
    return reading.promise;
  }

  async #readShared(
    entries: LRUCache<string, Entry<Value>>,
    key: string,
    at: string,
    shard: NearShard,
    reading: Reading<Value>,
  ): Promise<Kept<Value>> {
    const isPresent = (): boolean => this.#readings.get(key) === reading;
    try {
      const stored = await this.#source().cache.lookUp(at, "linearizable");
      const entry = this.#entryOf(at, stored, shard);
      const isNewest = isPresent() && entry.version >= reading.changedAt;
      return isNewest ? this.#keep(entries, key, entry) : entry;
    } finally {
      if (isPresent()) this.#readings.delete(key);
    }
  }

  #entryOf(at: string, stored: StoredValue | null, shard: NearShard): Entry<Value> {
    const nowMs = this.#source().clock.nowMs();
    const expiresMs = stored?.ttlMs == null ? Number.POSITIVE_INFINITY : nowMs + stored.ttlMs;
    const untilMs = Math.min(expiresMs, nowMs + this.#ttlMs);
    const version = stored?.version ?? 0;
    const value = stored === null ? null : this.#decode(at, new Uint8Array(stored.bytes));
    const encoded = freezeDeeply(value) ? null : (stored?.bytes ?? null);
    const bytes = at.length + (stored?.bytes.length ?? 0);
    return { value, encoded, expiresMs, untilMs, version, bytes, shard };
  }

  #keep(entries: LRUCache<string, Entry<Value>>, key: string, entry: Entry<Value>): Entry<Value> {
    // It was interrupted meanwhile, or emptied: changes may have been missed.
    if (entry.shard.source === "nowhere" || this.#feed?.shard(entry.shard.id) !== entry.shard) return entry;
    entries.set(key, entry);
    return entry;
  }

  /** Something was written through this node or client, and is acknowledged; null: everything was. `binary`: the key in the cluster. */
  #written(binary: string | null): void {
    if (binary === null) {
      this.#entries?.clear();
      this.#readings.clear();
    } else if (binary.startsWith(this.#binaryPrefix)) {
      const key = textFromBinary(binary).slice(this.#prefix.length);
      this.#entries?.delete(key);
      // Who reads from now on must not join those who began before.
      this.#readings.delete(key);
    }
  }

  #changed({ key: binary, revision }: Change): void {
    const key = textFromBinary(binary).slice(this.#prefix.length);
    const reading = this.#readings.get(key);
    if (reading !== undefined) reading.changedAt = revision;
    const entry = this.#entries?.peek(key);
    // It may have been read from a leader that was further than the stream.
    if (entry !== undefined && entry.version < revision) this.#entries?.delete(key);
  }

  /** The changes of `source`, which is another one after a node has had to begin anew. */
  #follow(source: WatchedSource): NearFeed {
    if (this.#feed?.isOpen && this.#followed === source) return this.#feed;
    this.#feed?.close();
    this.#entries?.clear();
    // A new read must not join one that went to the previous source.
    this.#readings.clear();
    if (this.#followed !== source) source.cache.writeListeners.add((binary) => this.#written(binary));
    this.#followed = source;
    this.#feed = new NearFeed(source, this.#binaryPrefix, (change) => this.#changed(change));
    return this.#feed;
  }

  async #load(): Promise<LRUCache<string, Entry<Value>>> {
    const { LRUCache } = await loadLruCache();
    this.#entries ??= new LRUCache({
      max: this.#maxEntries,
      maxSize: this.#maxBytes,
      sizeCalculation: ({ bytes }) => bytes,
    });
    return this.#entries;
  }
}
