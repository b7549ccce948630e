/** Numbers as binary strings, the lowest byte first. */
import { narrowInt64 } from "../../foundation/base/integer-text.ts";

/** Beyond it a number may not be exact. */
const SAFE_BYTES = 6;

/** All bits of `bytes` as a number that is not negative; a bigint only beyond the safe integers. */
export function wholeOf(bytes: string): number | bigint {
  if (bytes.length > SAFE_BYTES) {
    let value = 0n;
    for (let at = bytes.length - 1; at >= 0; at--) value = value * 256n + BigInt(bytes.charCodeAt(at));
    return narrowInt64(value);
  }
  let value = 0;
  for (let at = bytes.length - 1; at >= 0; at--) value = value * 256 + bytes.charCodeAt(at);
  return value;
}

/** Likewise, but the highest bit is a sign. */
export function integerOf(bytes: string): number | bigint {
  const value = wholeOf(bytes);
  const bits = bytes.length * 8;
  if (bytes.length > SAFE_BYTES) return narrowInt64(BigInt.asIntN(bits, BigInt(value)));
  return Number(value) >= 2 ** (bits - 1) ? Number(value) - 2 ** bits : value;
}

/** The lowest `count` bytes of a whole number, or of a negative one as two's complement. */
export function bytesOfNumber(value: number | bigint, count: number): string {
  let bytes = "";
  let rest = BigInt.asUintN(count * 8, BigInt(value));
  for (let left = count; left > 0; left--, rest >>= 8n) bytes += String.fromCharCode(Number(rest & 0xffn));
  return bytes;
}
