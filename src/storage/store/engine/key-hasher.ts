/**
 * Hashes keys for the index with HalfSipHash-1-3, the keyed hash of the Linux kernel's 32-bit tables. Without the seed, clients cannot choose
 * keys that collide. The order of the index is never observable, so each process has a seed of its own.
 * @see Aumasson and Bernstein, "SipHash: a fast short-input PRF", and its reference implementation halfsiphash.c
 */

/** 64 secret bits, as two 32-bit integers. */
export type HashSeed = readonly [number, number];

/** The masks for the bytes of a key's last, incomplete word, by their number. */
export const TAIL_MASKS: Int32Array = Int32Array.of(0, 0xff, 0xffff, 0xff_ffff);

export class KeyHasher {
  readonly #low: number;
  readonly #high: number;

  constructor([low, high]: HashSeed) {
    this.#low = low | 0;
    this.#high = high | 0;
  }

  /** Returns the hash of `length` bytes at `start`. Reads up to 4 bytes beyond them, which do not count. */
  hash(view: DataView, start: number, length: number): number {
    let v0 = this.#low;
    let v1 = this.#high;
    let v2 = v0 ^ 0x6c796765;
    let v3 = v1 ^ 0x74656462;
    const words = length >>> 2;
    // One round for each word, one for the last bytes with the length, and three to finalize.
    for (let round = 0; round < words + 4; round++) {
      let word = 0;
      if (round < words) word = view.getInt32(start + 4 * round, true);
      else if (round === words)
        word = (view.getInt32(start + 4 * round, true) & (TAIL_MASKS[length & 3] as number)) | (length << 24);
      else if (round === words + 1) v2 ^= 0xff;
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      v0 ^= word;
    }
    return v1 ^ v3;
  }
}
