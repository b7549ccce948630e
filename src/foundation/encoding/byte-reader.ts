/**
 * Reads what `ByteWriter` wrote, by methods of the same names. Its input comes from outside and is not
 * trusted. No method reads beyond the end, and a count is checked against the remaining bytes before anybody
 * allocates memory for it. Invalid input throws a `WireError`.
 */

import { Buffer } from "node:buffer";
import {
  type BootNonce,
  bootNonce,
  type ClusterId,
  clusterId,
  type NodeId,
  nodeId,
} from "../../foundation/base/ids.ts";
import { readLatin1, readName } from "../../foundation/base/latin1.ts";
import { WireError } from "./wire-error.ts";

/** A cursor over bytes. It never copies them: `bytes` and `raw` return views on the input. */
export class ByteReader {
  readonly #buffer: Buffer;
  readonly #end: number;
  /** Where the next byte will be read. Only this class sets it. */
  offset: number;
  #makesText = true;

  /** Reads `input` from `offset` up to, and not including, `end`. */
  constructor(input: Uint8Array, offset = 0, end = input.length) {
    this.#buffer =
      input.constructor === Buffer
        ? (input as Buffer)
        : Buffer.from(input.buffer, input.byteOffset, input.byteLength);
    if (offset < 0 || end > input.length || offset > end)
      throw new WireError("bounds outside the input", offset);
    this.offset = offset;
    this.#end = end;
  }

  /**
   * A reader that only checks whether the input is valid. It is as strict, but `latin1` returns "", which costs nothing, except
   * inside {@link ByteReader.reading}.
   */
  static checking(input: Uint8Array): ByteReader {
    const reader = new ByteReader(input);
    reader.#makesText = false;
    return reader;
  }

  get remaining(): number {
    return this.#end - this.offset;
  }

  u8(): number {
    if (this.offset === this.#end) this.#failShort(1);
    return this.#buffer[this.offset++] as number;
  }

  u16(): number {
    return this.#buffer.readUInt16BE(this.#take(2));
  }

  u32(): number {
    return this.#buffer.readUInt32BE(this.#take(4));
  }

  /** 0 .. `valueMax`, which is at most 2^53-1. Encodings longer than needed are accepted up to 8 bytes; larger numbers are refused. */
  varint(valueMax: number = Number.MAX_SAFE_INTEGER): number {
    const buffer = this.#buffer;
    let at = this.offset;
    let low = 0;
    // Up to four bytes fit into the integers that V8 is fast with.
    for (let shift = 0; shift < 28 && at < this.#end; shift += 7) {
      const byte = buffer[at++] as number;
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.offset = at;
        return low <= valueMax ? low : this.#failAbove(valueMax);
      }
    }
    this.offset = at;
    for (let value = low, scale = 2 ** 28; scale < 2 ** 56; scale *= 128) {
      if (this.offset === this.#end) this.#failShort(1);
      const byte = buffer[this.offset++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value <= valueMax ? value : this.#failAbove(valueMax);
    }
    throw new WireError("number of more than 8 bytes", this.offset);
  }

  /** Each number has one encoding, so a negative zero is refused. */
  signed(): number {
    const negative = this.bool();
    const magnitude = this.varint();
    if (!negative) return magnitude;
    return magnitude === 0 ? this.fail("negative zero") : -magnitude;
  }

  int64(): bigint {
    return this.#buffer.readBigInt64BE(this.#take(8));
  }

  f64(): number {
    return this.#buffer.readDoubleBE(this.#take(8));
  }

  /** 0 or 1; anything else is refused. */
  bool(): boolean {
    if (this.offset === this.#end) this.#failShort(1);
    const value = this.#buffer[this.offset++] as number;
    if (value > 1) throw new WireError(`flag with value ${value}`, this.offset - 1);
    return value === 1;
  }

  /**
   * Reads the number of elements that follow, each of at least `elementBytesMin` bytes. Refuses it if the
   * remaining bytes cannot hold so many, or if it exceeds `countMax`. Allocate memory only after this.
   */
  count(elementBytesMin: number, countMax: number = Number.MAX_SAFE_INTEGER): number {
    // Nearly every count is one byte.
    let count = this.offset < this.#end ? (this.#buffer[this.offset] as number) : 0x80;
    if (count < 0x80) this.offset++;
    else count = this.varint();
    if (count > countMax || count * elementBytesMin > this.#end - this.offset) {
      throw new WireError(`count ${count} is too large`, this.offset);
    }
    return count;
  }

  latin1(bytesMax: number = Number.MAX_SAFE_INTEGER): string {
    const length = this.count(1, bytesMax);
    const at = this.offset;
    this.offset = at + length;
    return this.#makesText ? readLatin1(this.#buffer, at, length) : "";
  }

  /** As `latin1`, for a text that recurs: it is the same string as last time, which V8 has hashed already. */
  name(bytesMax: number = Number.MAX_SAFE_INTEGER): string {
    const length = this.count(1, bytesMax);
    const at = this.offset;
    this.offset = at + length;
    return this.#makesText ? readName(this.#buffer, at, length) : "";
  }

  /** Malformed UTF-8 becomes U+FFFD. */
  utf8(bytesMax: number = Number.MAX_SAFE_INTEGER): string {
    const length = this.count(1, bytesMax);
    const at = this.offset;
    this.offset = at + length;
    return this.#buffer.toString("utf8", at, at + length);
  }

  /** A view on the input, of the length written before it. Copy what must outlive the input. */
  bytes(bytesMax: number = Number.MAX_SAFE_INTEGER): Uint8Array {
    return this.raw(this.count(1, bytesMax));
  }

  /** @see FieldReader.peek */
  peek(skipped: number): number | undefined {
    return skipped < this.remaining ? this.#buffer[this.offset + skipped] : undefined;
  }

  /** A view on the next `length` bytes. */
  raw(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#buffer.subarray(at, at + length);
  }

  /** Moves on to `offset`, behind bytes that the caller has read by itself. */
  skipTo(offset: number): void {
    this.#take(offset - this.offset);
  }

  /** Calls `read`, for whom `latin1` answers the text in any case. */
  reading<Value>(read: () => Value): Value {
    const makesText = this.#makesText;
    this.#makesText = true;
    try {
      return read();
    } finally {
      this.#makesText = makesText;
    }
  }

  nodeId(): NodeId {
    return nodeId(this.#hex64());
  }

  clusterId(): ClusterId {
    return clusterId(this.#hex64());
  }

  bootNonce(): BootNonce {
    return bootNonce(this.#hex64());
  }

  /** Refuses the input because of what was read last. */
  fail(message: string): never {
    throw new WireError(message, this.offset - 1);
  }

  /** Refuses remaining bytes, because a message must be read to its end. */
  expectEnd(): void {
    if (this.offset !== this.#end) {
      throw new WireError(`${this.#end - this.offset} trailing bytes`, this.offset);
    }
  }

  #hex64(): string {
    const at = this.#take(8);
    return this.#buffer.toString("hex", at, at + 8);
  }

  #take(count: number): number {
    const at = this.offset;
    if (count > this.#end - at) this.#failShort(count);
    this.offset = at + count;
    return at;
  }

  #failAbove(valueMax: number): never {
    throw new WireError(
      `number above ${valueMax === Number.MAX_SAFE_INTEGER ? "2^53-1" : valueMax}`,
      this.offset,
    );
  }

  #failShort(count: number): never {
    throw new WireError(`unexpected end of input: ${count} more bytes needed`, this.offset);
  }
}
