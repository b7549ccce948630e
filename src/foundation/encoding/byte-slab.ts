/**
 * Memory for small byte strings that live about equally long, such as the entries of one log. Many of them
 * share one allocation. Separate buffers would each cost a call into the allocator and another one at their
 * collection, several times the cost of a copy.
 */

import { allocate, fillsBuffer, release, retain } from "../base/buffers/buffer-pool.ts";
import { ByteViews } from "./byte-views.ts";

/** Each slab is larger than the one before, so that thousands of quiet logs need little memory. */
const SLAB_BYTES_MIN = 1_024;
const SLAB_BYTES_MAX = 16 * 1_024;
/** Anything longer gets its own buffer, so that little is wasted at the end of a slab. */
const SHARING_BYTES_MAX = SLAB_BYTES_MAX / 8;

export class ByteSlab {
  /** The slab that is being filled, of which this object holds one reference. */
  #slab: { readonly bytes: Uint8Array; readonly views: ByteViews } | null = null;
  #used = 0;
  #slabBytes = SLAB_BYTES_MIN / 2;

  /** Returns room for exactly `length` bytes, with one reference that belongs to the caller. @see buffer-pool.ts */
  allocate(length: number): Uint8Array {
    if (length > SHARING_BYTES_MAX) return allocate(length).subarray(0, length);
    let slab = this.#slab;
    if (slab === null || this.#used + length > this.#slabBytes) {
      if (slab !== null) release(slab.bytes);
      this.#slabBytes = Math.min(SLAB_BYTES_MAX, Math.max(2 * this.#slabBytes, length));
      const fresh = allocate(this.#slabBytes);
      this.#slab = slab = { bytes: fresh, views: new ByteViews(fresh) };
      this.#used = 0;
    }
    const at = this.#used;
    this.#used = at + length;
    retain(slab.bytes);
    return slab.views.of(at, this.#used);
  }

  /**
   * Returns `bytes` in memory that never changes, with one reference that belongs to the caller. Bytes that fill a pooled buffer, such as
   * that of a reassembled frame, stay where they are.
   */
  keep(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SHARING_BYTES_MAX && fillsBuffer(bytes) && retain(bytes)) return bytes;
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
