/** The keys of a request on the byte path, as FNV-1a hashes. A collision only makes a request wait or take a slower way. */
import type { ArgumentBytes } from "../../../foundation/base/argument-bytes.ts";

export class KeyHashes {
  count = 0;
  /** Only the first `count` elements are valid. An empty array would grow to sixteen for the first key. */
  readonly #hashes: number[] = [0];

  /** Adds the arguments from `first` to `last`. */
  add({ bytes, starts, lengths }: ArgumentBytes, first: number, last: number): this {
    for (let index = first; index <= last; index++) {
      const start = starts[index] as number;
      const end = start + (lengths[index] as number);
      let hash = 0x811c9dc5 | 0;
      for (let at = start; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
      // V8 stores an integer of 30 bits without allocating.
      this.#hashes[this.count++] = hash >> 2;
    }
    return this;
  }

  intersects(other: KeyHashes): boolean {
    for (let own = 0; own < this.count; own++)
      for (let at = 0; at < other.count; at++) if (this.#hashes[own] === other.#hashes[at]) return true;
    return false;
  }
}

export const NO_KEY_HASHES: KeyHashes = new KeyHashes();
