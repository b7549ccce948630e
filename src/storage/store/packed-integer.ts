/**
 * Integers in the `packed` codec of the typed API, as binary strings: the codec's two header bytes, and a MessagePack number. Shards add to
 * them in place, so the bytes that are written here are part of how a log entry is applied.
 */
import { narrowInt64 } from "../../foundation/base/integer-text.ts";

const HEADER = "\xc1\x00";
const FLOAT_64 = 0xcb;
const UINT_8 = 0xcc;
const UINT_64 = 0xcf;
const INT_8 = 0xd0;
const INT_64 = 0xd3;
const NEGATIVE_FIXINT = 0xe0;

const scratch = new DataView(new ArrayBuffer(8));

export function isPackedValue(stored: unknown): stored is string {
  return typeof stored === "string" && stored.startsWith(HEADER);
}

/** Returns the 64-bit integer in `stored`, or null if it holds anything else. */
export function parsePackedInteger(stored: unknown): number | bigint | null {
  if (!isPackedValue(stored)) return null;
  const type = stored.charCodeAt(HEADER.length);
  const body = stored.slice(HEADER.length + 1);
  if (type < 0x80 || type >= NEGATIVE_FIXINT) return body === "" ? (type << 24) >> 24 : null;
  if (!(type >= FLOAT_64 && type <= INT_64) || body.length !== (type === FLOAT_64 ? 8 : 1 << (type & 3)))
    return null;
  let bits = 0n;
  for (let at = 0; at < body.length; at++) bits = (bits << 8n) | BigInt(body.charCodeAt(at));
  if (type >= INT_8) return narrowInt64(BigInt.asIntN(8 * body.length, bits));
  if (type !== FLOAT_64) return bits < 2n ** 63n ? narrowInt64(bits) : null;
  scratch.setBigUint64(0, bits);
  const value = scratch.getFloat64(0);
  return Number.isSafeInteger(value) ? value : null;
}

/** Encodes the new value of the packed integer `former`. A bigint stays one. */
export function packedSum(sum: number | bigint, former: string): string {
  const formerType = former.charCodeAt(HEADER.length);
  if (typeof sum === "bigint" || formerType === INT_64 || formerType === UINT_64)
    return encoded(INT_64, BigInt(sum), 8);
  if (sum >= -32 && sum < 0x80) return HEADER + String.fromCharCode(sum & 0xff);
  for (const [order, bytes] of [1, 2, 4].entries())
    if (sum < 0 ? sum >= -(2 ** (8 * bytes - 1)) : sum < 2 ** (8 * bytes))
      return encoded((sum < 0 ? INT_8 : UINT_8) + order, BigInt(sum), bytes);
  scratch.setFloat64(0, sum);
  return encoded(FLOAT_64, scratch.getBigUint64(0), 8);
}

function encoded(type: number, bits: bigint, bytes: number): string {
  scratch.setBigInt64(0, bits);
  return HEADER + String.fromCharCode(type, ...new Uint8Array(scratch.buffer, 8 - bytes));
}
