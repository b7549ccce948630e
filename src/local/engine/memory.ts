/**
 * One thread's views of the chunks of a store. A private store allocates a chunk when it first needs one of its blocks.
 * A shared store reserves all chunks when it is created, and the operating system provides a page when it is first
 * written. So a shared store grows without any thread having to learn of new memory.
 */
import { BLOCKS_PER_CHUNK, CHUNK_BYTES, chunkOf, offsetOf } from "./layout.ts";

/** 1 GiB. Node.js 20 limits the length of a buffer. */
const CHUNKS_PER_RESERVATION = 512;

export function reserveSharedMemory(blocks: number): SharedArrayBuffer[] {
  const buffers: SharedArrayBuffer[] = [];
  for (let left = Math.ceil(blocks / BLOCKS_PER_CHUNK); left > 0; left -= CHUNKS_PER_RESERVATION)
    buffers.push(new SharedArrayBuffer(Math.min(left, CHUNKS_PER_RESERVATION) * CHUNK_BYTES));
  return buffers;
}

export class Memory {
  readonly isShared: boolean;
  readonly #views: DataView[] = [];
  readonly #bytes: Uint8Array[] = [];
  readonly #buffers: ArrayBufferLike[] = [];
  readonly #offsets: number[] = [];

  /** `reserved`: the buffers of a shared store, or none. */
  constructor(reserved: readonly SharedArrayBuffer[]) {
    this.isShared = reserved.length > 0;
    for (const buffer of reserved)
      for (let offset = 0; offset < buffer.byteLength; offset += CHUNK_BYTES) this.#add(buffer, offset);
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

  /** Drops the chunks after that of `address`. Only for a private store that has no block in them. */
  trimAfter(address: number): void {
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
