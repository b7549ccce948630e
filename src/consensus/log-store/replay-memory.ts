/**
 * Memory for the entries of one group that a start reads, so that it returns to the system while they are applied. Entries are copied out of their
 * records, which all groups share, into buffers that the allocator maps on their own. @see store/engine/arenas.ts
 */

const MAPPED_BYTES = 32 * 1024 * 1024;
/** The smallest amount of data that gets a mapped buffer. */
const MAPPED_BYTES_MIN = 2 * 1024 * 1024;
/** The end of the log stays in memory after it is applied, so it lies in small buffers. */
const TAIL_SHARE = 1 / 8;
const TAIL_BYTES_MAX = 16 * 1024 * 1024;
const TAIL_BUFFER_BYTES = 256 * 1024;

export class ReplayMemory {
  readonly #tailBytes: number;
  #leftBytes: number;
  #free = new Uint8Array(0);

  /** `totalBytes` is a close upper bound for the size of all entries that will be kept. */
  constructor(totalBytes: number) {
    this.#leftBytes = totalBytes;
    this.#tailBytes = Math.min(TAIL_BYTES_MAX, Math.floor(totalBytes * TAIL_SHARE));
  }

  keep(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > this.#free.length) this.#free = this.#allocate(length);
    const copy = this.#free.subarray(0, length);
    copy.set(bytes);
    this.#free = this.#free.subarray(length);
    this.#leftBytes -= length;
    return copy;
  }

  #allocate(bytesMin: number): Uint8Array<ArrayBuffer> {
    const headBytes = this.#leftBytes - this.#tailBytes;
    if (headBytes < Math.max(bytesMin, MAPPED_BYTES_MIN))
      return new Uint8Array(Math.max(bytesMin, Math.min(this.#leftBytes, TAIL_BUFFER_BYTES)));
    // Pages that are never written take no memory.
    return new Uint8Array(Math.max(bytesMin, MAPPED_BYTES)).subarray(0, headBytes);
  }
}
