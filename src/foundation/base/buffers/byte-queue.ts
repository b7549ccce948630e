/**
 * A first-in, first-out queue of bytes in pooled chunks. It copies the data in and out, so no caller ever holds a view of a chunk.
 */

import { copyBytes } from "../argument-bytes.ts";
import { assert } from "../assert.ts";
import { writeLatin1 } from "../latin1.ts";
import { allocate, release } from "./buffer-pool.ts";

export const CHUNK_BYTES = 16 * 1024;

/**
 * A queue of bytes that are addressed by position. A position counts the bytes that were pushed before it, so it stays valid
 * until its byte is dropped.
 */
export class ByteQueue {
  readonly #chunks: DataView[] = [];
  /** The position at which the first chunk begins. */
  #base = 0;
  #start = 0;
  #end = 0;
  /** The unused bytes of the last chunk. */
  #freeBytes = 0;

  /** The position of the oldest byte. */
  get start(): number {
    return this.#start;
  }

  /** The position after the newest byte. */
  get end(): number {
    return this.#end;
  }

  /** Appends a copy of `length` bytes at offset `at` of `source`. */
  push(source: DataView, at: number, length: number): void {
    for (let done = 0; done < length;) {
      const last = this.#chunkWithRoom();
      const bytes = Math.min(length - done, this.#freeBytes);
      copyBytes(source, at + done, last, CHUNK_BYTES - this.#freeBytes, bytes);
      this.#freeBytes -= bytes;
      done += bytes;
    }
    this.#end += length;
  }

  /** Appends a string of which each character is one byte. */
  pushLatin1(text: string): void {
    for (let done = 0; done < text.length;) {
      const last = new Uint8Array(this.#chunkWithRoom().buffer);
      const part = text.slice(done, done + this.#freeBytes);
      writeLatin1(last, CHUNK_BYTES - this.#freeBytes, part);
      this.#freeBytes -= part.length;
      done += part.length;
    }
    this.#end += text.length;
  }

  /** Returns the last chunk, after adding one if it is full. */
  #chunkWithRoom(): DataView {
    const chunks = this.#chunks;
    if (this.#freeBytes === 0) {
      chunks.push(new DataView(allocate(CHUNK_BYTES).buffer));
      this.#freeBytes = CHUNK_BYTES;
    }
    return chunks[chunks.length - 1] as DataView;
  }

  /** Returns a copy of `length` bytes at `position`, which belongs to the caller. */
  read(position: number, length: number): Uint8Array {
    assert(position >= this.#start && position + length <= this.#end, "a read lies within the queue");
    const copy = new Uint8Array(length);
    for (let done = 0; done < length;) {
      const offset = position + done - this.#base;
      const at = offset % CHUNK_BYTES;
      const bytes = Math.min(length - done, CHUNK_BYTES - at);
      const { buffer } = this.#chunks[(offset - at) / CHUNK_BYTES] as DataView;
      copy.set(new Uint8Array(buffer, at, bytes), done);
      done += bytes;
    }
    return copy;
  }

  /** Drops the bytes before `position`. */
  dropBefore(position: number): void {
    assert(position >= this.#start && position <= this.#end, "a drop lies within the queue");
    this.#start = position;
    for (; position - this.#base >= CHUNK_BYTES; this.#base += CHUNK_BYTES) {
      const chunk = this.#chunks.shift() as DataView;
      release(new Uint8Array(chunk.buffer));
    }
  }
}
