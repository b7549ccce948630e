/**
 * Memory for small byte strings that live about equally long, such as the entries of one log. Many of them
 * share one allocation. Separate buffers would each cost a call into the allocator and another one at their
 * collection, several times the cost of a copy.
 */

import { Buffer } from "node:buffer";
import { ByteViews } from "./byte-views.ts";

/** Each slab is larger than the one before, so that thousands of quiet logs need little memory. */
const SLAB_BYTES_MIN = 1_024;
const SLAB_BYTES_MAX = 16 * 1_024;
/**
 * Anything longer than this share of a slab gets its own buffer, so that little is wasted at the slab's end.
 */
const SHARE_MAX = 1 / 8;

export class ByteSlab {
  #slab: { readonly bytes: Buffer; readonly views: ByteViews } | null = null;
  #used = 0;
  #slabBytes = SLAB_BYTES_MIN / 2;

  /**
   * Returns a lasting copy of `bytes`, which nobody may change. A slab is freed when the last of its copies
   * is.
   */
  keep(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > SLAB_BYTES_MAX * SHARE_MAX) {
      const own = Buffer.allocUnsafeSlow(length);
      own.set(bytes);
      return own;
    }
    let slab = this.#slab;
    if (slab === null || this.#used + length > this.#slabBytes) {
      this.#slabBytes = Math.min(SLAB_BYTES_MAX, Math.max(2 * this.#slabBytes, length));
      const fresh = Buffer.allocUnsafeSlow(this.#slabBytes);
      this.#slab = slab = { bytes: fresh, views: new ByteViews(fresh) };
      this.#used = 0;
    }
    const at = this.#used;
    slab.bytes.set(bytes, at);
    this.#used = at + length;
    return slab.views.of(at, this.#used);
  }
}
