/** The result of a packed read: many values in one buffer. */

import { types } from "node:util";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import { checkedInteger } from "./arguments.ts";

/** Values that lie in one buffer. */
export interface Packed {
  readonly bytes: Uint8Array;
  /** Where each value begins in `bytes`. */
  readonly offsets: ArrayLike<number>;
  /** The length of each value, or -1 for a missing one. */
  readonly lengths: ArrayLike<number>;
}

/** Where a packed batch lies, as plain data for an upload to a device, a native call or `postMessage`. */
export interface PackedDescriptor {
  /** The memory of the batch, not a copy. The next read into the same {@link PackedValues} overwrites it. */
  readonly buffer: ArrayBufferLike;
  /** Where the batch begins in `buffer`. */
  readonly byteOffset: number;
  /** The length of the batch, padded with zeros to a multiple of `alignment`. */
  readonly byteLength: number;
  /** Where each value begins, counted from `byteOffset`. */
  readonly offsets: Uint32Array;
  /** The length of each value, or -1 for a missing one. */
  readonly lengths: Int32Array;
  /** The offset of each value that exists is a multiple of this. */
  readonly alignment: number;
}

/** Options of {@link PackedValues}. */
export interface PackedValuesOptions {
  /** Each value begins at a multiple of this, and gaps are zero. A power of two up to 65,536. Default: 1. */
  readonly alignment?: number;
  /** The memory to fill, such as a mapped GPU buffer. Default: a buffer that grows as needed. */
  readonly target?: Uint8Array;
}

const ALIGNMENT_MAX = 65_536;
const BYTES_MAX = 2 ** 31 - 1;
const OPTIONS = Object.freeze({ alignment: true, target: true });

/** Receives the values of `getPacked`. Reusing one object avoids allocating buffers; each call replaces its contents. */
export class PackedValues implements Packed {
  /** Each value begins at a multiple of this. */
  readonly alignment: number;
  readonly #canGrow: boolean;
  #buffer: Uint8Array;
  #offsets = new Uint32Array(0);
  #lengths = new Int32Array(0);
  #byteLength = 0;

  /** Creates an empty result. */
  constructor(options: PackedValuesOptions = {}) {
    checkOptions(options, OPTIONS);
    const { alignment = 1, target } = options;
    if (!Number.isInteger(Math.log2(checkedInteger("alignment", alignment, 1, ALIGNMENT_MAX))))
      throw new RangeError(`alignment must be a power of two, got ${alignment}`);
    if (target !== undefined && !types.isUint8Array(target))
      throw new TypeError("target must be a Uint8Array");
    this.alignment = alignment;
    this.#canGrow = target === undefined;
    this.#buffer = target ?? new Uint8Array(0);
  }

  /** A view of the buffer up to the end of the last value. */
  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#byteLength);
  }

  /** The length of `bytes`. */
  get byteLength(): number {
    return this.#byteLength;
  }

  /** Where each value begins in `bytes`, in the order of the keys. */
  get offsets(): Uint32Array {
    return this.#offsets;
  }

  /** The length of each value, or -1 for a missing one. */
  get lengths(): Int32Array {
    return this.#lengths;
  }

  /** Returns a view of one value, or null if it is missing. */
  at(index: number): Uint8Array | null {
    const offset = this.#offsets[checkedInteger("index", index, 0, this.#offsets.length - 1)] as number;
    const length = this.#lengths[index] as number;
    return length < 0 ? null : this.#buffer.subarray(offset, offset + length);
  }

  /** Describes the current contents. Throws `RangeError` if the target has no room for the padding after the last value. */
  descriptor(): PackedDescriptor {
    const byteLength = this.reserve(0);
    const { buffer, byteOffset } = this.#buffer.fill(0, this.#byteLength, byteLength);
    const { alignment } = this;
    return {
      buffer,
      byteOffset,
      byteLength,
      offsets: this.#offsets.slice(),
      lengths: this.#lengths.slice(),
      alignment,
    };
  }

  /** @internal The buffer, which {@link PackedValues.reserve} may replace. */
  get buffer(): Uint8Array {
    return this.#buffer;
  }

  /** @internal Starts to fill in `count` values. */
  begin(count: number): void {
    this.#byteLength = 0;
    // The buffer may have been transferred to another thread.
    if (this.#canGrow && this.#buffer.length === 0) this.#buffer = new Uint8Array(0);
    if (count === this.#offsets.length) return;
    this.#offsets = new Uint32Array(count);
    this.#lengths = new Int32Array(count);
  }

  /** @internal Makes room for the next value and returns its offset. It may be repeated before `commit`. */
  reserve(length: number): number {
    const offset = this.nextOffset;
    if (offset + length > this.#buffer.length) this.#grow(offset + length);
    return offset;
  }

  /** @internal Records the next value, whose length is -1 if it is missing. */
  commit(index: number, length: number): void {
    const end = this.#byteLength;
    const offset = length < 0 ? end : this.nextOffset;
    if (offset > end) this.#buffer.fill(0, end, offset);
    this.#offsets[index] = offset;
    this.#lengths[index] = length;
    if (length >= 0) this.#byteLength = offset + length;
  }

  /** @internal Adds `count` values that are packed already, the first of which has the index `first`. */
  append(bytes: Uint8Array, first: number, count: number, offsets: Int32Array, lengths: Int32Array): void {
    const end = this.#byteLength + bytes.length;
    if (end > this.#buffer.length) this.#grow(end);
    this.#buffer.set(bytes, this.#byteLength);
    this.#byteLength = end;
    for (let at = 0; at < count; at++) {
      this.#offsets[first + at] = offsets[at] as number;
      this.#lengths[first + at] = lengths[at] as number;
    }
  }

  /** @internal Where the next value begins. */
  get nextOffset(): number {
    return ((this.#byteLength + this.alignment - 1) & -this.alignment) >>> 0;
  }

  #grow(bytes: number): void {
    const bytesMax = this.#canGrow ? BYTES_MAX : Math.min(this.#buffer.length, BYTES_MAX);
    if (bytes > bytesMax)
      throw new RangeError(`the values need at least ${bytes} bytes, but only ${bytesMax} fit`);
    const grown = new Uint8Array(Math.min(Math.max(bytes, 2 * this.#buffer.length, 1_024), BYTES_MAX));
    grown.set(this.bytes);
    this.#buffer = grown;
  }
}
