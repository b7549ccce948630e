/**
 * Binary strings from the bytes of a buffer, and back. Every key and value passes here on each node, so short
 * ones avoid the call into Node.js, which costs more than their bytes (docs/decisions/0004).
 * Callers have checked the bounds.
 */

const SHORT_READ_MAX = 16;
const SHORT_WRITE_MAX = 20;
const NAMES_KEPT = 256;
/** That of a script, which is longer than that of any command. */
const NAME_BYTES_MAX = 40;

/** The part of Node.js' `Buffer` that is used here. It only computes, so pure modules may depend on it. */
declare const Buffer: {
  readonly prototype: Partial<Latin1Methods>;
  from(
    buffer: ArrayBufferLike,
    offset: number,
    length: number,
  ): { toString(encoding: "latin1"): string; write(text: string, encoding: "latin1"): number };
};

/** What `toString` and `write` end in, without their checks of arguments. */
interface Latin1Methods {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, start: number, length: number): number;
}

// Node.js has always had them, but does not document them.
const {
  latin1Slice = function (this: Uint8Array, start: number, end: number): string {
    return Buffer.from(this.buffer, this.byteOffset + start, end - start).toString("latin1");
  },
  latin1Write = function (this: Uint8Array, text: string, start: number, length: number): number {
    return Buffer.from(this.buffer, this.byteOffset + start, length).write(text, "latin1");
  },
} = Buffer.prototype;

/** A flat copy of `length` bytes. Each short length has its own call: a list of arguments takes twice as long, and joined pieces are not flat. */
export function readLatin1(bytes: Uint8Array, start: number, length: number): string {
  if (length > SHORT_READ_MAX) return latin1Slice.call(bytes, start, start + length);
  if (length === 0) return "";
  const a = bytes[start] as number;
  if (length === 1) return String.fromCharCode(a);
  const b = bytes[start + 1] as number;
  if (length === 2) return String.fromCharCode(a, b);
  const c = bytes[start + 2] as number;
  if (length === 3) return String.fromCharCode(a, b, c);
  const d = bytes[start + 3] as number;
  if (length === 4) return String.fromCharCode(a, b, c, d);
  const e = bytes[start + 4] as number;
  if (length === 5) return String.fromCharCode(a, b, c, d, e);
  const f = bytes[start + 5] as number;
  if (length === 6) return String.fromCharCode(a, b, c, d, e, f);
  const g = bytes[start + 6] as number;
  if (length === 7) return String.fromCharCode(a, b, c, d, e, f, g);
  const h = bytes[start + 7] as number;
  if (length === 8) return String.fromCharCode(a, b, c, d, e, f, g, h);
  const i = bytes[start + 8] as number;
  if (length === 9) return String.fromCharCode(a, b, c, d, e, f, g, h, i);
  const j = bytes[start + 9] as number;
  if (length === 10) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j);
  const k = bytes[start + 10] as number;
  if (length === 11) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k);
  const l = bytes[start + 11] as number;
  if (length === 12) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l);
  const m = bytes[start + 12] as number;
  if (length === 13) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m);
  const n = bytes[start + 13] as number;
  if (length === 14) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n);
  const o = bytes[start + 14] as number;
  if (length === 15) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o);
  const p = bytes[start + 15] as number;
  return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p);
}

export function writeLatin1(bytes: Uint8Array, start: number, text: string): void {
  const { length } = text;
  if (length > SHORT_WRITE_MAX) latin1Write.call(bytes, text, start, length);
  else for (let unit = 0; unit < length; unit++) bytes[start + unit] = text.charCodeAt(unit);
}

/** Names that were read lately, each at a place that follows from some of its bytes. */
const names: string[] = new Array<string>(NAMES_KEPT).fill("");

/** As {@link readLatin1}, for texts of which there are few: one that was read lately is not made and hashed again. */
export function readName(bytes: Uint8Array, start: number, length: number): string {
  if (length < 2 || length > NAME_BYTES_MAX) return readLatin1(bytes, start, length);
  const mixed =
    (bytes[start] as number) * 31 + (bytes[start + 1] as number) * 7 + (bytes[start + length - 1] as number);
  const place = (mixed + length) % NAMES_KEPT;
  const known = names[place] as string;
  let isKnown = known.length === length;
  for (let unit = 0; isKnown && unit < length; unit++)
    isKnown = bytes[start + unit] === known.charCodeAt(unit);
  if (!isKnown) names[place] = readLatin1(bytes, start, length);
  return names[place] as string;
}
