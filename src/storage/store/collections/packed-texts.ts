/**
 * A sequence of binary strings in one, which is what collections consist of. A million short strings would be a
 * million objects of 24 bytes and more, each to be visited by the garbage collector; packed a dozen together they
 * take little besides their own bytes.
 *
 * Each text follows one character with its length. A long one lies beside the packed ones, so that a change of its
 * neighbours does not copy it; then that character is {@link APART}. Packed texts never change: a change makes new
 * ones, so a snapshot may keep the old ones without a copy.
 */
import { readValue, type ValueReader, type ValueWriter } from "../../../foundation/base/field-codec.ts";
import { flatConcat } from "../flat-string.ts";

/** The packed texts alone, or followed by the long ones. */
export type PackedTexts = string | readonly string[];

/** Longest text that is packed with others. */
export const PACKED_BYTES_MAX = 254;
const APART = 255;
/** What one string takes besides its characters, with the reference to it. */
const STRING_BYTES = 28;
/** What the list of long texts takes itself. */
const LIST_BYTES = 48;

const COMPARED_SINGLY_MAX = 24;
const COMPARED_FIRST = 4;

export const NO_TEXTS: PackedTexts = "";

/** Reads packed texts from the first to the last. Its place can be remembered, and read on from. */
export class TextReader {
  readonly #packed: string;
  readonly #texts: PackedTexts;
  /** Where the next text begins. */
  at = 0;
  /** Place of the next long text in the list. */
  apart = 1;

  constructor(texts: PackedTexts) {
    this.#texts = texts;
    this.#packed = typeof texts === "string" ? texts : (texts[0] as string);
  }

  get isAtEnd(): boolean {
    return this.at >= this.#packed.length;
  }

  /** Whether everything is read and nothing was missing: texts that came from elsewhere may be damaged. */
  get endsExactly(): boolean {
    const apart = typeof this.#texts === "string" ? 1 : this.#texts.length;
    return this.at === this.#packed.length && this.apart === apart;
  }

  next(): string {
    const length = this.#packed.charCodeAt(this.at);
    if (length === APART) {
      this.at++;
      return this.#texts[this.apart++] as string;
    }
    const start = this.at + 1;
    this.at = start + length;
    return this.#packed.slice(start, this.at);
  }

  skip(): void {
    const length = this.#packed.charCodeAt(this.at);
    if (length === APART) {
      this.at++;
      this.apart++;
    } else {
      this.at += 1 + length;
    }
  }

  /** Moves to the first text that equals `text`, looking at one in `stride` from here on. Returns whether there is one. */
  seek(text: string, stride: number): boolean {
    const packed = this.#packed;
    const last = text.length === 0 ? 0 : text.charCodeAt(text.length - 1);
    for (let { at } = this, left = 0; at < packed.length; left--) {
      const length = packed.charCodeAt(at);
      if (left === 0) {
        left = stride;
        this.at = at;
        const mayMatch =
          length === APART || (length === text.length && packed.charCodeAt(at + length) === last);
        if (mayMatch && this.isNext(text)) return true;
      }
      if (length === APART) this.apart++;
      at += length === APART ? 1 : 1 + length;
    }
    return false;
  }

  /** Length of the next text. Stays where it is. */
  get nextLength(): number {
    const length = this.#packed.charCodeAt(this.at);
    return length === APART ? (this.#texts[this.apart] as string).length : length;
  }

  /** The first character of the next text, which has one. Stays where it is. */
  get firstCode(): number {
    const length = this.#packed.charCodeAt(this.at);
    return length === APART
      ? (this.#texts[this.apart] as string).charCodeAt(0)
      : this.#packed.charCodeAt(this.at + 1);
  }

  /** Compares `text` from `from` on with the next one without its first character: negative if it is smaller. Stays where it is. */
  compareToRest(text: string, from: number): number {
    const length = this.#packed.charCodeAt(this.at);
    if (length !== APART) return compareSpan(text, from, this.#packed, this.at + 2, length - 1);
    const next = this.#texts[this.apart] as string;
    return compareSpan(text, from, next, 1, next.length - 1);
  }

  /**
   * Skips records of `stride` texts while the first one is below `key`, and returns their number. That text is the length of a prefix that it
   * shares with a common base, and then its rest. The search stops early at a long text, and at a first character of `codeLimit` or more.
   */
  skipSmaller(key: string, shared: number, codeLimit: number, stride: number): number {
    const packed = this.#packed;
    let { at } = this;
    let count = 0;
    for (; at < packed.length; count++) {
      const length = packed.charCodeAt(at);
      const code = packed.charCodeAt(at + 1);
      if (length === APART || code >= codeLimit || code < shared) break;
      if (code === shared && compareSpan(key, shared, packed, at + 2, length - 1) <= 0) break;
      at += 1 + length;
      for (let left = stride - 1; left > 0; left--) {
        const skipped = packed.charCodeAt(at++);
        if (skipped === APART) this.apart++;
        else at += skipped;
      }
    }
    this.at = at;
    return count;
  }

  /** Whether the next text is `text`. Stays where it is. */
  isNext(text: string): boolean {
    const packed = this.#packed;
    const length = packed.charCodeAt(this.at);
    if (length === APART) return this.#texts[this.apart] === text;
    if (length !== text.length) return false;
    // From the end, because names often begin alike. The rest of a long one V8 compares faster.
    const start = this.at + 1;
    const first = length > COMPARED_SINGLY_MAX ? length - COMPARED_FIRST : 0;
    for (let at = length - 1; at >= first; at--) {
      if (packed.charCodeAt(start + at) !== text.charCodeAt(at)) return false;
    }
    return first === 0 || packed.slice(start, start + length) === text;
  }

  /** Below zero if the next text comes before `text`, above if behind, byte by byte. Stays where it is. */
  compareNext(text: string): number {
    const packed = this.#packed;
    const length = packed.charCodeAt(this.at);
    if (length === APART) {
      const next = this.#texts[this.apart] as string;
      return next < text ? -1 : Number(next !== text);
    }
    const start = this.at + 1;
    const common = Math.min(length, text.length);
    for (let at = 0; at < common; at++) {
      const difference = packed.charCodeAt(start + at) - text.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return length - text.length;
  }
}

/** Compares `text` from `from` on with `length` characters of `other` at `start`. */
function compareSpan(text: string, from: number, other: string, start: number, length: number): number {
  const common = Math.min(length, text.length - from);
  for (let at = 0; at < common; at++) {
    const difference = text.charCodeAt(from + at) - other.charCodeAt(start + at);
    if (difference !== 0) return difference;
  }
  return text.length - from - length;
}

/** A place between two texts. */
export interface TextPlace {
  readonly at: number;
  readonly apart: number;
}

/** `texts` with `inserted` in place of what lies between two places. Those longer than `packedMax` lie beside the others. */
export function splice(
  texts: PackedTexts,
  from: TextPlace,
  to: TextPlace,
  inserted: readonly string[],
  packedMax = PACKED_BYTES_MAX,
): PackedTexts {
  const packed = typeof texts === "string" ? texts : (texts[0] as string);
  let middle = "";
  let long: string[] | null = null;
  for (const text of inserted) {
    if (text.length <= packedMax) {
      middle += String.fromCharCode(text.length) + text;
    } else {
      middle += String.fromCharCode(APART);
      long ??= [];
      long.push(text);
    }
  }
  const changed = flatConcat(packed.slice(0, from.at) + middle, packed.slice(to.at));
  if (typeof texts === "string") return long === null ? changed : [changed, ...long];
  const all = [changed, ...texts.slice(1, from.apart), ...(long ?? []), ...texts.slice(to.apart)];
  return all.length === 1 ? changed : all;
}

export function append(texts: PackedTexts, inserted: readonly string[], packedMax?: number): PackedTexts {
  const end = endOf(texts);
  return splice(texts, end, end, inserted, packedMax);
}

/** The place behind the last text. */
export function endOf(texts: PackedTexts): TextPlace {
  return typeof texts === "string"
    ? { at: texts.length, apart: 1 }
    : { at: (texts[0] as string).length, apart: texts.length };
}

export function pack(texts: readonly string[], packedMax?: number): PackedTexts {
  return append(NO_TEXTS, texts, packedMax);
}

/** What `texts` take in memory. */
export function packedBytes(texts: PackedTexts): number {
  if (typeof texts === "string") return texts.length + STRING_BYTES;
  let bytes = LIST_BYTES;
  for (const text of texts) bytes += text.length + STRING_BYTES;
  return bytes;
}

/** Writes `texts` as they are. */
export function writePacked(writer: ValueWriter, texts: PackedTexts): void {
  if (typeof texts === "string") {
    writer.varint(0);
    writer.latin1(texts);
    return;
  }
  writer.varint(texts.length - 1);
  for (const text of texts) writer.latin1(text);
}

/** Reads what {@link writePacked} wrote, and refuses what is no sequence of whole texts. */
export function readPacked(reader: ValueReader): PackedTexts {
  const long = reader.count(1);
  const packed = reader.latin1();
  if (long === 0) return packed;
  const texts = [packed];
  for (let done = 0; done < long; done++) texts.push(readValue(reader));
  return texts;
}

/** How many texts there are; -1 when `texts` is damaged. */
export function countTexts(texts: PackedTexts): number {
  // Without a reader: a snapshot counts millions of pages, and each would leave one as garbage.
  const packed = typeof texts === "string" ? texts : (texts[0] as string);
  let apart = typeof texts === "string" ? 0 : texts.length - 1;
  let count = 0;
  let at = 0;
  for (; at < packed.length; count++) {
    const length = packed.charCodeAt(at);
    if (length === APART) apart--;
    at += length === APART ? 1 : 1 + length;
  }
  return at === packed.length && apart === 0 ? count : -1;
}
