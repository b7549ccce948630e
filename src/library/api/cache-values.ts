/**
 * What programs give to the cache and get from it, and how shards keep it.
 */

import { isBytes, numberArgument } from "../../foundation/base/arguments.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { PUT_OPTIONS, type PutOptions, readOptions } from "../../requests/contracts/call-options.ts";
import { faultError } from "../../requests/contracts/promised-reply.ts";
import type { SetOp } from "../../storage/shard/ops/set.ts";
import { FAULTS, type Reply } from "../../storage/shard/reply.ts";
import { KEEP_TTL, NO_TTL } from "../../storage/shard/time-to-live.ts";
import {
  binaryFromBytes,
  binaryFromText,
  bytesFromBinary,
  textFromBinary,
  valueFromBytes,
} from "../../storage/shard-codec/binary-text.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import { leaseOf } from "./locks/ticket-holder.ts";

/** Half of what an integer can hold exactly: added to any machine time it still is one. */
const TTL_MS_MAX = Number.MAX_SAFE_INTEGER / 2;

/** A value to store. Strings are encoded as UTF-8. */
export type CacheValue = string | Uint8Array;

/** A value with the version that `cas` compares. */
export interface Versioned {
  readonly value: string;
  readonly version: number;
  /** Remaining time to live in milliseconds, or null if the key does not expire. */
  readonly ttlMs: number | null;
}

/** `key` is binary. Throws for options that contradict each other, and for what is no value. */
export function putCommand(key: string, value: CacheValue, given: PutOptions, defaultTtlMs: number): SetOp {
  const options = readOptions(given, PUT_OPTIONS);
  if (options.ifAbsent && options.ifPresent)
    throw new TypeError("ifAbsent and ifPresent are mutually exclusive");
  if (options.keepTtl && options.ttlMs !== undefined)
    throw new TypeError("keepTtl and ttlMs are mutually exclusive");
  const lease = leaseOf(options);
  if (options.keepTtl && lease !== null) throw new TypeError("keepTtl and lease are mutually exclusive");
  const ttlMs = options.keepTtl ? KEEP_TTL : checkedTtl(options.ttlMs ?? (lease === null ? defaultTtlMs : 0));
  const condition = options.ifAbsent ? "if-absent" : options.ifPresent ? "if-present" : "always";
  const command: SetOp = {
    type: "set",
    key,
    value: stringValueOf(value),
    ttlMs,
    condition,
    expectedVersion: 0,
    returnOld: false,
  };
  return lease === null ? command : { ...command, lease: lease.ticket };
}

/** Throws `RangeError` for what cannot be added to a counter. */
export function checkedStep(given: number | bigint): number | bigint {
  const by = typeof given === "bigint" ? given : numberArgument("by", given);
  if (typeof by === "bigint" && BigInt.asIntN(64, by) !== by)
    throw new RangeError(`by must fit 64 bits, got ${by}`);
  if (typeof by === "number" && !Number.isSafeInteger(by))
    throw new RangeError(`by must be an integer, got ${by}`);
  return by;
}

/** `value` as the shards keep it. Throws `TypeError` for what is none. */
export function binaryOf(value: CacheValue): string {
  if (typeof value === "string") return binaryFromText(value);
  if (isBytes(value)) return binaryFromBytes(value);
  throw new TypeError("a value must be a string or a Uint8Array");
}

/** As {@link binaryOf}, for the value of a key, which may be a long string. Throws CREMA_VALUE_TOO_LARGE. */
export function stringValueOf(value: CacheValue): StringValue {
  // A UTF-16 code unit takes at most three bytes.
  const bytes =
    typeof value === "string" && 3 * value.length > VALUE_BYTES_MAX ? new TextEncoder().encode(value) : value;
  if (!isBytes(bytes)) return binaryOf(bytes);
  if (bytes.length <= STRING_BYTES_MAX) return valueFromBytes(bytes);
  throw new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `a value may have at most ${STRING_BYTES_MAX} bytes, got ${bytes.length}`,
  );
}

export function checkedTtl(given: number): number {
  const ttlMs = numberArgument("ttlMs", given);
  if (!(ttlMs >= 0 && ttlMs <= TTL_MS_MAX))
    throw new RangeError(`ttlMs must be 0 .. ${TTL_MS_MAX}, got ${ttlMs}`);
  return ttlMs === 0 ? NO_TTL : Math.max(1, Math.floor(ttlMs));
}

export function isStringValue(reply: Reply): reply is StringValue {
  return typeof reply === "string" || reply instanceof PagedString;
}

export function textOrNull(reply: Reply): string | null {
  return isStringValue(reply) ? textFromBinary(reply) : null;
}

export function bytesOrNull(reply: Reply): Uint8Array | null {
  return isStringValue(reply) ? bytesFromBinary(reply) : null;
}

export function versionOrNull(reply: Reply): { version: number } | null {
  return reply === null ? null : { version: reply as number };
}

export function isOne(reply: Reply): boolean {
  return reply === 1;
}

export function asSum(reply: Reply): number | bigint {
  return reply as number | bigint;
}

/** A value as it lies in its shard. */
export interface StoredValue {
  readonly bytes: Uint8Array;
  readonly version: number;
  /** Remaining time-to-live in milliseconds; null without one. */
  readonly ttlMs: number | null;
}

/** A value with its version and remaining time to live, in the form in which a shard returns it. */
export interface FoundValue extends Omit<StoredValue, "bytes"> {
  readonly stored: StringValue;
}

/** Reads the reply to `get-versioned`. Throws CREMA_WRONG_TYPE for a collection. */
export function foundOrNull(reply: Reply): FoundValue | null {
  if (!Array.isArray(reply)) return null;
  const [stored, version, ttlMs] = reply as [StringValue | null, number, number];
  if (stored === null) throw faultError(FAULTS["wrong-type"]);
  return { stored, version, ttlMs: ttlMs < 0 ? null : ttlMs };
}

export function storedOrNull(reply: Reply): StoredValue | null {
  const found = foundOrNull(reply);
  return found && { bytes: bytesFromBinary(found.stored), version: found.version, ttlMs: found.ttlMs };
}

export function versionedOrNull(reply: Reply): Versioned | null {
  const found = foundOrNull(reply);
  return found && { value: textFromBinary(found.stored), version: found.version, ttlMs: found.ttlMs };
}
