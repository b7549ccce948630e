/** LZF, which Redis shortens strings in its dumps with. Here the inner pages of lists are kept in it, if that is asked for. */
import { bytesOfText, textOfBytes } from "../byte-text.ts";

/** Below it a control byte says how many bytes follow as they are, one less than meant. */
const LITERALS_MAX = 32;
/** This length goes on in the next byte. */
const LONG_MATCH = 7;

/** Of bytes that are told by where they stood before: how many at least and at most, and how far back. */
const MATCH_MIN = 3;
const MATCH_MAX = 264;
const DISTANCE_MAX = 8_192;

const HASH_BITS = 12;
/** By three bytes: where they were seen last, plus one. Nothing stays in it between calls. */
const seenAt = new Int32Array(1 << HASH_BITS);

/** In the worst case longer by one byte in 32. */
export function packLzf(text: string): string {
  const bytes = bytesOfText(text);
  const out = new Uint8Array(bytes.length + Math.ceil(bytes.length / LITERALS_MAX) + 1);
  let written = 0;
  /** What is before it has been told. */
  let told = 0;
  const tellPlainly = (end: number): void => {
    while (told < end) {
      const count = Math.min(LITERALS_MAX, end - told);
      out[written++] = count - 1;
      for (let left = count; left > 0; left--) out[written++] = bytes[told++] as number;
    }
  };
  seenAt.fill(0);
  for (let at = 0; at + MATCH_MIN <= bytes.length;) {
    const three =
      ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
    const slot = Math.imul(three, 0x9e3779b1) >>> (32 - HASH_BITS);
    const from = (seenAt[slot] as number) - 1;
    seenAt[slot] = at + 1;
    const lengthMax = from < 0 || at - from > DISTANCE_MAX ? 0 : Math.min(MATCH_MAX, bytes.length - at);
    let length = 0;
    while (length < lengthMax && bytes[from + length] === bytes[at + length]) length++;
    if (length < MATCH_MIN) {
      at++;
      continue;
    }
    tellPlainly(at);
    const distance = at - from - 1;
    out[written++] = (Math.min(length - 2, LONG_MATCH) << 5) | (distance >>> 8);
    if (length - 2 >= LONG_MATCH) out[written++] = length - 2 - LONG_MATCH;
    out[written++] = distance & 0xff;
    at += length;
    told = at;
  }
  tellPlainly(bytes.length);
  return textOfBytes(out.subarray(0, written));
}

/** `length` characters out of `packed`; null when these are not what it holds. */
export function unpackLzf(packed: string, length: number): string | null {
  const out = new Uint8Array(length);
  let written = 0;
  let at = 0;
  while (at < packed.length) {
    const control = packed.charCodeAt(at++);
    if (control < LITERALS_MAX) {
      const end = at + control + 1;
      if (end > packed.length || written + control + 1 > length) return null;
      while (at < end) out[written++] = packed.charCodeAt(at++);
      continue;
    }
    let copied = control >>> 5;
    if (copied === LONG_MATCH) copied += packed.charCodeAt(at++);
    const from = written - (((control & 31) << 8) | packed.charCodeAt(at++)) - 1;
    // Behind the end of `packed` there are no numbers, and no comparison holds.
    if (!(from >= 0 && written + copied + 2 <= length)) return null;
    for (let next = from; next < from + copied + 2; next++) out[written++] = out[next] as number;
  }
  return written === length ? textOfBytes(out) : null;
}
