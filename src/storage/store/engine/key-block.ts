/**
 * Key blocks: the stored format in which snapshots carry keys in bulk. Keys and values are copied between segments and blocks as bytes.
 *
 * A block is a sequence of records in order of creation. Numbers are varints, except where stated:
 *
 *     u8 flags | key length | value length | creation revision, minus that of the record before in the block
 *     version, if it differs from the creation revision | expiry as a little-endian f64, if any | expiry since 1970, if any
 *     key | value
 *
 * The value is a string of up to 16 KiB, or a small collection: the tag of its kind and its snapshot fields. A block depends only on replicated
 * state. It contains no addresses, heat, padding or deleted data, so the layout of segments may change without a new format.
 * @see docs/internals/formats.md#checkpoints
 */
import { copyBytes } from "../../../foundation/base/argument-bytes.ts";
import { NAME_BYTES_MAX } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ValueReader } from "../../../foundation/base/field-codec.ts";
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { NO_MOMENT } from "../clock-marks.ts";
import { type KeyBlock, NEVER_MS } from "../keyspace.ts";

/** The longest value in a block. This limit is part of the format; longer values travel as entries of their own. */
export const BLOCK_VALUE_BYTES_MAX = 16 * 1024;

const COLLECTION = 1;
const VERSION = 2;
const EXPIRY = 4;
const MOMENT = 8;
const RECORD_HEADER_BYTES_MAX = 1 + 3 + 3 + 4 * 8;
const BUFFER_BYTES_MIN = 1_024;

/** Two views on the same memory, such as a segment. */
export interface Memory {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Writes blocks one after the other into a buffer that is reused. */
export class KeyBlockWriter implements Memory {
  bytes = new Uint8Array(0);
  view = new DataView(this.bytes.buffer);
  /** Bounds of the current block. */
  #start = 0;
  #end = 0;
  #keys = 0;
  #lastCreated = 0;

  get blockBytes(): number {
    return this.#end - this.#start;
  }

  /** Starts a record. The caller then appends exactly `keyBytes` and `valueBytes`. */
  beginRecord(
    keyBytes: number,
    valueBytes: number,
    isCollection: boolean,
    createdRevision: number,
    version: number,
    expiresAtMs: number,
    momentMs: number,
  ): void {
    const bytesMax = RECORD_HEADER_BYTES_MAX + keyBytes + valueBytes;
    if (this.#end + bytesMax > this.bytes.length) this.#grow(bytesMax);
    const flagsAt = this.#end++;
    let flags = isCollection ? COLLECTION : 0;
    this.#varint(keyBytes);
    this.#varint(valueBytes);
    this.#varint(createdRevision - this.#lastCreated);
    if (version !== createdRevision) {
      flags |= VERSION;
      this.#varint(version);
    }
    if (expiresAtMs !== NEVER_MS) {
      flags |= EXPIRY;
      this.view.setFloat64(this.#end, expiresAtMs, true);
      this.#end += 8;
    }
    if (momentMs !== NO_MOMENT) {
      flags |= MOMENT;
      this.#varint(momentMs);
    }
    this.bytes[flagsAt] = flags;
    this.#lastCreated = createdRevision;
    this.#keys++;
  }

  append(from: Memory, at: number, length: number): void {
    copyBytes(from.view, at, this.view, this.#end, length);
    this.#end += length;
  }

  appendText(text: string): void {
    writeLatin1(this.bytes, this.#end, text);
    this.#end += text.length;
  }

  /** Ends the current block. Returns null if it is empty. */
  take(totalKeys: number): KeyBlock | null {
    if (this.#keys === 0) return null;
    const block = { keys: this.#keys, totalKeys, bytes: this.bytes.subarray(this.#start, this.#end) };
    this.#start = this.#end;
    this.#keys = 0;
    this.#lastCreated = 0;
    return block;
  }

  /** Invalidates all blocks that were taken. */
  reset(): void {
    this.#start = 0;
    this.#end = 0;
  }

  /** Moves the current block to a larger buffer. Blocks that were taken stay in the former buffer. */
  #grow(moreBytes: number): void {
    const block = this.bytes.subarray(this.#start, this.#end);
    this.bytes = new Uint8Array(Math.max(BUFFER_BYTES_MIN, 2 * (this.#end + moreBytes)));
    this.view = new DataView(this.bytes.buffer);
    this.bytes.set(block);
    this.#start = 0;
    this.#end = block.length;
  }

  #varint(value: number): void {
    const { bytes } = this;
    let rest = value;
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) bytes[this.#end++] = (rest % 0x80) | 0x80;
    for (; rest > 0x7f; rest >>>= 7) bytes[this.#end++] = rest | 0x80;
    bytes[this.#end++] = rest;
  }
}

/** A cursor over the records of an untrusted block. Invalid input throws `CREMA_PROTOCOL`. */
export class KeyBlockReader implements Memory, ValueReader {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The current record. Its value follows its key. */
  keyAt = 0;
  keyBytes = 0;
  valueBytes = 0;
  isCollection = false;
  createdRevision = 0;
  version = 0;
  expiresAtMs = NEVER_MS;
  momentMs = NO_MOMENT;
  #at = 0;
  #end: number;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#end = bytes.length;
  }

  /** Moves to the next record. Returns false at the end of the block. */
  next(): boolean {
    if (this.#at === this.#end) return false;
    const flags = this.u8();
    if (flags >= 2 * MOMENT || (flags & (EXPIRY | MOMENT)) === MOMENT) this.fail(`invalid flags ${flags}`);
    this.isCollection = (flags & COLLECTION) !== 0;
    const keyBytes = this.varint();
    const valueBytes = this.varint();
    if (keyBytes > NAME_BYTES_MAX || valueBytes > BLOCK_VALUE_BYTES_MAX) this.fail("key or value too long");
    this.keyBytes = keyBytes;
    this.valueBytes = valueBytes;
    this.createdRevision += this.varint();
    this.version = (flags & VERSION) === 0 ? this.createdRevision : this.varint();
    this.expiresAtMs = (flags & EXPIRY) === 0 ? NEVER_MS : this.#time();
    this.momentMs = (flags & MOMENT) === 0 ? NO_MOMENT : this.varint();
    this.keyAt = this.#take(keyBytes + valueBytes);
    return true;
  }

  /** Calls `read`, which must consume exactly the value of the current record. */
  readValue<Value>(read: (reader: ValueReader) => Value): Value {
    this.#end = this.#at;
    this.#at -= this.valueBytes;
    const value = read(this);
    if (this.#at !== this.#end) this.fail("trailing bytes in a collection");
    this.#end = this.bytes.length;
    return value;
  }

  u8(): number {
    return this.bytes[this.#take(1)] as number;
  }

  bool(): boolean {
    const value = this.u8();
    return value <= 1 ? value === 1 : this.fail(`flag with value ${value}`);
  }

  varint(): number {
    const first = this.u8();
    return first < 0x80 ? first : this.#longVarint(first);
  }

  count(elementBytesMin: number): number {
    const count = this.varint();
    return count * elementBytesMin <= this.#end - this.#at ? count : this.fail(`count ${count} is too large`);
  }

  latin1(bytesMax: number = Number.MAX_SAFE_INTEGER): string {
    const length = this.varint();
    if (length > bytesMax) this.fail(`string of ${length} bytes is too long`);
    return readLatin1(this.bytes, this.#take(length), length);
  }

  fail(message: string): never {
    const text = `the snapshot cannot be restored: ${message}, at byte ${this.#at} of a key block`;
    throw new CremaError("CREMA_PROTOCOL", text, { retryable: true });
  }

  #longVarint(first: number): number {
    let value = first & 0x7f;
    for (let weight = 0x80; weight < 2 ** 56; weight *= 0x80) {
      const byte = this.u8();
      value += (byte & 0x7f) * weight;
      if (byte < 0x80 && value <= Number.MAX_SAFE_INTEGER) return value;
    }
    return this.fail("number above 2^53-1");
  }

  #time(): number {
    const timeMs = this.view.getFloat64(this.#take(8), true);
    return Number.isFinite(timeMs) ? timeMs : this.fail("invalid timestamp");
  }

  #take(length: number): number {
    const at = this.#at;
    if (length > this.#end - at) this.fail("unexpected end");
    this.#at = at + length;
    return at;
  }
}
