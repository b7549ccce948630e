/** The options of embedded stores and of their calls. Unknown options are refused, so a misspelled limit is noticed. */
import { type FsyncPolicy, parseFsync } from "../../foundation/base/fsync-policy.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { checkedInteger } from "./arguments.ts";
import { BLOCKS_PER_STRIPE_MIN, type EngineSettings } from "./engine/engine.ts";
import { blocksIn, MEMORY_BYTES_MAX } from "./engine/layout.ts";
import { isAddressSpaceScarce } from "./kernel/kernel-memory.ts";
import type { EvictedEntry, Part, Routing } from "./store-types.ts";

/** Options of both kinds of store. */
export interface StoreOptions {
  /** Limit on the memory of keys, values, index and garbage together. 1 MiB to 16 GiB, which is the default. */
  readonly maxBytes?: number;
  /** Limit on the number of keys. Default: none. */
  readonly maxEntries?: number;
  /** The eviction policy at a limit. With `none`, writes fail with `CREMA_CAPACITY`. Default: `lru`, or `none` for a store with a directory. */
  readonly eviction?: "lru" | "lfu" | "none";
  /** The time to live of keys that are set or created without `ttlMs`, in milliseconds. Default: 0, which means none. */
  readonly defaultTtlMs?: number;
  /** Heap memory that each thread may use to keep collections decoded. Default: 32 MiB for small ones, and up to half of the heap for large ones. */
  readonly decodedBytesMax?: number;
  /** Makes a view unusable when its lifetime ends, and detects writes to it. Slow. Default: false. */
  readonly debug?: boolean;
  /**
   * Speeds up short values with a WebAssembly kernel, which reserves about 10 GiB of address space. It is left out where it
   * is not available, and if `maxBytes` is 4 GiB or more. Default: true if `maxBytes` is 16 MiB or more, unless the address
   * space of the process is limited to less than 1 TiB.
   */
  readonly webAssembly?: boolean;
}

/** Options of {@link LocalStore}. */
export interface LocalStoreOptions extends StoreOptions {
  /** Makes this store one part of a larger one. It gets its share of the limits, and refuses to store keys of other parts. */
  readonly part?: Part;
  /**
   * Called for each evicted or expired key, at the end of the write, `maintain` or `clear` that removed it. It may use the store. If it throws,
   * so does that call, which has taken effect.
   */
  readonly onEviction?: (entry: EvictedEntry) => void;
}

/** Options of {@link LocalStore.open}. */
export interface PersistentStoreOptions extends Omit<LocalStoreOptions, "webAssembly"> {
  /** Holds the log and the snapshots. It is created if it does not exist. Each part uses a subdirectory. */
  readonly directory: string;
  /** When the log is synced, as for the `fsync` option of a node. Default: `always`. */
  readonly fsync?: "always" | "never" | `interval:${number}`;
  /**
   * A snapshot begins when the log has grown by this many bytes plus the size of the last snapshot. Default: 16 MiB, but at the latest
   * when the log has a third of `maxBytes`.
   */
  readonly snapshotLogBytes?: number;
}

/** Options of {@link SharedStore.create}. */
export interface SharedStoreOptions extends StoreOptions {
  /** The memory limit, which is required here: this much address space is reserved at once, and becomes resident as it is used. */
  readonly maxBytes: number;
  /** Number of write locks: a power of two up to 64. Default: one for each 4 MiB, up to 16. */
  readonly stripes?: number;
  /** A call fails with `CREMA_BUSY` after waiting this long for a thread that is alive. Default: 30,000. */
  readonly lockTimeoutMs?: number;
}

/** Options of writes that can set an expiry. */
export interface TtlOptions {
  /** Time to live in milliseconds, or 0 for none. */
  readonly ttlMs?: number | undefined;
}

/** Options of {@link EmbeddedStore.set}. Without `ttlMs` or `keepTtl`, the store's `defaultTtlMs` applies. */
export interface SetOptions extends TtlOptions {
  /** Keeps the key's current expiry. */
  readonly keepTtl?: boolean;
  /** Writes only if the key does not exist. */
  readonly ifAbsent?: boolean;
  /** Writes only if the key exists. */
  readonly ifPresent?: boolean;
}

/** The settings of a store object that do not belong to its engine. */
export interface StoreSettings {
  readonly decodedBytesMax: number | null;
  readonly debug: boolean;
  readonly part: Part | null;
}

export interface DiskSettings {
  readonly directory: string;
  readonly fsync: FsyncPolicy;
  readonly snapshotLogBytes: number | undefined;
}

export interface Settings {
  readonly engine: EngineSettings;
  readonly store: StoreSettings;
}

const MIB = 1024 * 1024;
const STRIPES_MAX = 64;
/** More stripes slow down each read, because their state competes for the processor's cache. */
const DEFAULT_STRIPES_MAX = 16;
/** Smaller stores get no kernel by default: a program may have thousands of them, which would exhaust its address space. */
const KERNEL_BYTES_MIN = 16 * MIB;
const BYTES_PER_STRIPE = 4 * MIB;
export const PARTS_MAX = 65_536;
/** The maximum TTL is half of the largest safe integer, so that adding the current time stays exact. */
const TTL_MS_MAX = Number.MAX_SAFE_INTEGER / 2;

const COMMON = {
  maxBytes: true,
  maxEntries: true,
  eviction: true,
  decodedBytesMax: true,
  debug: true,
  defaultTtlMs: true,
};
const LOCAL = { ...COMMON, webAssembly: true, part: true, onEviction: true };
const PERSISTENT = {
  ...COMMON,
  part: true,
  onEviction: true,
  directory: true,
  fsync: true,
  snapshotLogBytes: true,
};
const SHARED = { ...COMMON, webAssembly: true, stripes: true, lockTimeoutMs: true };
export const TTL_OPTIONS = Object.freeze({ ttlMs: true });
export const SET_OPTIONS = Object.freeze({ ttlMs: true, keepTtl: true, ifAbsent: true, ifPresent: true });

export function resolveLocalOptions(options: LocalStoreOptions): Settings {
  if (typeof options === "object" && options !== null && Reflect.get(options, "directory") !== undefined)
    throw new TypeError("a store with a directory is opened with `await LocalStore.open(options)`");
  checkOptions(options, LOCAL);
  const { part, onEviction } = options;
  if (onEviction !== undefined && typeof onEviction !== "function")
    throw new TypeError("onEviction must be a function");
  if (part === undefined) return resolve(options, null, 1, 0);
  checkOptions(part, { index: true, count: true, routing: true });
  const count = checkedInteger("part.count", part.count, 1, PARTS_MAX);
  const index = checkedInteger("part.index", part.index, 0, count - 1);
  return resolve(options, Object.freeze({ index, count, routing: checkedRouting(part.routing) }), 1, 0);
}

export function checkedRouting(routing: Routing = "key"): Routing {
  if (routing !== "key" && routing !== "session")
    throw new RangeError(`routing must be 'key' or 'session', got '${routing}'`);
  return routing;
}

export function resolvePersistentOptions(options: PersistentStoreOptions): [LocalStoreOptions, DiskSettings] {
  checkOptions(options, PERSISTENT);
  const { directory, fsync = "always", snapshotLogBytes, ...others } = options;
  if (typeof directory !== "string" || directory === "") throw new TypeError("directory must be a path");
  const policy = parseFsync(fsync);
  if (policy === null)
    throw new RangeError(`fsync must be 'always', 'never' or 'interval:<1 to 60000 ms>', got '${fsync}'`);
  if (snapshotLogBytes !== undefined)
    checkedInteger("snapshotLogBytes", snapshotLogBytes, 1, Number.MAX_SAFE_INTEGER);
  // The memory of a kernel cannot exceed the limit, as loading may need to.
  return [
    { ...others, eviction: others.eviction ?? "none", webAssembly: false },
    { directory, fsync: policy, snapshotLogBytes },
  ];
}

export function resolveSharedOptions(options: SharedStoreOptions): Settings {
  checkOptions(options, SHARED);
  const maxBytes = checkedInteger("maxBytes", options.maxBytes, MIB, MEMORY_BYTES_MAX);
  const fitting = 2 ** Math.floor(Math.log2(Math.max(1, maxBytes / BYTES_PER_STRIPE)));
  const { stripes = Math.min(fitting, DEFAULT_STRIPES_MAX), lockTimeoutMs = 30_000 } = options;
  if (!Number.isInteger(Math.log2(checkedInteger("stripes", stripes, 1, STRIPES_MAX))))
    throw new RangeError(`stripes must be a power of two, got ${stripes}`);
  if (blocksIn(maxBytes) < 2 * BLOCKS_PER_STRIPE_MIN * stripes)
    throw new RangeError(`${stripes} stripes need a maxBytes of ${stripes / 2} MiB, got ${maxBytes}`);
  return resolve(
    options,
    null,
    stripes,
    checkedInteger("lockTimeoutMs", lockTimeoutMs, 1, Number.MAX_SAFE_INTEGER),
  );
}

function resolve(options: StoreOptions, part: Part | null, stripes: number, lockTimeoutMs: number): Settings {
  const {
    maxBytes,
    maxEntries,
    eviction = "lru",
    decodedBytesMax,
    defaultTtlMs = 0,
    debug = false,
    webAssembly,
  } = options;
  if (eviction !== "lru" && eviction !== "lfu" && eviction !== "none")
    throw new RangeError(`eviction must be 'lru', 'lfu' or 'none', got '${eviction}'`);
  if (typeof debug !== "boolean") throw new TypeError(`debug must be a boolean, got ${debug}`);
  if (webAssembly !== undefined && typeof webAssembly !== "boolean")
    throw new TypeError(`webAssembly must be a boolean, got ${webAssembly}`);
  const parts = part?.count ?? 1;
  const shareOf = (name: string, limit: number, min: number, max: number): number =>
    Math.floor(checkedInteger(name, limit, min * parts, max * parts) / parts);
  const bytes =
    maxBytes === undefined ? MEMORY_BYTES_MAX : shareOf("maxBytes", maxBytes, MIB, MEMORY_BYTES_MAX);
  const [low = 0, high = 0] = crypto.getRandomValues(new Int32Array(2));
  return {
    engine: {
      maxBytes: bytes,
      maxEntries:
        maxEntries === undefined ? Number.POSITIVE_INFINITY : shareOf("maxEntries", maxEntries, 1, 2 ** 31),
      eviction,
      defaultTtlMs: checkedInteger("defaultTtlMs", defaultTtlMs, 0, Math.floor(TTL_MS_MAX)),
      stripes,
      lockTimeoutMs,
      seed: [low, high],
      wantsKernel: webAssembly ?? (bytes >= KERNEL_BYTES_MIN && !isAddressSpaceScarce()),
    },
    store: {
      decodedBytesMax:
        decodedBytesMax === undefined
          ? null
          : checkedInteger("decodedBytesMax", decodedBytesMax, 0, Number.MAX_SAFE_INTEGER),
      debug,
      part,
    },
  };
}

/** The time at which a key expires; infinity for a `ttlMs` of 0. */
export function expiryAfter(ttlMs: number): number {
  const wholeMs = checkedTtl(ttlMs);
  return wholeMs === 0 ? Number.POSITIVE_INFINITY : Date.now() + wholeMs;
}

/** A time to live in whole milliseconds, or 0 for none. Throws `RangeError`. */
export function checkedTtl(ttlMs: number): number {
  if (typeof ttlMs !== "number" || !(ttlMs >= 0 && ttlMs <= TTL_MS_MAX))
    throw new RangeError(`ttlMs must be 0 .. ${TTL_MS_MAX}, got ${ttlMs}`);
  return ttlMs === 0 ? 0 : Math.max(1, Math.floor(ttlMs));
}

/** The expiry that {@link TtlOptions} ask for, or `fallback` if they name none. */
export function expiryOption(options: TtlOptions | undefined, fallback: number): number {
  if (options === undefined) return fallback;
  const { ttlMs } = checkOptions(options, TTL_OPTIONS);
  return ttlMs === undefined ? fallback : expiryAfter(ttlMs);
}
