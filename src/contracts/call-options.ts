/**
 * The options of calls on the cache. What is not known is refused: an option that means nothing, such as `ttl` for `ttlMs`, would let
 * entries stay for ever, unnoticed.
 */
import type { AbortSignalLike } from "../base/abort-signal.ts";

/** Options that most calls accept. */
export interface CallOptions {
  /** Maximum wait for the response in milliseconds, including all hops and retries. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignalLike;
}

/** Options of {@link CremaCache.put}. */
export interface PutOptions extends CallOptions {
  /** Time to live in milliseconds, or 0 for none. Default: `defaultTtlMs`. */
  readonly ttlMs?: number;
  /** Keeps the key's current expiry. */
  readonly keepTtl?: boolean;
  /** Writes only if the key does not exist. */
  readonly ifAbsent?: boolean;
  /** Writes only if the key exists. */
  readonly ifPresent?: boolean;
}

export interface CasOptions extends CallOptions {
  readonly ttlMs?: number;
}

/** Options of {@link CremaCache.transaction}. */
export interface TransactionOptions extends CallOptions {
  /** The version that each key must have, as returned by `getVersioned` or a write. 0 means that the key must not exist. */
  readonly ifVersions?: Readonly<Record<string, number>>;
}

type Known<Options> = Readonly<Record<keyof Options, true>>;

export const CALL_OPTIONS: Known<CallOptions> = Object.freeze({ timeoutMs: true, signal: true });
export const CAS_OPTIONS: Known<CasOptions> = Object.freeze({ ttlMs: true, ...CALL_OPTIONS });
export const PUT_OPTIONS: Known<PutOptions> = Object.freeze({
  ttlMs: true,
  keepTtl: true,
  ifAbsent: true,
  ifPresent: true,
  ...CALL_OPTIONS,
});
export const TRANSACTION_OPTIONS: Known<TransactionOptions> = Object.freeze({
  ifVersions: true,
  ...CALL_OPTIONS,
});

/**
 * The options of the basic key-value calls. Programs pass one object to several of these calls, so each accepts all of them and
 * uses those that apply to it.
 */
export const SHARED_OPTIONS: Known<PutOptions & { readonly from?: unknown }> = Object.freeze({
  ...PUT_OPTIONS,
  from: true,
});

/** Who gives no options has nothing to check. */
export const NO_OPTIONS: CallOptions & PutOptions & CasOptions = Object.freeze({});

/** Throws `TypeError` for what is no set of options, and for options that neither `known` nor `tolerated` has. */
export function checkOptions(options: object, known: object, tolerated: object = known): void {
  if (options === NO_OPTIONS) return;
  if (typeof options !== "object" || options === null)
    throw new TypeError(
      `options must be an object with any of ${namesOf(known)}, got ${JSON.stringify(options)}`,
    );
  for (const name in options)
    if (
      !Object.hasOwn(known, name) &&
      !Object.hasOwn(tolerated, name) &&
      Reflect.get(options, name) !== undefined
    )
      throw new TypeError(`unknown option '${name}': this call accepts ${namesOf(known)}`);
}

function namesOf(known: object): string {
  return Object.keys(known).join(", ");
}
