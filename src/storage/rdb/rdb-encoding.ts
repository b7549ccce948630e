/** Writes lengths and strings in the RDB format, without compression. */
import type { Whole } from "../store/collections/number-text.ts";

export function lengthText(length: Whole): string {
  if (length < 2 ** 6) return String.fromCharCode(Number(length));
  if (length < 2 ** 14) return String.fromCharCode(0x40 | (Number(length) >>> 8), Number(length) & 0xff);
  return length < 2 ** 32 ? `\x80${highestFirst(length, 4)}` : `\x81${highestFirst(length, 8)}`;
}

export function stringText(text: string): string {
  return lengthText(text.length) + text;
}

/** `value` in so many bytes. */
export function highestFirst(value: Whole, count: number): string {
  let bytes = "";
  for (let left = count, rest = BigInt(value); left > 0; left--, rest >>= 8n)
    bytes = String.fromCharCode(Number(rest & 0xffn)) + bytes;
  return bytes;
}
