/**
 * One thread's views of the chunks of a store. Either a chunk is allocated when one of its blocks is first needed, or all
 * are reserved at once, and the operating system provides a page when it is first written. A shared store does the latter,
 * so it grows without any thread having to learn of new memory.
 */
import { CHUNK_BYTES, chunkOf, offsetOf } from "./layout.ts";
import type { Storage } from "./storage.ts";

export class Memory {
  readonly isShared: boolean;
  readonly #isReserved: boolean;
  readonly #views: DataView[] = [];
  readonly #bytes: Uint8Array[] = [];
  readonly #buffers: ArrayBufferLike[] = [];
  readonly #offsets: number[] = [];

  constructor({ isShared, reserved }: Storage) {
    this.isShared = isShared;
    this.#isReserved = reserved.length > 0;
    for (const { buffer, chunks } of reserved)
      for (let chunk = 0; chunk < chunks; chunk++) this.#add(buffer, chunk * CHUNK_BYTES);
  }

  /** The chunk that contains an address. */
  view(address: number): DataView {
    return this.#views[chunkOf(address)] as DataView;
  }

  bytes(address: number): Uint8Array {
    return this.#bytes[chunkOf(address)] as Uint8Array;
  }

  /** A view of `length` bytes at `offset` in the chunk of `address`. Twice as fast as `subarray`. */
  window(address: number, offset: number, length: number): Uint8Array {
    const chunk = chunkOf(address);
    const start = (this.#offsets[chunk] as number) + offset;
    return new Uint8Array(this.#buffers[chunk] as ArrayBufferLike, start, length);
  }

  /** Reads a 32-bit field of a block's header. */
  field(block: number, field: number): number {
    return this.view(block).getInt32(offsetOf(block) + field, true);
  }

  setField(block: number, field: number, value: number): void {
    this.view(block).setInt32(offsetOf(block) + field, value, true);
  }

  /** Allocates chunks up to that of `address`. Returns false if the system has no memory. */
  provide(address: number): boolean {
    try {
      while (this.#views.length <= chunkOf(address)) this.#add(new ArrayBuffer(CHUNK_BYTES), 0);
      return true;
    } catch (error) {
      if (error instanceof RangeError && /allocation failed/i.test(error.message)) return false;
      throw error;
    }
  }

  /** Drops the chunks after that of `address`. They must hold no block. Reserved ones stay. */
  trimAfter(address: number): void {
    if (this.#isReserved) return;
    for (const list of [this.#views, this.#bytes, this.#buffers, this.#offsets])
      list.length = Math.min(list.length, chunkOf(address) + 1);
  }

  #add(buffer: ArrayBufferLike, offset: number): void {
    const chunk = this.#views.length;
    this.#bytes[chunk] = new Uint8Array(buffer, offset, CHUNK_BYTES);
    this.#buffers[chunk] = buffer;
    this.#offsets[chunk] = offset;
    this.#views[chunk] = new DataView(buffer, offset, CHUNK_BYTES);
  }
}
