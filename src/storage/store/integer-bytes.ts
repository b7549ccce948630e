/** Reads and writes the decimal digits of a counter where they are stored, without a string. */

/** The length of the longest safe integer with its sign. */
export const INTEGER_BYTES_MAX = 17;
const READ_BYTES_MAX = 15;
const MINUS = 45;
const ZERO = 48;

/** Returns the integer in `length` bytes at `start`. Returns null if they are more than 15, or are not how Redis writes that integer. */
export function readInteger(view: DataView, start: number, length: number): number | null {
  if (length === 0 || length > READ_BYTES_MAX) return null;
  const first = length > 1 && view.getUint8(start) === MINUS ? start + 1 : start;
  if (length > 1 && view.getUint8(first) === ZERO) return null;
  let value = 0;
  for (let at = first; at < start + length; at++) {
    const digit = view.getUint8(at) - ZERO;
    if (digit < 0 || digit > 9) return null;
    value = value * 10 + digit;
  }
  return first === start ? value : -value;
}

/** Writes a safe integer at `start`, and returns its length. */
export function writeInteger(view: DataView, start: number, value: number): number {
  const first = value < 0 ? start + 1 : start;
  let rest = Math.abs(value);
  let last = first;
  for (let bound = 10; bound <= rest; bound *= 10) last++;
  if (value < 0) view.setUint8(start, MINUS);
  for (let at = last; at >= first; at--) {
    const digit = rest % 10;
    view.setUint8(at, ZERO + digit);
    rest = (rest - digit) / 10;
  }
  return last + 1 - start;
}
