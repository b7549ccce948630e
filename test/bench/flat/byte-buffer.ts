/** A growable buffer for batches and replies. Appending allocates nothing once the buffer has reached its working size. */
import { Buffer } from "node:buffer";
import { copyBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { writeLatin1 } from "../../../src/foundation/base/latin1.ts";

/** Hashing reads this far beyond a key. */
export const PADDING_BYTES = 4;
const CRLF = 0x0d0a;
const DOLLAR = 36;
const ZERO = 48;

export class ByteBuffer {
  buffer = Buffer.allocUnsafeSlow(1_024);
  view = new DataView(this.buffer.buffer);
  length = 0;

  get contents(): Buffer {
    return this.buffer.subarray(0, this.length);
  }

  /** Adds `count` bytes, and returns their offset. This may replace `buffer` and `view`. */
  extend(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length + PADDING_BYTES > this.buffer.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.length);
      this.buffer.copy(larger, 0, 0, at);
      this.buffer = larger;
      this.view = new DataView(larger.buffer);
    }
    return at;
  }

  append(from: DataView, start: number, length: number): void {
    const at = this.extend(length);
    copyBytes(from, start, this.view, at, length);
  }

  appendAll(bytes: Uint8Array): void {
    const at = this.extend(bytes.length);
    this.buffer.set(bytes, at);
  }

  appendText(text: string): void {
    const at = this.extend(text.length);
    writeLatin1(this.buffer, at, text);
  }

  appendU32(value: number): void {
    const at = this.extend(4);
    this.view.setUint32(at, value);
  }

  /** Appends a RESP bulk string. This method and {@link bulk} make the buffer a `StringSink`. */
  bulkBytes(from: DataView, start: number, length: number): void {
    const at = this.#frameBulk(length);
    copyBytes(from, start, this.view, at, length);
  }

  bulk(value: string): void {
    const at = this.#frameBulk(value.length);
    writeLatin1(this.buffer, at, value);
  }

  /** Appends a bulk string without its contents, and returns their offset. */
  #frameBulk(length: number): number {
    let digits = 1;
    for (let power = 10; power <= length; power *= 10) digits++;
    const at = this.extend(digits + length + 5);
    const { buffer, view } = this;
    buffer[at] = DOLLAR;
    for (let place = digits, rest = length; place > 0; place--, rest = (rest / 10) | 0)
      buffer[at + place] = ZERO + (rest % 10);
    view.setUint16(at + digits + 1, CRLF);
    view.setUint16(this.length - 2, CRLF);
    return at + digits + 3;
  }
}
