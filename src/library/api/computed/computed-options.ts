/** How a value that is computed once is kept: what programs say, with defaults filled in. */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { TAG_INDEX_PREFIX, TAG_RECORD_PREFIX } from "../../../foundation/base/computed-keys.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import type { Lease } from "../../../requests/contracts/lease.ts";
import type { Consistency } from "../../../storage/shard/shard-api.ts";
import { type LeaseHolder, leaseOf } from "../locks/ticket-holder.ts";
import { LOAD_OPTIONS, type LoadTerms, loadTermsOf, TIMER_MS_MAX } from "./load-wait.ts";

/** The argument of a loader. */
export interface LoadContext<Stale = unknown> {
  /** The value that this load refreshes, because of `staleMs` or `earlyMs`. It is undefined if the key has no value. */
  readonly stale?: Stale | undefined;
  /** Aborts after `loadTimeoutMs`, or when no caller is waiting any more. */
  readonly signal: AbortSignal;
  /** Overrides the option `ttlMs` for this value. With 0 the result is returned but not stored. */
  readonly setTtl: (ttlMs: number) => void;
  /** Adds to the option `tags` for this value. */
  readonly addTags: (tags: readonly string[]) => void;
}

/** Like {@link LoadContext}, for a batch of keys. */
export interface LoadManyContext<Stale = unknown> {
  staleOf(key: string | number | bigint): Stale | undefined;
  readonly signal: AbortSignal;
  setTtl(key: string | number | bigint, ttlMs: number): void;
  addTags(key: string | number | bigint, tags: readonly string[]): void;
}

/** Computes a value. */
export type Load<Value, Stale = unknown> = (context: LoadContext<Stale>) => Value | Promise<Value>;

/** The values of a batch: a map, in which a missing key has no value, or an array in the order of the keys. */
export type LoadedValues<Value> =
  ReadonlyMap<string | number | bigint, Value | null | undefined> | readonly (Value | null | undefined)[];

/** Computes the values of `keys`. */
export type LoadMany<Value, Stale = unknown> = (
  keys: string[],
  context: LoadManyContext<Stale>,
) => LoadedValues<Value> | Promise<LoadedValues<Value>>;

/** Options of {@link CremaCache.getOrSet} and {@link CremaCache.getOrSetMany}. */
export interface GetOrSetOptions {
  /** How long the value is fresh, in milliseconds, > 0. Default: no expiry. */
  readonly ttlMs?: number | undefined;
  /** Deletes a value that this call stores when the lease ends. After that end, the result is returned but not stored. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
  /**
   * How long after `ttlMs` the stale value is still returned while it is refreshed, in milliseconds. Requires `ttlMs`.
   * Default 0.
   */
  readonly staleMs?: number | undefined;
  /** A read within this many milliseconds before the end of `ttlMs` starts a refresh. Must be less than `ttlMs`. Default 0. */
  readonly earlyMs?: number | undefined;
  /** The largest fraction, 0 to 1, by which `ttlMs` is randomly shortened, so that values do not expire together. Default 0. */
  readonly jitter?: number | undefined;
  /** How long a null or undefined result of `load` is cached, in milliseconds. Above 0, the call returns null for both. Default 0. */
  readonly nullTtlMs?: number | undefined;
  /** Tags by which `invalidateTag` removes the value. */
  readonly tags?: readonly string[] | undefined;
  /** Maximum duration of the loader, in milliseconds. Default 30,000. */
  readonly loadTimeoutMs?: number | undefined;
  /** Stops this caller's wait. The loader continues while other callers wait. */
  readonly signal?: AbortSignalLike | undefined;
  /** Stops this caller's wait after this many milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** `local` reads as `get` does: faster on a node, but it may return a value that another program has just invalidated. Default `linearizable`. */
  readonly consistency?: "linearizable" | "local" | undefined;
  /** Runs the loader and returns its result without storing it, if the cluster is unreachable. Default false: the call rejects. */
  readonly loadIfUnreachable?: boolean | undefined;
  /** With `loadIfUnreachable`: how long each request may take, in milliseconds. Default 1,000, or half of `timeoutMs` if that is less. */
  readonly unreachableAfterMs?: number | undefined;
  /** With `loadIfUnreachable`: receives the error that the call would have rejected with, for each key. */
  readonly onUnreachable?: ((error: CremaError) => void) | undefined;
  /** Returns the loader's result without storing it, if memory or disk is full. Default false: the call rejects. */
  readonly loadIfFull?: boolean | undefined;
  /** Called when the refresh of a stale value fails. The next read tries again. Default: the error is ignored. */
  readonly onRefreshError?: ((error: unknown) => void) | undefined;
}

/** How one value is kept. */
export interface Terms extends LoadTerms {
  readonly ttlMs: number | undefined;
  readonly lease: LeaseHolder | null;
  readonly staleMs: number;
  readonly earlyMs: number;
  readonly jitter: number;
  readonly tags: readonly string[];
  readonly consistency: Consistency;
  /** undefined without `loadIfUnreachable`. */
  readonly unreachableAfterMs: number | undefined;
  readonly onUnreachable: GetOrSetOptions["onUnreachable"];
  readonly onRefreshError: GetOrSetOptions["onRefreshError"];
}

const OPTIONS: Readonly<Record<keyof GetOrSetOptions, true>> = Object.freeze({
  ttlMs: true,
  lease: true,
  staleMs: true,
  earlyMs: true,
  jitter: true,
  tags: true,
  ...LOAD_OPTIONS,
  consistency: true,
  loadIfUnreachable: true,
  unreachableAfterMs: true,
  onUnreachable: true,
  onRefreshError: true,
});
const UNREACHABLE_AFTER_MS = 1_000;

/** Throws `TypeError` and `RangeError` for options that mean nothing. */
export function termsOf(given: GetOrSetOptions): Terms {
  const options = checkOptions(given, OPTIONS);
  const { ttlMs, staleMs = 0, earlyMs = 0, jitter = 0, tags = [] } = options;
  const { nullTtlMs, loadTimeoutMs, signal, timeoutMs, loadIfFull } = loadTermsOf(options);
  if (ttlMs !== undefined && !(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
  for (const [name, value] of Object.entries({ staleMs, earlyMs }))
    if (!(value >= 0)) throw new RangeError(`${name} must be >= 0, got ${value}`);
  if (!(jitter >= 0 && jitter <= 1)) throw new RangeError(`jitter must be 0 .. 1, got ${jitter}`);
  checkTags(tags);
  if (ttlMs === undefined && (staleMs > 0 || earlyMs > 0 || jitter > 0))
    throw new TypeError("staleMs, earlyMs and jitter need ttlMs");
  if (ttlMs !== undefined && earlyMs >= ttlMs)
    throw new RangeError(`earlyMs must be below ttlMs, got ${earlyMs}`);
  const { consistency = "linearizable", onUnreachable, onRefreshError } = options;
  if (consistency !== "linearizable" && consistency !== "local")
    throw new TypeError(`consistency must be 'linearizable' or 'local', got '${consistency}'`);
  return {
    ttlMs,
    lease: leaseOf(options),
    staleMs,
    earlyMs,
    jitter,
    nullTtlMs,
    tags,
    loadTimeoutMs,
    signal,
    timeoutMs,
    loadIfFull,
    consistency,
    unreachableAfterMs: unreachableAfterMsOf(options),
    onUnreachable,
    onRefreshError,
  };
}

/** Throws `TypeError` unless `tags` is an array of names. */
export function checkTags(tags: readonly string[]): void {
  if (!Array.isArray(tags) || !tags.every((tag) => typeof tag === "string" && tag !== ""))
    throw new TypeError("tags must be an array of strings");
  if (tags.some((tag) => (TAG_RECORD_PREFIX + tag).startsWith(TAG_INDEX_PREFIX)))
    throw new TypeError(`a tag must not begin with '${TAG_INDEX_PREFIX.slice(TAG_RECORD_PREFIX.length)}'`);
}

function unreachableAfterMsOf(options: GetOrSetOptions): number | undefined {
  const { loadIfUnreachable = false, unreachableAfterMs, onUnreachable, timeoutMs = Infinity } = options;
  if (typeof loadIfUnreachable !== "boolean") throw new TypeError("loadIfUnreachable must be true or false");
  if (options.loadIfUnreachable === undefined && (unreachableAfterMs ?? onUnreachable) !== undefined)
    throw new TypeError("unreachableAfterMs and onUnreachable need loadIfUnreachable");
  if (unreachableAfterMs !== undefined && !(unreachableAfterMs > 0 && unreachableAfterMs <= TIMER_MS_MAX))
    throw new RangeError(
      `unreachableAfterMs must be above 0 and at most ${TIMER_MS_MAX}, got ${unreachableAfterMs}`,
    );
  return loadIfUnreachable
    ? (unreachableAfterMs ?? Math.min(UNREACHABLE_AFTER_MS, timeoutMs / 2))
    : undefined;
}
