/**
 * The options of calls on the cache. What is not known is refused: an option that means nothing, such as `ttl` for `ttlMs`, would let
 * entries stay for ever, unnoticed.
 */
// @public

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { flagArgument, numberArgument } from "../../foundation/base/arguments.ts";
import type { Lease } from "./lease.ts";

/** Options that most calls accept. */
export interface CallOptions {
  /** Maximum wait for the response in milliseconds, including all hops and retries. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

/** Options of {@link CremaCache.get}. */
export interface GetOptions extends CallOptions {
  /** Accepts a value of any age, so that the read needs only one replica and no majority. It may return a value that was deleted long ago. */
  readonly allowStale?: boolean | undefined;
}

/** Options of {@link CremaCache.put}. */
export interface PutOptions extends CallOptions {
  /** Time to live in milliseconds, or 0 for none. Default: `defaultTtlMs`. */
  readonly ttlMs?: number | undefined;
  /** Keeps the key's current expiry and lease. */
  readonly keepTtl?: boolean | undefined;
  /** Writes only if the key does not exist. */
  readonly ifAbsent?: boolean | undefined;
  /** Writes only if the key exists. */
  readonly ifPresent?: boolean | undefined;
  /** Deletes the key when this lease ends, unless a later write gives it another lifetime. Excludes `ttlMs` and `keepTtl`. */
  readonly lease?: Lease | undefined;
}

/** Options of {@link CremaCache.cas}. Without `ttlMs` and `lease`, the key keeps its expiry and its lease. */
export interface CasOptions extends CallOptions {
  /** Time to live in milliseconds, or 0 for none. */
  readonly ttlMs?: number | undefined;
  /** Deletes the key when this lease ends. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
}

/** Options of {@link CremaCache.increment}. */
export interface IncrementOptions extends CallOptions {
  /** Time to live of a counter that this call creates, in milliseconds, or 0 for none. An existing counter keeps its expiry and its lease. */
  readonly ttlMs?: number | undefined;
  /** Deletes the counter when this lease ends, whether or not this call creates it. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
}

/** Options of {@link CremaCache.transaction}. */
export interface TransactionOptions extends CallOptions {
  /** The version that each key must have, as returned by `getVersioned` or a write. 0 means that the key must not exist. */
  readonly ifVersions?: Readonly<Record<string, number>> | undefined;
}

type Known<Options> = Readonly<Record<keyof Options, true>>;

export const CALL_OPTIONS: Known<CallOptions> = Object.freeze({ timeoutMs: true, signal: true });
export const GET_OPTIONS: Known<GetOptions> = Object.freeze({ allowStale: true, ...CALL_OPTIONS });
export const CAS_OPTIONS: Known<CasOptions> = Object.freeze({ ttlMs: true, lease: true, ...CALL_OPTIONS });
export const INCREMENT_OPTIONS: Known<IncrementOptions> = Object.freeze({
  ttlMs: true,
  lease: true,
  ...CALL_OPTIONS,
});
export const PUT_OPTIONS: Known<PutOptions> = Object.freeze({
  ttlMs: true,
  keepTtl: true,
  ifAbsent: true,
  ifPresent: true,
  lease: true,
  ...CALL_OPTIONS,
});
export const TRANSACTION_OPTIONS: Known<TransactionOptions> = Object.freeze({
  ifVersions: true,
  ...CALL_OPTIONS,
});

/** Who gives no options has nothing to check. */
export const NO_OPTIONS: GetOptions & PutOptions & CasOptions = Object.freeze({});

const FLAGS: ReadonlySet<string> = new Set([
  "keepTtl",
  "ifAbsent",
  "ifPresent",
  "reverse",
  "force",
  "wait",
  "storeParsed",
  "removeAcknowledged",
  "allowStale",
]);

/** Like {@link readOptions}, but also throws `TypeError` for an option that `known` does not have. */
export function checkOptions<Options extends object>(options: Options, known: object): Options {
  if (options === NO_OPTIONS) return options;
  const read = readOptions(options, known);
  for (const name in options)
    if (!Object.hasOwn(known, name) && options[name] !== undefined)
      throw new TypeError(`unknown option '${name}': this call accepts ${namesOf(known)}`);
  return read;
}

/**
 * Returns `options` with each `known` one in its proper type, which follows from its name. Options that are undefined or null are left out,
 * so that defaults stay in force. The object is copied only if that changes it. Throws `TypeError` or `RangeError` for a value that would
 * be misread.
 */
export function readOptions<Options extends object>(options: Options, known: object): Options {
  if (options === NO_OPTIONS) return options;
  if (typeof options !== "object" || options === null)
    throw new TypeError(
      `options must be an object with any of ${namesOf(known)}, got ${JSON.stringify(options)}`,
    );
  let read = options;
  let isEmpty = true;
  for (const name in options) {
    isEmpty = false;
    if (!Object.hasOwn(known, name)) continue;
    const value = optionValue(name, options[name]);
    if (value !== undefined && value === options[name]) continue;
    if (read === options) {
      read = {} as Options;
      // Inherited options count too.
      for (const each in options) read[each] = options[each];
    }
    if (value === undefined) delete read[name];
    else Reflect.set(read, name, value);
  }
  // The contents of an empty list, a `Map` or a regular expression are no properties.
  if (isEmpty && Object.prototype.toString.call(options) !== "[object Object]")
    throw new TypeError("options must be a plain object");
  return read;
}

function optionValue(name: string, value: unknown): unknown {
  if (value === undefined || value === null) return undefined;
  if (name === "signal") return signalOption(value);
  if (name.endsWith("Ms") || name === "jitter") return numberArgument(name, value);
  return FLAGS.has(name) ? flagArgument(name, value) : value;
}

function signalOption(value: NonNullable<unknown>): unknown {
  if (!value) return undefined;
  if (typeof (value as Partial<AbortSignalLike>).addEventListener === "function") return value;
  throw new TypeError("signal must be an AbortSignal, such as the signal of an AbortController");
}

function namesOf(known: object): string {
  return Object.keys(known).join(", ");
}
