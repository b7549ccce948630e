/**
 * Frees the memory of a buffer at once. Otherwise V8 frees it with the collection that finds it unreachable, which for a buffer that has lived for
 * a while is a full one, and may be minutes away.
 */

/** A temporary buffer of this size is worth freeing. Smaller ones are left to the collector. */
export const FREED_BYTES_MIN = 256 * 1024;

/** Detaches `buffer`, which the caller must own whole. All its views become empty. */
export function freeBuffer(buffer: ArrayBufferLike): void {
  if (buffer.byteLength > 0) (buffer as ArrayBuffer).transfer(0);
}
