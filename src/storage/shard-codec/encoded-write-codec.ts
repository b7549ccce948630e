/** Finds the fields of a SET, an increment or an expiry in a log entry, without decoding its key or value. */

import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { EncodedWrite } from "../shard/ops/encoded-write.ts";
import { EXPIRE, type ExpireOp } from "../shard/ops/expire.ts";
import { INCREMENT, type IncrementOp } from "../shard/ops/increment.ts";
import { SET, SET_CONDITIONS, type SetOp, WITH_TTL } from "../shard/ops/set.ts";

/** A varint below this value is one byte. */
const SHORT_LIMIT = 0x80;
/** The varint of a length up to `VALUE_BYTES_MAX` has at most four bytes. */
const LENGTH_BITS_MAX = 28;
/** Hashing reads this far beyond a key. */
const OVERREAD_BYTES = 4;

/**
 * Reads the operation whose tag lies at offset `start` of `data`, the bytes of `reader`. Returns null, with no effect, unless it has one of the
 * usual forms and a key below 128 bytes.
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
  let valueBytes = 0;
  for (let shift = 0, byte = SHORT_LIMIT; byte >= SHORT_LIMIT; shift += 7) {
    if (shift === LENGTH_BITS_MAX) return null;
    byte = data[at++] ?? SHORT_LIMIT;
    valueBytes += (byte & (SHORT_LIMIT - 1)) << shift;
  }
  if (valueBytes > VALUE_BYTES_MAX || at + valueBytes > data.length) return null;
  const set = new EncodedWrite("set", data, keyStart, keyBytes);
  set.condition = condition;
  set.valueStart = at;
  set.valueBytes = valueBytes;
  reader.skipTo(at + valueBytes);
  if ((flags & WITH_TTL) !== 0) set.amount = reader.varint();
  return set as SetOp;
}
