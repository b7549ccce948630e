/** Reads the stored state of a computed value: the value, a remembered miss, or the guard of a load. */
import { isGuardValue, MISSING } from "../../../foundation/base/computed-keys.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { Consistency } from "../../../storage/shard/shard-api.ts";
import { textFromBinary, valueFromBytes } from "../../../storage/shard-codec/binary-text.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";
import { foundOrNull } from "../cache-values.ts";
import { foreignKeyError, namingCollision } from "../foreign-keys.ts";
import { freezeDeeply } from "../near/frozen-values.ts";
import type { NearCache } from "../near/near-cache.ts";
import { SchemaMismatch } from "../value-codec.ts";
import type { ComputedCall } from "./computed-call.ts";
import type { Terms } from "./computed-options.ts";
import { ValueKeys } from "./load-guard.ts";

/** The key, codec and near cache of a computed value. */
export interface Place<Value> {
  /** The key as the caller names it. */
  readonly name: string;
  /** The key in the cluster. */
  readonly key: string;
  readonly decode: (key: string, stored: StringValue) => Value;
  readonly encode: (value: Value) => string | Uint8Array;
  /** Set if there is a schema. Validates a loaded value that cannot be encoded, and so does not pass through `decode`. */
  readonly validate?: ((value: Value) => Value) | undefined;
  /** The near cache that holds the value in this process, under `name`. */
  readonly near?: NearCache<Value> | null;
}

/** An encoded value, from which each caller decodes its own copy, or one that needs no copy, such as null or a frozen object. */
export type Content<Value> = { readonly stored: StringValue } | { readonly value: Value };

/** The value for one caller. Hits and loaded values both pass through here, so they have the same form. */
export function valueFor<Value>(place: Place<Value>, content: Content<Value>): Value {
  if ("value" in content) return content.value;
  const value = place.decode(place.key, content.stored);
  if (place.near) freezeDeeply(value);
  return value;
}

/** Like {@link valueFor}, but returns null if the value fails the schema, as one of another release of the program may. */
export function acceptedFor<Value>(
  place: Place<Value>,
  content: Content<Value>,
): { readonly value: Value } | null {
  try {
    return { value: valueFor(place, content) };
  } catch (error) {
    return missIfMismatch(error);
  }
}

/** Checks a stored value against the schema. Returns undefined if there is none, or if the codec fails first. */
function checked<Value>(place: Place<Value>, content: Content<Value>): Content<Value> | null | undefined {
  try {
    return place.validate && acceptedFor(place, content);
  } catch {
    // The caller gets this error when it decodes the value, after it has begun the refresh of a stale one.
    return undefined;
  }
}

function missIfMismatch(error: unknown): null {
  if (error instanceof SchemaMismatch) return null;
  throw error;
}

export interface LookupResult<Value> {
  /** The value or accepted miss that was found, or null. A stale value should be loaded again. */
  readonly found: (Content<Value> & { readonly isStale: boolean }) | null;
  /** The value of `found` for one caller, if checking the schema has decoded it already. */
  readonly decoded?: Content<Value> | null | undefined;
  /** Versions are 0 where the key is absent or was not read. */
  readonly valueVersion: number;
  readonly guardVersion: number;
  /** Some program holds the guard. */
  readonly isLoading: boolean;
}

const GUARD = "the guard of a load";
const NO_GUARD = { guardVersion: 0, isLoading: false } as const;

/** Reads the value and, unless that is fresh, the guard if `readsGuard` or if the caller accepts remembered misses. */
export async function look<Value>(
  { requests, terms }: ComputedCall<Value>,
  place: Place<Value>,
  consistency: Consistency,
  readsGuard: boolean,
): Promise<LookupResult<Value>> {
  const keys = new ValueKeys(requests, place.key);
  const { value: at } = keys;
  const entry = foundOrNull(await requests.read(at, { type: "get-versioned", key: at.key }, consistency));
  const valueVersion = entry?.version ?? 0;
  const decoded = entry && checked(place, entry);
  const found =
    entry === null || decoded === null
      ? null
      : { stored: entry.stored, isStale: isStale(entry.ttlMs, terms) };
  const acceptsMiss = found === null && terms.nullTtlMs > 0;
  if (found?.isStale === false || !(readsGuard || acceptsMiss))
    return { found, decoded, valueVersion, ...NO_GUARD };
  const guardName = textFromBinary(keys.guard.key);
  const guard = await namingCollision(requests.inspect(keys.guard, consistency), guardName, GUARD);
  if (guard === null) return { found, valueVersion, ...NO_GUARD };
  if (!isGuardValue(guard.stored)) throw foreignKeyError(guardName, GUARD);
  const isMiss = guard.stored === MISSING;
  return {
    found: isMiss && acceptsMiss ? { value: null as Value, isStale: false } : found,
    valueVersion,
    guardVersion: guard.version,
    isLoading: !isMiss,
  };
}

/** The value in the near cache of `place`; null if there is none. */
export async function lookUpNear<Value>(
  { requests, terms }: ComputedCall<Value>,
  near: NearCache<Value>,
  name: string,
): Promise<LookupResult<Value> | null> {
  const { clock } = requests.source;
  const kept =
    near.look(name) ?? (await within(clock, terms.unreachableAfterMs, near.read(name)).catch(missIfMismatch));
  if (kept === null || kept.value === null) return null;
  const { value, encoded, expiresMs } = kept;
  const found = {
    ...(encoded === null ? { value } : { stored: valueFromBytes(encoded) }),
    isStale: isStale(expiresMs - clock.nowMs(), terms),
  };
  return { found, valueVersion: 0, ...NO_GUARD };
}

function isStale(leftMs: number | null, { staleMs, earlyMs }: Terms): boolean {
  return staleMs + earlyMs > 0 && leftMs !== null && leftMs <= staleMs + earlyMs;
}

/** Limits the wait for a read that other callers share. */
function within<Result>(clock: Clock, timeoutMs: number | undefined, read: Promise<Result>): Promise<Result> {
  if (timeoutMs === undefined) return read;
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, () =>
      reject(new CremaError("CREMA_TIMEOUT", `no reply within ${timeoutMs} ms`, { retryable: true })),
    );
    read.finally(() => timer.cancel()).then(resolve, reject);
  });
}
