/** The readers and writers that the engine runs for the methods of a store. */
import { Buffer } from "node:buffer";
import { addInt64, parseInt64 } from "../../../foundation/base/integer-text.ts";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import type { Key } from "./key.ts";
import { NONE, offsetOf } from "./layout.ts";
import {
  ASCII,
  expiryOf,
  flagsOf,
  HEADER_BYTES,
  keyLengthOf,
  lengthOf,
  NEVER,
  plainValueOf,
  typeOf,
  ValueType,
  versionOf,
} from "./record.ts";
import type { Stripe } from "./stripe.ts";
import type { Target } from "./target.ts";
import { copyWords, LOOP_BYTES_MAX, readBinary, readValue, valueLength } from "./value-bytes.ts";
import { KEEP_EXPIRY, type Outcome, REFUSED, Write } from "./write.ts";

/** Results of a reader, in place of a length or value. */
export const MISSING = -1;
export const WRONG_TYPE = -2;
export type NoValue = typeof MISSING | typeof WRONG_TYPE;

/** The longest decimal form of a 64-bit integer. */
const INTEGER_BYTES_MAX = 20;

/** Returns the length of a plain value, and counts a use for eviction. */
export function useValue(stripe: Stripe, record: number): number {
  if (record === NONE) return MISSING;
  const view = stripe.memory.view(record);
  if (typeOf(view, offsetOf(record)) !== ValueType.BYTES) return WRONG_TYPE;
  stripe.touch(view, offsetOf(record));
  return valueLength(view, offsetOf(record));
}

export function readText(stripe: Stripe, record: number): string | NoValue {
  if (record === NONE) return MISSING;
  const view = stripe.memory.view(record);
  const at = offsetOf(record);
  const start = plainValueOf(view, at);
  if (start === 0 || (flagsOf(view, at) & ASCII) === 0) return readAnyText(stripe, record);
  stripe.touch(view, at);
  return readLatin1(stripe.memory.bytes(record), start, lengthOf(view, at));
}

function readAnyText(stripe: Stripe, record: number): string | NoValue {
  const length = useValue(stripe, record);
  if (length < 0) return length as NoValue;
  const { memory } = stripe;
  if ((flagsOf(memory.view(record), offsetOf(record)) & ASCII) !== 0)
    return readBinary(memory, record, 0, length);
  // The decoder reads its input twice, so it must not see memory that another thread may change.
  const copy = Buffer.allocUnsafe(length);
  readValue(memory, record, 0, length, copy, 0);
  return copy.toString();
}

export function readBytes(stripe: Stripe, record: number): Uint8Array | NoValue {
  const length = useValue(stripe, record);
  if (length < 0) return length as NoValue;
  const copy = new Uint8Array(length);
  readValue(stripe.memory, record, 0, length, copy, 0);
  return copy;
}

/** Returns the length, and copies the value only if it fits. */
export function readInto(stripe: Stripe, record: number, target: Target): number {
  const { bytes, offset } = target;
  if (record !== NONE && target.view !== null) {
    const view = stripe.memory.view(record);
    const at = offsetOf(record);
    const start = plainValueOf(view, at);
    const length = lengthOf(view, at);
    if (start !== 0 && length >>> 0 <= LOOP_BYTES_MAX && offset + length <= bytes.length) {
      stripe.touch(view, at);
      copyWords(view, start, target.view, offset, length);
      return length;
    }
  }
  return readAnyInto(stripe, record, bytes, offset);
}

function readAnyInto(stripe: Stripe, record: number, bytes: Uint8Array, offset: number): number {
  const length = useValue(stripe, record);
  if (length > 0 && offset + length <= bytes.length)
    readValue(stripe.memory, record, 0, length, bytes, offset);
  return length;
}

export interface Metadata {
  readonly type: number;
  readonly version: number;
  readonly expiresAtMs: number;
}

export function readMetadata({ memory }: Stripe, record: number): Metadata | null {
  if (record === NONE) return null;
  const view = memory.view(record);
  const at = offsetOf(record);
  return { type: typeOf(view, at), version: versionOf(view, at), expiresAtMs: expiryOf(view, at) };
}

export function readExistence(_: Stripe, record: number): boolean {
  return record !== NONE;
}

/** Appends the keys of one index page to `keys`, one byte in each code unit. Returns the next cursor. */
export function scanKeys(stripe: Stripe, cursor: number, keys: string[], includesExpired: boolean): number {
  const { memory } = stripe;
  return stripe.index.scan(cursor, (record) => {
    if (!includesExpired && stripe.isExpired(record)) return;
    const start = offsetOf(record) + HEADER_BYTES;
    keys.push(readLatin1(memory.bytes(record), start, keyLengthOf(memory.view(record), offsetOf(record))));
  });
}

export function put(stripe: Stripe, key: Key, write: Write): Outcome {
  return stripe.put(key, stripe.findForWrite(key), write);
}

export function remove(stripe: Stripe, key: Key): Outcome {
  const record = stripe.findForWrite(key);
  return record === NONE ? REFUSED : stripe.remove(key, record);
}

export function expire(stripe: Stripe, key: Key, expiresAtMs: number): Outcome {
  const record = stripe.findForWrite(key);
  return record === NONE ? REFUSED : stripe.expire(key, record, expiresAtMs);
}

export function persist(stripe: Stripe, key: Key): Outcome {
  const record = stripe.findForWrite(key);
  if (record === NONE || expiryOf(stripe.memory.view(record), offsetOf(record)) === NEVER) return REFUSED;
  return stripe.expire(key, record, NEVER);
}

export class Increment extends Write {
  by: number | bigint = 1;
  /** The expiry of a counter that this write creates. */
  firstExpiryMs = NEVER;
  /** Set by the writer: the sum, or why it was refused. */
  result: number | bigint | "wrong-type" | "not-an-integer" | "overflow" = 0;
}

export function increment(stripe: Stripe, key: Key, write: Increment): Outcome {
  const record = stripe.findForWrite(key);
  write.result = sumOf(stripe, record, write.by);
  if (typeof write.result === "string") return REFUSED;
  write.value = String(write.result);
  write.isAscii = true;
  write.expiresAtMs = record === NONE ? write.firstExpiryMs : KEEP_EXPIRY;
  return stripe.put(key, record, write);
}

function sumOf({ memory }: Stripe, record: number, by: number | bigint): Increment["result"] {
  let value: number | bigint | null = 0;
  if (record !== NONE) {
    const view = memory.view(record);
    if (typeOf(view, offsetOf(record)) !== ValueType.BYTES) return "wrong-type";
    const length = valueLength(view, offsetOf(record));
    value = length > INTEGER_BYTES_MAX ? null : parseInt64(readBinary(memory, record, 0, length));
  }
  return value === null ? "not-an-integer" : (addInt64(value, by) ?? "overflow");
}
