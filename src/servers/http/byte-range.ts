/** Parses the `Range` header of a request for a value. @see RFC 9110 §14 */

/** A range of bytes. As in GETRANGE, both ends are included, and negative positions count from the end. */
export interface ByteRange {
  readonly first: number;
  readonly last: number;
}

/** A range that selects nothing, because it begins after the end of any string. */
export const EMPTY_RANGE: ByteRange = Object.freeze({ first: 2 ** 32, last: 2 ** 32 });

/** Returns null for a header that a server may ignore: a malformed one, or one with another unit or several ranges. */
export function parseRange(header: string | undefined): ByteRange | null {
  const [, from = "", to = ""] = /^bytes=\s*(\d*)-(\d*)\s*$/i.exec(header ?? "") ?? [];
  const first = Math.min(Number(from), EMPTY_RANGE.first);
  const last = Math.min(Number(to), EMPTY_RANGE.last);
  if (to === "") return from === "" ? null : { first, last: -1 };
  if (from === "") return last === 0 ? EMPTY_RANGE : { first: -last, last: -1 };
  return first <= last ? { first, last } : null;
}

/** The positions of `range` in a value of `length` bytes, or null if it selects none. */
export function resolveRange({ first, last }: ByteRange, length: number): ByteRange | null {
  const start = first < 0 ? Math.max(0, length + first) : first;
  return start >= length ? null : { first: start, last: last < 0 ? length - 1 : Math.min(last, length - 1) };
}
