/**
 * Numbers as clients write them, read exactly as strictly as Redis reads them.
 */

export {
  narrowInt64 as narrowed,
  parseInt64 as parseInteger,
} from "../../../foundation/base/integer-text.ts";

/** `value` unless it is beyond the safe integers, else the nearest of those: for positions and counts. */
export function clamped(value: number | bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(value)));
}

/** A decimal floating point number, infinities included; null when `text` is none. */
export function parseFloat64(text: string): number | null {
  if (/^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/.test(text)) return Number(text);
  const infinite = /^([+-]?)inf(?:inity)?$/i.exec(text);
  if (infinite === null) return null;
  return infinite[1] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}
