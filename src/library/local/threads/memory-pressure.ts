/**
 * V8 starts a full garbage collection when ordinary buffers have grown by about 64 MiB, but does not count shared memory. A thread
 * that allocates little else would keep closed shared stores for ever. So closing one allocates an ordinary buffer in its place,
 * which is never written and takes no physical memory.
 */

/** Enough to start a collection. */
const BALLAST_BYTES_MAX = 128 * 1024 * 1024;
const STORES_REMEMBERED = 16;

const reported: number[] = [];
/** Kept until they add up to the maximum, or minor collections would free them one by one. */
const ballast: ArrayBuffer[] = [];

/** Reports that this thread has closed the store `id`. A worker that attaches to the same store for every task reports it once. */
export function reportClosedStore(id: number, bytes: number): void {
  if (reported.includes(id)) return;
  if (reported.push(id) > STORES_REMEMBERED) reported.shift();
  if (ballast.reduce((sum, { byteLength }) => sum + byteLength, 0) >= BALLAST_BYTES_MAX) ballast.length = 0;
  try {
    ballast.push(new ArrayBuffer(Math.min(bytes, BALLAST_BYTES_MAX)));
  } catch (error) {
    // V8 has collected all garbage before it refuses an allocation.
    if (!(error instanceof RangeError)) throw error;
  }
}
