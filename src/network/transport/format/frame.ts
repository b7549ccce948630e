/**
 * Frames on a byte stream: `u32 length | u8 type | body`. The length counts type and body; numbers are
 * big-endian. The network may cut a stream anywhere, and the reader joins the frames again. It checks each
 * length before it allocates memory.
 */

import { Buffer } from "node:buffer";
import { assert } from "../../../foundation/base/assert.ts";
import { allocate, release } from "../../../foundation/base/buffers/buffer-pool.ts";
import { FRAME_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";

/** Length and type. */
export const FRAME_HEADER_BYTES = 5;
const LENGTH_BYTES = 4;
const NOTHING = Buffer.alloc(0);

/**
 * Starts a frame of `type` in `writer`. Everything written until {@link endFrame} is its body. Returns where
 * it starts.
 */
export function beginFrame(writer: ByteWriter, type: number): number {
  const start = writer.reserveU32();
  writer.u8(type);
  return start;
}

/** Ends the frame that starts at `start`. A frame above the limit is discarded and fails an assertion. */
export function endFrame(writer: ByteWriter, start: number): void {
  const bytes = writer.length - start;
  if (bytes > FRAME_BYTES_MAX) {
    writer.reset(start);
    assert(false, "a frame keeps below its limit", { bytes });
  }
  writer.patchU32(start, bytes - LENGTH_BYTES);
}

/** A frame of zero bytes or above the limit. At the start of a connection the other end may not be a node at all. */
export class FrameLengthError extends WireError {
  readonly length: number;

  constructor(length: number, lengthMax: number, offset: number) {
    super(`frame of ${length} bytes, limit ${lengthMax}`, offset);
    this.length = length;
  }
}

/** Receives a frame. `body` is a view that is valid only during the call, unless it is retained. @see buffer-pool.ts */
export type FrameHandler = (type: number, body: Uint8Array) => void;

/**
 * Splits a stream into frames. A frame within one chunk is a view on it. One that spans chunks is copied once
 * into a pooled buffer of its size. Throws {@link WireError} for a length of zero or above the limit; then the
 * stream cannot be read any further.
 */
export class FrameReader {
  /** The whole of a longer frame is allocated only when this much of it has arrived, because its connection may be paused before. */
  upfrontBytesMax = Number.POSITIVE_INFINITY;
  /** The length of the frame that has begun and is not complete; 0 if there is none. Only this class sets it. */
  announcedBytes = 0;
  /** The number of frames that were delivered. Only this class sets it. */
  frameCount = 0;
  /** The handler of complete frames. It may be replaced at any time, also while it runs. */
  onFrame: FrameHandler;
  #frameBytesMax: number;
  #stopped = false;
  readonly #header = Buffer.alloc(LENGTH_BYTES);
  /** Bytes of the length that have arrived; LENGTH_BYTES while a frame is being assembled. */
  #headerBytes = 0;
  /** Type and body of the frame that spans chunks. */
  #assembly: Uint8Array = NOTHING;

  #assembled = 0;

  /** `frameBytesMax` includes the header. */
  constructor(onFrame: FrameHandler, frameBytesMax: number = FRAME_BYTES_MAX) {
    this.onFrame = onFrame;
    this.#frameBytesMax = frameBytesMax;
  }

  /** Sets the limit from the next frame on. It is small before the handshake. */
  limit(frameBytesMax: number): void {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Stops delivering frames, also those in the current chunk. */
  stop(): void {
    this.#stopped = true;
    this.#assembly = NOTHING;
  }

  /** Reads the next chunk, of any size, and keeps no view of it. */
  push(chunk: Uint8Array): void {
    let at = 0;
    while (at < chunk.length && !this.#stopped) {
      if (this.#headerBytes === LENGTH_BYTES) {
        at = this.#continue(chunk, at);
      } else if (this.#headerBytes === 0 && chunk.length - at >= LENGTH_BYTES) {
        const length = this.#lengthAt(chunk, at, at);
        at = this.#start(chunk, at + LENGTH_BYTES, length);
      } else {
        this.#header[this.#headerBytes++] = chunk[at++] as number;
        if (this.#headerBytes === LENGTH_BYTES) {
          at = this.#start(chunk, at, this.#lengthAt(this.#header, 0, at));
        }
      }
    }
  }

  /** A frame of `length` bytes starts at `at`. Delivers it from the chunk, or starts to assemble it. */
  #start(chunk: Uint8Array, at: number, length: number): number {
    if (chunk.length - at >= length) {
      this.#headerBytes = 0;
      this.frameCount++;
      this.onFrame(chunk[at] as number, chunk.subarray(at + 1, at + length));
      return at + length;
    }
    this.announcedBytes = length;
    this.#assembled = 0;
    this.#assembly = allocate(Math.min(length, this.upfrontBytesMax));
    this.#headerBytes = LENGTH_BYTES;
    return this.#continue(chunk, at);
  }

  #continue(chunk: Uint8Array, at: number): number {
    const end = Math.min(chunk.length, at + this.announcedBytes - this.#assembled);
    if (this.#assembled + end - at > this.#assembly.length) {
      const begun = this.#assembly.subarray(0, this.#assembled);
      this.#assembly = allocate(this.announcedBytes);
      this.#assembly.set(begun);
      release(begun);
    }
    this.#assembly.set(chunk.subarray(at, end), this.#assembled);
    this.#assembled += end - at;
    if (this.#assembled === this.announcedBytes) {
      const frame = this.#assembly;
      this.#headerBytes = 0;
      this.announcedBytes = 0;
      this.#assembly = NOTHING;
      this.frameCount++;
      this.onFrame(frame[0] as number, frame.subarray(1, this.#assembled));
      release(frame);
    }
    return end;
  }

  /** Reads and checks the length at `at` of `bytes`. An error names `chunkOffset`. */
  #lengthAt(bytes: Uint8Array, at: number, chunkOffset: number): number {
    const length =
      (bytes[at] as number) * 0x100_0000 +
      (((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));
    if (length < 1 || length > this.#frameBytesMax - LENGTH_BYTES) {
      this.stop();
      throw new FrameLengthError(length, this.#frameBytesMax - LENGTH_BYTES, chunkOffset);
    }
    return length;
  }
}
