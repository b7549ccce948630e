/**
 * The lower bounds of the leaves of an ordered index, in order. The start of each bound is also kept as words in one array, which a search
 * compares several times faster than strings.
 */
import { readLatin1 } from "../../../foundation/base/latin1.ts";

const HEAD_WORDS = 8;
const HEAD_BYTES = 4 * HEAD_WORDS;
/** Flipping this bit lets unsigned words be compared as signed ones. */
const SIGN = 1 << 31;

/** The head of the key that is being looked up. All indexes share it. */
const wanted = new Int32Array(HEAD_WORDS);

export class LeafBounds {
  readonly #texts: string[] = [];
  #heads = new Int32Array(HEAD_WORDS);

  /** Returns the bound of a leaf, or "" behind the last one. */
  at(index: number): string {
    return this.#texts[index] ?? "";
  }

  /** Adds the `length` bytes at `start` as a bound. */
  insert(index: number, bytes: Uint8Array, start: number, length: number): void {
    loadHead(bytes, start, length);
    this.#insert(index, wanted, readLatin1(bytes, start, length));
  }

  /** Adds a copy of the bound at `position` of `source`. */
  insertFrom(index: number, source: LeafBounds, position: number): void {
    const head = source.#heads.subarray(position * HEAD_WORDS, (position + 1) * HEAD_WORDS);
    this.#insert(index, head, source.at(position));
  }

  #insert(index: number, head: Int32Array, text: string): void {
    const used = this.#texts.length * HEAD_WORDS;
    if (used === this.#heads.length) {
      const heads = new Int32Array(2 * used);
      heads.set(this.#heads);
      this.#heads = heads;
    }
    this.#heads.copyWithin((index + 1) * HEAD_WORDS, index * HEAD_WORDS, used);
    this.#heads.set(head, index * HEAD_WORDS);
    this.#texts.splice(index, 0, text);
  }

  remove(index: number): void {
    this.#heads.copyWithin(index * HEAD_WORDS, (index + 1) * HEAD_WORDS, this.#texts.length * HEAD_WORDS);
    this.#texts.splice(index, 1);
  }

  /** Returns the index of the last bound that is not above the key at `start`. What the key shares with both ends of the search is not compared again. */
  find(bytes: Uint8Array, start: number, length: number): number {
    const heads = this.#heads;
    loadHead(bytes, start, length);
    let below = 0;
    let above = this.#texts.length;
    let agreedBelow = 0;
    let agreedAbove = 0;
    while (above - below > 1) {
      const middle = (below + above) >>> 1;
      const head = middle * HEAD_WORDS;
      const known = Math.min(agreedBelow, agreedAbove);
      let word = known >> 2;
      while (word < HEAD_WORDS && wanted[word] === heads[head + word]) word++;
      let agreed = 4 * word;
      let isAbove: boolean;
      if (word < HEAD_WORDS) isAbove = (wanted[word] as number) > (heads[head + word] as number);
      else {
        const bound = this.#texts[middle] as string;
        agreed = agreement(
          bytes,
          start,
          length,
          bound,
          Math.min(Math.max(known, HEAD_BYTES), length, bound.length),
        );
        isAbove = isAtLeast(bytes, start, length, bound, agreed);
      }
      if (isAbove) {
        below = middle;
        agreedBelow = agreed;
      } else {
        above = middle;
        agreedAbove = agreed;
      }
    }
    return below;
  }
}

/** Returns the number of bytes in which the key at `start` agrees with `bound`. The first `known` are not compared. */
export function agreement(
  bytes: Uint8Array,
  start: number,
  length: number,
  bound: string,
  known: number,
): number {
  const end = Math.min(length, bound.length);
  let agreed = known;
  while (agreed < end && bytes[start + agreed] === bound.charCodeAt(agreed)) agreed++;
  return agreed;
}

/** Compares a key with `bound`, given their {@link agreement}. */
export function isAtLeast(
  bytes: Uint8Array,
  start: number,
  length: number,
  bound: string,
  agreed: number,
): boolean {
  return (
    agreed === bound.length ||
    (agreed < length && (bytes[start + agreed] as number) > bound.charCodeAt(agreed))
  );
}

/** Fills {@link wanted} with the start of a key, padded with zeros. */
function loadHead(bytes: Uint8Array, start: number, length: number): void {
  const byteAt = (at: number): number => (at < length ? (bytes[start + at] as number) : 0);
  for (let at = 0; at < HEAD_BYTES; at += 4)
    wanted[at >> 2] =
      at >= length
        ? SIGN
        : SIGN ^ ((byteAt(at) << 24) | (byteAt(at + 1) << 16) | (byteAt(at + 2) << 8) | byteAt(at + 3));
}
