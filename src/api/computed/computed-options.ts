/** How a value that is computed once is kept: what programs say, with defaults filled in. */
import type { AbortSignalLike } from "../../base/abort-signal.ts";
import type { CremaError } from "../../base/errors.ts";
import { checkOptions } from "../../contracts/call-options.ts";
import type { Consistency } from "../../shard/shard-api.ts";

/** What a loader is given. */
export interface LoadContext {
  /** Aborts after `loadTimeoutMs`, or when no caller waits any more. */
  readonly signal: AbortSignal;
  /** Replaces the option `ttlMs` for this value. 0: the result is returned and not stored. */
  readonly setTtl: (ttlMs: number) => void;
  /** Adds to the option `tags` for this value. */
  readonly addTags: (tags: readonly string[]) => void;
}

/** As {@link LoadContext}, for each key of a batch. */
export interface LoadManyContext {
  readonly signal: AbortSignal;
  readonly setTtl: (key: string, ttlMs: number) => void;
  readonly addTags: (key: string, tags: readonly string[]) => void;
}

/** Computes a value. */
export type Load<Value> = (context: LoadContext) => Value | Promise<Value>;

/** The values of a batch: by key, where an absent key has no value, or in the order of the keys. */
export type LoadedValues<Value> =
  | ReadonlyMap<string, Value | null | undefined>
  | readonly (Value | null | undefined)[];

/** Computes the values of `keys`. */
export type LoadMany<Value> = (
  keys: string[],
  context: LoadManyContext,
) => LoadedValues<Value> | Promise<LoadedValues<Value>>;

export interface GetOrSetOptions {
  /** How long the value is fresh, in milliseconds, > 0. Default: for ever. */
  readonly ttlMs?: number;
  /** How long after that it is still answered while a new one is computed, in milliseconds. Default 0. Needs `ttlMs`. */
  readonly staleMs?: number;
  /** So long before `ttlMs` is over a new one is computed already, if somebody asks, in milliseconds below `ttlMs`. Default 0. */
  readonly earlyMs?: number;
  /** By what share `ttlMs` is shortened at most, at random, 0 .. 1: what was stored together does not end together. Default 0. */
  readonly jitter?: number;
  /** How long it is remembered that there is nothing, when `load` has answered null or undefined, in milliseconds. Default 0. */
  readonly nullTtlMs?: number;
  /** `invalidateTag` removes the value by any of these. */
  readonly tags?: readonly string[];
  /** How long computing it may take, in milliseconds. Default 30,000. */
  readonly loadTimeoutMs?: number;
  /** Gives up waiting. The computation goes on while anybody else waits for it. */
  readonly signal?: AbortSignalLike;
  /** Gives up waiting after this many milliseconds, like `signal`. Default: no limit. */
  readonly timeoutMs?: number;
  /** `local` reads as `get` does: faster on a node, but it may return a value that another program has just invalidated. Default `linearizable`. */
  readonly consistency?: Consistency;
  /** Runs the loader and returns its result without storing it, if the cluster is unreachable. Default false: the call rejects. */
  readonly loadIfUnreachable?: boolean;
  /** With `loadIfUnreachable`: how long each request may take, in milliseconds. Default 1,000, or half of `timeoutMs` if that is less. */
  readonly unreachableAfterMs?: number;
  /** With `loadIfUnreachable`: receives the error that the call would have rejected with, for each key. */
  readonly onUnreachable?: (error: CremaError) => void;
  /** Hears why a stale value could not be computed anew; it is tried again when it is asked for next. Default: nobody. */
  readonly onRefreshError?: (error: unknown) => void;
}

/** How one value is kept. */
export interface Terms {
  readonly ttlMs: number | undefined;
  readonly staleMs: number;
  readonly earlyMs: number;
  readonly jitter: number;
  readonly nullTtlMs: number;
  readonly tags: readonly string[];
  readonly loadTimeoutMs: number;
  readonly signal: AbortSignalLike | undefined;
  readonly timeoutMs: number | undefined;
  readonly consistency: Consistency;
  /** undefined without `loadIfUnreachable`. */
  readonly unreachableAfterMs: number | undefined;
  readonly onUnreachable: GetOrSetOptions["onUnreachable"];
  readonly onRefreshError: GetOrSetOptions["onRefreshError"];
}

const OPTIONS: Readonly<Record<keyof GetOrSetOptions, true>> = Object.freeze({
  ttlMs: true,
  staleMs: true,
  earlyMs: true,
  jitter: true,
  nullTtlMs: true,
  tags: true,
  loadTimeoutMs: true,
  signal: true,
  timeoutMs: true,
  consistency: true,
  loadIfUnreachable: true,
  unreachableAfterMs: true,
  onUnreachable: true,
  onRefreshError: true,
});
const LOAD_TIMEOUT_MS = 30_000;
const UNREACHABLE_AFTER_MS = 1_000;
/** A timer cannot wait longer. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Throws `TypeError` and `RangeError` for options that mean nothing. */
export function termsOf(options: GetOrSetOptions): Terms {
  checkOptions(options, OPTIONS);
  const { ttlMs, staleMs = 0, earlyMs = 0, jitter = 0, nullTtlMs = 0, tags = [] } = options;
  const { loadTimeoutMs = LOAD_TIMEOUT_MS } = options;
  if (ttlMs !== undefined && !(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
  for (const [name, value] of Object.entries({ staleMs, earlyMs, nullTtlMs }))
    if (!(value >= 0)) throw new RangeError(`${name} must be >= 0, got ${value}`);
  if (!(loadTimeoutMs > 0)) throw new RangeError(`loadTimeoutMs must be > 0, got ${loadTimeoutMs}`);
  if (!(jitter >= 0 && jitter <= 1)) throw new RangeError(`jitter must be 0 .. 1, got ${jitter}`);
  checkTags(tags);
  if (ttlMs === undefined && (staleMs > 0 || earlyMs > 0 || jitter > 0))
    throw new TypeError("staleMs, earlyMs and jitter need ttlMs: else nothing gets stale");
  if (ttlMs !== undefined && earlyMs >= ttlMs)
    throw new RangeError(`earlyMs must be below ttlMs, got ${earlyMs}`);
  const { signal, timeoutMs, consistency = "linearizable", onUnreachable, onRefreshError } = options;
  if (timeoutMs !== undefined && !(timeoutMs > 0))
    throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
  if (consistency !== "linearizable" && consistency !== "local")
    throw new TypeError(`consistency is 'linearizable' or 'local', not '${consistency}'`);
  return {
    ttlMs,
    staleMs,
    earlyMs,
    jitter,
    nullTtlMs,
    tags,
    loadTimeoutMs: Math.min(loadTimeoutMs, TIMER_MS_MAX),
    signal,
    timeoutMs: timeoutMs && Math.min(timeoutMs, TIMER_MS_MAX),
    consistency,
    unreachableAfterMs: unreachableAfterMsOf(options),
    onUnreachable,
    onRefreshError,
  };
}

/** Throws `TypeError` unless `tags` is an array of names. */
export function checkTags(tags: readonly string[]): void {
  if (!Array.isArray(tags) || !tags.every((tag) => typeof tag === "string" && tag !== ""))
    throw new TypeError("tags are a list of names");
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
