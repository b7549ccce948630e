/** The types in the signatures of an embedded store. */

/** A key that is already encoded and hashed. It belongs to one thread, and is fastest with the store that prepared it. */
export interface PreparedKey {
  /** The length of the key in bytes. */
  readonly byteLength: number;
  /** The hash of the key in its store. */
  readonly hash: number;
}

/** A key of 1 to 32,768 bytes. A string and its UTF-8 bytes are the same key. */
export type StoreKey = string | Uint8Array | PreparedKey;

/** A value to store. Strings are encoded as UTF-8. */
export type StoreValue = string | Uint8Array;

/** The type of a key's value. `string` stands for text and bytes alike, as in Redis. */
export type StoredType = "string" | "hash" | "list" | "set" | "zset" | "session";

/** A value with the version that `cas` compares. */
export interface VersionedValue<Value> {
  readonly value: Value;
  /** Differs after every change of the value, and after the store was reopened. */
  readonly version: number;
  /** Remaining time to live in milliseconds, or null if the key does not expire. */
  readonly ttlMs: number | null;
}

/**
 * How a key is assigned to a part. `key` hashes the whole key. `session` hashes the text between its first `{` and the next
 * `}`, so that `{chat:7}:title` is in the same part as the session `chat:7`; a key without such a tag is hashed whole.
 */
export type Routing = "key" | "session";

/** One of the parts into which {@link partOf} divides the keys. */
export interface Part {
  /** The number of this part, from 0 to `count - 1`. */
  readonly index: number;
  readonly count: number;
  /** How keys are assigned to parts. Default: `key`. */
  readonly routing?: Routing;
}

/** A key that the store has removed by itself. */
export interface EvictedEntry {
  readonly key: string;
  /** The key as bytes, for keys that may not be UTF-8. */
  readonly keyBytes: Uint8Array;
  /** A copy of the value; null for a collection or session. */
  readonly value: Uint8Array | null;
  readonly reason: "evicted" | "expired";
}

/** The state of a store, and its counters since it was created or opened. */
export interface StoreStats {
  /** Keys, including expired ones that are not yet removed. */
  readonly entries: number;
  /** The memory that `maxBytes` limits. */
  readonly memoryBytes: number;
  /** The part of `memoryBytes` that holds the index. */
  readonly indexBytes: number;
  /** The part of `memoryBytes` that compaction can free. */
  readonly garbageBytes: number;
  readonly maxBytes: number;
  /** The longest value, collection or session that this store accepts. */
  readonly valueBytesMax: number;
  /** Whether this object uses the WebAssembly kernel. */
  readonly usesWebAssembly: boolean;
  /** Reads of plain values through this object that found their key. Other threads count their own. */
  readonly hits: number;
  readonly misses: number;
  readonly evictions: number;
  readonly expirations: number;
  /** Segments that were compacted. */
  readonly compactions: number;
  /** Stripes that were repaired after a thread ended in the middle of a write. */
  readonly repairs: number;
  /** The part that these statistics cover, or null for a whole store. */
  readonly part: Part | null;
  /** The statistics of the log, or null if the store has no directory. */
  readonly log: LogStats | null;
}

/** One stripe's share of the {@link StoreStats} of a shared store. */
export type StripeStats = Pick<
  StoreStats,
  | "entries"
  | "memoryBytes"
  | "indexBytes"
  | "garbageBytes"
  | "evictions"
  | "expirations"
  | "compactions"
  | "repairs"
>;

/** The files of a persistent store, and their counters since it was opened. */
export interface LogStats {
  /** `disk-full` lasts until a write other than a deletion succeeds, and `failed` until the store is opened again. */
  readonly state: "ok" | "disk-full" | "failed";
  /** Writes to the log: usually one for each call that changed something. */
  readonly appends: number;
  readonly appendedBytes: number;
  /** Syncs of the log. */
  readonly syncs: number;
  /** Snapshots that were completed. */
  readonly snapshots: number;
  /** The bytes at the end of the log that are not synced yet, and could be lost in a power failure. */
  readonly unsyncedBytes: number;
  /** The size of the newest log. */
  readonly logBytes: number;
  /** The size of the newest complete snapshot, or 0. */
  readonly snapshotBytes: number;
  /** Disk space that is held for deletions on a full disk. */
  readonly reserveBytes: number;
}

/** Options of {@link EmbeddedStore.maintain}. */
export interface MaintainOptions {
  /** Starts no further step after this many milliseconds. Default: no limit. */
  readonly budgetMs?: number;
}
