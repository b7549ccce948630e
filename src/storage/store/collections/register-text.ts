/**
 * The registers of a HyperLogLog as a string, in the two forms of Redis. Whatever is written here is canonical: sparse with the longest runs
 * if that fits, else dense, and without a cached count. So the bytes depend only on the registers.
 *
 * Dense: six bits for each register, from the lowest bit of the first byte on. Sparse: runs of equal registers, `00llllll` for zeros,
 * `01llllll llllllll` for many zeros, `1rrrrrll` for up to four of a rank up to 32. Lengths and ranks are one less than meant.
 */
// @public
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { textOfBytes } from "../byte-text.ts";
import { flatConcat } from "../flat-string.ts";

export const INDEX_BITS = 14;
export const REGISTERS = 2 ** INDEX_BITS;
const REGISTER_BITS = 6;

const MAGIC = "HYLL";
const HEADER_BYTES = 16;
const DENSE = 0;
const SPARSE = 1;
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * REGISTER_BITS) / 8;
/** A longer sparse form is written dense instead. */
export const SPARSE_BYTES_MAX = 3_000;
const SPARSE_RANK_MAX = 32;
const SPARSE_VALUES_MAX = 4;
const SPARSE_ZEROS_MAX = 64;

/** The last eight bytes are a cached count; its highest bit says that there is none. */
const headerOf = (encoding: number): string =>
  `${MAGIC}${String.fromCharCode(encoding)}${"\0".repeat(10)}\x80`;
const DENSE_HEADER = headerOf(DENSE);
const SPARSE_HEADER = headerOf(SPARSE);

/** The lowest bit, and the five lowest bits, of each of four registers. */
const FIRST_BITS = 0b000001_000001_000001_000001;
const LOW_BITS = 31 * FIRST_BITS;
/** A scratch buffer for all calls. It has an extra byte, because the last register is written as two bytes too. */
const denseBytes = new Uint8Array(DENSE_BYTES + 1);
const denseView = new DataView(denseBytes.buffer);

/** Whether `text` can be a HyperLogLog at all. The other functions here require it. */
export function isHyperLogLog(text: string): boolean {
  if (!text.startsWith(MAGIC) || text.length < HEADER_BYTES) return false;
  return isSparse(text) || (text.charCodeAt(MAGIC.length) === DENSE && text.length === DENSE_BYTES);
}

export function isSparse(text: string): boolean {
  return text.charCodeAt(MAGIC.length) === SPARSE;
}

/** Raises each of `ranks` to that of `text`. Returns false if `text` is damaged. */
export function mergeInto(ranks: Uint8Array, text: string): boolean {
  if (!isSparse(text)) {
    for (let at = HEADER_BYTES, register = 0; at < DENSE_BYTES; at += 3, register += 4) {
      const four = text.charCodeAt(at) | (text.charCodeAt(at + 1) << 8) | (text.charCodeAt(at + 2) << 16);
      raise(ranks, register, four & 63);
      raise(ranks, register + 1, (four >>> 6) & 63);
      raise(ranks, register + 2, (four >>> 12) & 63);
      raise(ranks, register + 3, four >>> 18);
    }
    return true;
  }
  const runs = new RunReader(text);
  while (runs.next()) {
    if (runs.rank === 0) continue;
    for (let at = runs.end - runs.length; at < runs.end; at++)
      ranks[at] = Math.max(ranks[at] as number, runs.rank);
  }
  return runs.isComplete;
}

/** Takes the maximum without a branch, which random ranks would mispredict. */
function raise(ranks: Uint8Array, register: number, rank: number): void {
  const excess = (ranks[register] as number) - rank;
  ranks[register] = rank + (excess & ~(excess >> 31));
}

export function encodeRanks(ranks: Uint8Array): string {
  sparse.begin();
  for (let at = 0; at < REGISTERS && sparse.fits; at++) sparse.add(ranks[at] as number, 1);
  return sparse.finish() ?? encodeDense(ranks);
}

/** Returns `text` with register `index` raised to `rank`. Returns undefined if it is that high already, or null if `text` is damaged. */
export function withRank(text: string, index: number, rank: number): string | undefined | null {
  if (!isSparse(text)) return denseRank(text, index) >= rank ? undefined : withDenseRank(text, index, rank);
  let present = 0;
  const runs = new RunReader(text);
  while (runs.next()) if (runs.end - runs.length <= index && index < runs.end) present = runs.rank;
  if (!runs.isComplete) return null;
  return present >= rank ? undefined : withSparseRank(text, index, rank);
}

function withSparseRank(text: string, index: number, rank: number): string {
  sparse.begin();
  for (const runs = new RunReader(text); runs.next();) {
    const start = runs.end - runs.length;
    if (index < start || index >= runs.end) {
      sparse.add(runs.rank, runs.length);
    } else {
      sparse.add(runs.rank, index - start);
      sparse.add(rank, 1);
      sparse.add(runs.rank, runs.end - index - 1);
    }
  }
  const encoded = sparse.finish();
  if (encoded !== null) return encoded;
  const ranks = new Uint8Array(REGISTERS);
  mergeInto(ranks, text);
  ranks[index] = rank;
  return encodeDense(ranks);
}

function withDenseRank(text: string, index: number, rank: number): string {
  const bit = index * REGISTER_BITS;
  const at = HEADER_BYTES + (bit >>> 3);
  writeLatin1(denseBytes, 0, text);
  writeLatin1(denseBytes, 0, DENSE_HEADER);
  denseView.setUint16(at, (pairAt(text, at) & ~(63 << (bit & 7))) | (rank << (bit & 7)), true);
  const dense = readLatin1(denseBytes, 0, DENSE_BYTES);
  if (isSurelyDense(denseView)) return dense;
  sparse.begin();
  for (let register = 0; register < REGISTERS && sparse.fits; register++)
    sparse.add(denseRank(dense, register), 1);
  return sparse.finish() ?? dense;
}

/** A quick test that the sparse form is too long: it has a byte for each register that differs from the one before. */
function isSurelyDense(dense: DataView): boolean {
  let runs = 0;
  for (let at = HEADER_BYTES; at + 4 <= DENSE_BYTES && runs <= SPARSE_BYTES_MAX; at += 3) {
    const five = dense.getInt32(at, true);
    const changes = five ^ (five >> REGISTER_BITS);
    // The addition carries any of the low five bits of a register into the sixth.
    const flags = ((((changes & LOW_BITS) + LOW_BITS) | changes) >> 5) & FIRST_BITS;
    runs += (Math.imul(flags, FIRST_BITS) >> (3 * REGISTER_BITS)) & 7;
  }
  return runs > SPARSE_BYTES_MAX;
}

function denseRank(text: string, register: number): number {
  const bit = register * REGISTER_BITS;
  return (pairAt(text, HEADER_BYTES + (bit >>> 3)) >>> (bit & 7)) & 63;
}

/** Reads two bytes in little-endian order. The last register has no second byte. */
function pairAt(text: string, at: number): number {
  return text.charCodeAt(at) | (at + 1 < DENSE_BYTES ? text.charCodeAt(at + 1) << 8 : 0);
}

function encodeDense(ranks: Uint8Array): string {
  const body = new Uint8Array(DENSE_BYTES - HEADER_BYTES);
  for (let at = 0; at < REGISTERS; at++) {
    const bit = at * REGISTER_BITS;
    const both = (ranks[at] as number) << (bit & 7);
    const byte = bit >>> 3;
    body[byte] = (body[byte] as number) | (both & 0xff);
    if (both > 0xff) body[byte + 1] = both >>> 8;
  }
  return flatConcat(DENSE_HEADER, textOfBytes(body));
}

/** Reads the runs of a sparse form. */
class RunReader {
  rank = 0;
  length = 0;
  /** The register behind the current run. */
  end = 0;
  readonly #text: string;
  #at = HEADER_BYTES;

  constructor(text: string) {
    this.#text = text;
  }

  /** Whether the runs have covered exactly all registers. It is meaningful after the last run. */
  get isComplete(): boolean {
    return this.end === REGISTERS && this.#at === this.#text.length;
  }

  /** Moves to the next run; false if there is none, or it goes beyond the last register. */
  next(): boolean {
    const text = this.#text;
    if (this.#at >= text.length) return false;
    const byte = text.charCodeAt(this.#at++);
    this.rank = byte >= 0x80 ? ((byte >>> 2) & 31) + 1 : 0;
    if (byte >= 0x80) this.length = (byte & 3) + 1;
    else if (byte < 0x40) this.length = byte + 1;
    else this.length = ((byte & 63) << 8) + (text.charCodeAt(this.#at++) | 0) + 1;
    this.end += this.length;
    return this.end <= REGISTERS;
  }
}

/** Writes a canonical sparse form, by joining equal neighbours. */
class SparseWriter {
  /** False once the form is too long, or a rank too high. */
  fits = true;
  readonly #bytes = new Uint8Array(SPARSE_BYTES_MAX - HEADER_BYTES);
  #count = 0;
  #rank = 0;
  #length = 0;

  begin(): void {
    this.fits = true;
    this.#count = 0;
    this.#length = 0;
  }

  add(rank: number, length: number): void {
    if (length === 0) return;
    if (rank !== this.#rank) this.#flush();
    this.#rank = rank;
    this.#length += length;
  }

  /** Returns the sparse form, or null if the registers do not fit into one. */
  finish(): string | null {
    this.#flush();
    return this.fits ? flatConcat(SPARSE_HEADER, textOfBytes(this.#bytes.subarray(0, this.#count))) : null;
  }

  #flush(): void {
    const rank = this.#rank;
    const length = this.#length;
    this.#length = 0;
    if (length === 0) return;
    if (rank > SPARSE_RANK_MAX) {
      this.fits = false;
    } else if (rank > 0) {
      for (let left = length; left > 0; left -= SPARSE_VALUES_MAX)
        this.#write(0x80 | ((rank - 1) << 2) | (Math.min(left, SPARSE_VALUES_MAX) - 1));
    } else if (length <= SPARSE_ZEROS_MAX) {
      this.#write(length - 1);
    } else {
      this.#write(0x40 | ((length - 1) >>> 8));
      this.#write((length - 1) & 0xff);
    }
  }

  #write(byte: number): void {
    if (this.#count < this.#bytes.length) this.#bytes[this.#count++] = byte;
    else this.fits = false;
  }
}

/** The writer that all calls share. Each finishes before the next begins. */
const sparse = new SparseWriter();
