/**
 * Many views on the same bytes. `subarray` asks V8's runtime for the memory behind them each time, which takes as long as
 * to make the view. Here that is asked once.
 */
import { Buffer } from "node:buffer";

type ViewClass = new (memory: ArrayBufferLike, offset: number, length: number) => Buffer;

/** The class that `subarray` makes its buffers of. */
const View = (Buffer as unknown as { readonly [Symbol.species]: ViewClass })[Symbol.species];

export class ByteViews {
  readonly #memory: ArrayBufferLike;
  readonly #offset: number;

  constructor(bytes: Uint8Array) {
    this.#memory = bytes.buffer;
    this.#offset = bytes.byteOffset;
  }

  /** As `subarray`, for bounds that the caller has checked. */
  of(start: number, end: number): Buffer {
    return new View(this.#memory, this.#offset + start, end - start);
  }
}
