/**
 * Strings that are too long for the value log. Each has a piece of memory of its own, outside V8's heap.
 *
 * A string below a megabyte stays bytes in a pooled buffer, which is released with its key, and which the history of changes and the
 * replies of the byte path share. Any other command that reads it gets a paged string on those bytes. Such a string may be kept anywhere,
 * so the buffer is left to the garbage collector from then on.
 *
 * A longer string is a binary string, which Node.js places outside the heap when it decodes one. Responses that wait for a slow client,
 * sessions and scripts all share it, so a thousand reads cost a thousand references.
 */

import { allocate, release, retain } from "../../../foundation/base/buffers/buffer-pool.ts";
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { PagedString } from "../collections/paged-string.ts";
import { OUTSIDE_HEAP_BYTES_MIN } from "../memory-cost.ts";
import { type Text, writeText } from "../value-bytes.ts";

/** What the objects of a pooled buffer and of its view take on the heap. */
const BUFFER_OBJECT_BYTES = 400;

/** A string of less than {@link OUTSIDE_HEAP_BYTES_MIN} bytes. */
export class LargeBytes {
  readonly length: number;
  /** A retained view of the string in a pooled buffer. */
  readonly bytes: Uint8Array;
  /** The paged string that commands have been given, or null if none has read the value. */
  paged: PagedString | null = null;

  constructor(text: Text) {
    this.length = text.length;
    if (typeof text !== "string" && text.isRetainable && retain(text.data)) {
      this.bytes = text.data.subarray(text.start, text.start + text.length);
      return;
    }
    this.bytes = allocate(text.length).subarray(0, text.length);
    writeText(this.bytes, 0, text);
  }

  /** A copy of the string. */
  get text(): string {
    return readLatin1(this.bytes, 0, this.length);
  }
}

/** A string of at least {@link OUTSIDE_HEAP_BYTES_MIN} bytes. */
export class LargeText {
  readonly length: number;
  text: string;
  isOffHeap: boolean;

  constructor(text: Text) {
    this.length = text.length;
    this.text = typeof text === "string" ? text : readLatin1(text.data, text.start, text.length);
    this.isOffHeap = typeof text !== "string";
  }
}

export type LargeString = LargeBytes | LargeText;

export class LargeStrings {
  heapBytes = 0;
  allocatedBytes = 0;
  /** The one text that may be on the heap, because a command has computed it. */
  #onHeap: LargeText | null = null;

  /** Stores a string. The newest computed text stays on the heap, so it is never copied if it is overwritten next. */
  add(text: Text): LargeString {
    if (text.length < OUTSIDE_HEAP_BYTES_MIN) {
      const value = new LargeBytes(text);
      this.allocatedBytes += value.bytes.buffer.byteLength;
      this.heapBytes += BUFFER_OBJECT_BYTES;
      return value;
    }
    const value = new LargeText(text);
    if (value.isOffHeap) {
      this.allocatedBytes += value.length;
      return value;
    }
    if (this.#onHeap !== null) this.#moveOffHeap(this.#onHeap);
    this.#onHeap = value;
    this.heapBytes += value.length;
    return value;
  }

  /** Returns the string for a command, which may keep it. */
  read(value: LargeString): string | PagedString {
    if (value instanceof LargeText) return value.text;
    if (value.paged === null) {
      value.paged = PagedString.over(value.bytes);
      this.heapBytes += pageObjectBytesOf(value);
    }
    return value.paged;
  }

  /** Records that the text of `value` is outside the heap already. */
  adopt(value: LargeString): void {
    if (value !== this.#onHeap) return;
    this.#onHeap = null;
    value.isOffHeap = true;
    this.heapBytes -= value.length;
    this.allocatedBytes += value.length;
  }

  remove(value: LargeString): void {
    if (value instanceof LargeText) {
      this.adopt(value);
      this.allocatedBytes -= value.length;
      return;
    }
    this.allocatedBytes -= value.bytes.buffer.byteLength;
    this.heapBytes -= BUFFER_OBJECT_BYTES;
    if (value.paged === null) release(value.bytes);
    else this.heapBytes -= pageObjectBytesOf(value);
  }

  #moveOffHeap(value: LargeText): void {
    const bytes = allocate(value.length);
    writeLatin1(bytes, 0, value.text);
    value.text = readLatin1(bytes, 0, value.length);
    release(bytes);
    this.adopt(value);
  }
}

/** The objects of a page take about a thirty-second of its size on the heap. */
function pageObjectBytesOf({ length }: LargeBytes): number {
  return length >>> 5;
}
