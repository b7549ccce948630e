/** Finds the fields of a SET, an increment or an expiry in a log entry, without decoding its key or value. */

import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { EncodedWrite } from "../shard/ops/encoded-write.ts";
import { EXPIRE, type ExpireOp } from "../shard/ops/expire.ts";
import { INCREMENT, type IncrementOp } from "../shard/ops/increment.ts";
import { SET, SET_CONDITIONS, type SetOp, WITH_TTL } from "../shard/ops/set.ts";

/** A varint below this value is one byte. */
const SHORT_LIMIT = 0x80;
/** The largest length that a varint of two bytes holds. The store keeps longer values as strings. */
const VALUE_BYTES_MAX = 2 ** 14 - 1;
/** Hashing reads this far beyond a key. */
const OVERREAD_BYTES = 4;

/**
 * Reads the operation whose tag lies at offset `start` of `data`, the bytes of `reader`. Returns null, with no effect, unless it has one of the
 * usual forms, a key below 128 bytes and a value below 16 KiB.
 */
export function readEncodedWrite(
  reader: ByteReader,
  data: Uint8Array,
  start: number,
): SetOp | IncrementOp | ExpireOp | null {
  const tag = data[start];
  if (tag !== SET && tag !== INCREMENT && tag !== EXPIRE) return null;
  let at = start + 1;
  const flags = tag === INCREMENT ? 0 : (data[at++] as number);
  const keyBytes = data[at++] ?? SHORT_LIMIT;
  const keyStart = at;
  at += keyBytes;
  if (keyBytes >= SHORT_LIMIT || at + OVERREAD_BYTES > data.length) return null;
  if (tag !== SET) {
    // The flags of an expiry are its condition.
    if (flags !== 0) return null;
    const write = new EncodedWrite(tag === EXPIRE ? "expire" : "increment", data, keyStart, keyBytes);
    reader.skipTo(at);
    write.amount = reader.signed();
    return write as IncrementOp | ExpireOp;
  }
  const condition = SET_CONDITIONS[flags & ~WITH_TTL];
  if (condition === undefined || condition === "if-version") return null;
  let valueBytes = data[at++] as number;
  if (valueBytes >= SHORT_LIMIT) valueBytes += ((data[at++] as number) - 1) * SHORT_LIMIT;
  if (valueBytes > VALUE_BYTES_MAX || at + valueBytes > data.length) return null;
  const set = new EncodedWrite("set", data, keyStart, keyBytes);
  set.condition = condition;
  set.valueStart = at;
  set.valueBytes = valueBytes;
  reader.skipTo(at + valueBytes);
  if ((flags & WITH_TTL) !== 0) set.amount = reader.varint();
  return set as SetOp;
}
