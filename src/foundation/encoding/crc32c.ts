/**
 * CRC-32C (Castagnoli: polynomial 0x1EDC6F41, reflected), the checksum of files: backups and checkpoints. For
 * blocks of this size it misses fewer patterns of damage than the CRC-32 of the links. It processes eight
 * bytes at a time with eight tables ("slicing by 8"). Long input is first folded into a short one with the same checksum.
 *
 * @see RFC 3720 §12.1 and Appendix B.4 (known answers)
 */

const POLYNOMIAL_REFLECTED = 0x82f6_3b78;
const SLICES = 8;
/** Eight tables of 256: what a byte does when 0 .. 7 bytes follow it in the same step. */
const TABLES = tables();
/** x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the polynomial. These are the distances of its terms from the first. */
const FOLD_DISTANCES = [65, 155, 170, 195, 209] as const;
const FOLD_WORDS = 209;
const WORD_BYTES = 8;
/** Input is folded in pieces of this many words, into a remainder of {@link FOLD_WORDS}. */
const PIECE_WORDS = 8_192;
const FOLDED_BYTES_MIN = 8 * 1024;

/** {@link FOLD_WORDS} zeros, the remainder so far, and the next piece. */
let scratch: BigInt64Array | null = null;

/** The checksum of `bytes` from `start` up to, and not including, `end`: 0 .. 2^32-1. */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const stepsEnd = end - ((end - start) % SLICES);
  let crc =
    stepsEnd - start < FOLDED_BYTES_MIN
      ? steps(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), start, stepsEnd, -1)
      : steps(folded(bytes.subarray(start, stepsEnd)), 0, FOLD_WORDS * WORD_BYTES, 0);
  for (let at = stepsEnd; at < end; at++) {
    crc = (TABLES[(crc ^ (bytes[at] as number)) & 0xff] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/**
 * Returns {@link FOLD_WORDS} words that leave the same remainder as `bytes` with the checksum's initial value applied. Adding a multiple
 * of the polynomial does not change the remainder, and the 64th power of the multiple has the same terms at distances of whole words.
 * So a word can be removed by XORing it into five later ones, which is twice as fast as the tables.
 */
function folded(bytes: Uint8Array): DataView {
  scratch ??= new BigInt64Array(2 * FOLD_WORDS + PIECE_WORDS);
  const input = new Uint8Array(scratch.buffer, FOLD_WORDS * WORD_BYTES);
  const view = new DataView(scratch.buffer, input.byteOffset);
  for (let at = 0; at < bytes.length; at += PIECE_WORDS * WORD_BYTES) {
    const piece = bytes.subarray(at, at + PIECE_WORDS * WORD_BYTES);
    const keptWords = at === 0 ? 0 : FOLD_WORDS;
    input.set(piece, keptWords * WORD_BYTES);
    if (at === 0) view.setInt32(0, ~view.getInt32(0));
    const removedEnd = keptWords + piece.length / WORD_BYTES;
    foldRemoved(scratch, removedEnd);
    foldRemainder(scratch, removedEnd);
    scratch.copyWithin(FOLD_WORDS, removedEnd, removedEnd + FOLD_WORDS);
  }
  return view;
}

/** Gives each word before `end` its share of the words that are removed before it. */
function foldRemoved(words: BigInt64Array, end: number): void {
  for (let at = FOLD_WORDS; at < end; at++) {
    words[at] =
      (words[at] as bigint) ^
      (words[at - 65] as bigint) ^
      (words[at - 155] as bigint) ^
      (words[at - 170] as bigint) ^
      (words[at - 195] as bigint) ^
      (words[at - 209] as bigint);
  }
}

/** Gives the words from `start` on, which remain, their share of the removed words. */
function foldRemainder(words: BigInt64Array, start: number): void {
  for (const distance of FOLD_DISTANCES)
    for (let at = start; at < start + distance; at++)
      words[at] = (words[at] as bigint) ^ (words[at - distance] as bigint);
}

/** A function of its own: V8 compiles the loop during the first call, and would deoptimize at any code after it. */
function steps(view: DataView, start: number, end: number, initial: number): number {
  const tables = TABLES;
  let crc = initial;
  for (let at = start; at < end; at += SLICES) {
    crc ^= view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      (tables[1792 + (crc & 0xff)] as number) ^
      (tables[1536 + ((crc >>> 8) & 0xff)] as number) ^
      (tables[1280 + ((crc >>> 16) & 0xff)] as number) ^
      (tables[1024 + (crc >>> 24)] as number) ^
      (tables[768 + (high & 0xff)] as number) ^
      (tables[512 + ((high >>> 8) & 0xff)] as number) ^
      (tables[256 + ((high >>> 16) & 0xff)] as number) ^
      (tables[high >>> 24] as number);
  }
  return crc;
}

function tables(): Int32Array {
  const made = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL_REFLECTED : crc >>> 1;
    made[byte] = crc;
  }
  for (let at = 256; at < made.length; at++) {
    const shorter = made[at - 256] as number;
    made[at] = (made[shorter & 0xff] as number) ^ (shorter >>> 8);
  }
  return made;
}
