/**
 * The options of calls on the cache. What is not known is refused: an option that means nothing, such as `ttl` for `ttlMs`, would let
 * entries stay for ever, unnoticed.
 */
import type { AbortSignalLike } from "../base/abort-signal.ts";

export interface CallOptions {
  /** Longest wait for the answer, all hops and retries included. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignalLike;
}

export interface PutOptions extends CallOptions {
  /** Time-to-live in milliseconds, > 0. Default: the node's `defaultTtlMs`; 0 = none. */
  readonly ttlMs?: number;
  /** Keep the expiry that the key has. */
  readonly keepTtl?: boolean;
  /** Only when the key does not exist. */
  readonly ifAbsent?: boolean;
  /** Only when the key exists. */
  readonly ifPresent?: boolean;
}

export interface CasOptions extends CallOptions {
  readonly ttlMs?: number;
}

export interface TransactionOptions extends CallOptions {
  /** By key, the version that it must have, as `getVersioned` and writes tell it; 0: the key must not exist. */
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
 * The options of the calls that release 0.1.0 had. Programs pass one object to several of these calls, so each accepts all of them and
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
      `options are an object with any of ${namesOf(known)}, not ${JSON.stringify(options)}`,
    );
  for (const name in options)
    if (
      !Object.hasOwn(known, name) &&
      !Object.hasOwn(tolerated, name) &&
      Reflect.get(options, name) !== undefined
    )
      throw new TypeError(`unknown option '${name}': this call takes ${namesOf(known)}`);
}

function namesOf(known: object): string {
  return Object.keys(known).join(", ");
}
