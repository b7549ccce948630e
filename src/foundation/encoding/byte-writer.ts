/**
 * Appends numbers, text and bytes to a buffer that grows by doubling; `ByteReader` reads them back by methods
 * of the same names. Multi-byte numbers are big-endian. Arguments come from this node and are trusted, so a
 * wrong one is a bug and fails an assertion.
 */

import { Buffer } from "node:buffer";
import { copyBytes } from "../../foundation/base/argument-bytes.ts";
import { assert, brokenInvariant } from "../../foundation/base/assert.ts";
import type { BootNonce, ClusterId, NodeId } from "../../foundation/base/ids.ts";
import { writeLatin1 } from "../../foundation/base/latin1.ts";
import { allocate, isShared, release, retain } from "../base/buffers/buffer-pool.ts";
import { ByteReader } from "./byte-reader.ts";
import { ByteViews } from "./byte-views.ts";

const INITIAL_BYTES_DEFAULT = 256;
const VARINT_BYTES_MAX = 8;
const NOTHING = Buffer.alloc(0);
/** Smaller pieces are copied, because that is cheaper than keeping track of them. */
export const LENT_BYTES_MIN = 16 * 1024;
/** A pooled writer keeps a buffer of up to this size for its next contents. */
const RECYCLED_BYTES_MAX = 64 * 1024;
/** A buffer that grows to fit one large value gets this share more. The short fields behind the value would otherwise double it. */
const SLACK_SHARE = 1 / 128;

/** Borrowed bytes that belong after the first `at` bytes of the buffer. */
interface Lent {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/**
 * How a writer shares memory.
 * - `private`: it copies all that it is given, and its views are valid until its next call.
 * - `borrowing`: {@link ByteWriter.lend} keeps references, and the result is taken by {@link ByteWriter.takePieces}.
 * - `pooled`: it grows into pooled buffers, so that others can retain its views. Once it has given out such a view, only
 *   {@link ByteWriter.recycle} may discard bytes.
 */
export type WriterMemory = "private" | "borrowing" | "pooled";

/** A growable byte buffer with typed append operations. Reused through {@link ByteWriter.reset}. */
export class ByteWriter {
  readonly #initialBytes: number;
  readonly #memory: WriterMemory;
  #buffer: Buffer;
  /** On that buffer; null until one is wanted. */
  #views: ByteViews | null = null;
  #dataView: DataView | null = null;
  /** Bytes written to the buffer. */
  #length = 0;
  #lent: Lent[] = [];
  #lentBytes = 0;

  /** `initialBytes` is the size of the first allocation, and of the first one after each `take`. */
  constructor(initialBytes = INITIAL_BYTES_DEFAULT, memory: WriterMemory = "private") {
    this.#memory = memory;
    this.#initialBytes = initialBytes;
    this.#buffer = Buffer.allocUnsafeSlow(initialBytes);
  }

  /** Bytes written since the last `reset` or `take`. */
  get length(): number {
    return this.#length + this.#lentBytes;
  }

  /** The size of the buffer. */
  get roomBytes(): number {
    return this.#buffer.length;
  }

  /** 0 .. 255. */
  u8(value: number): void {
    if (this.#length === this.#buffer.length) this.#enlarge(1);
    this.#buffer[this.#length++] = value;
  }

  /** 0 .. 65,535. */
  u16(value: number): void {
    const at = this.#grow(2);
    this.#buffer[at] = value >>> 8;
    this.#buffer[at + 1] = value;
  }

  /** 0 .. 2^32-1. */
  u32(value: number): void {
    this.patchU32(this.reserveU32(), value);
  }

  /** A safe integer >= 0: seven bits per byte, lowest first, 1 to 8 bytes. Small numbers stay small. */
  varint(value: number): void {
    if (this.#length + VARINT_BYTES_MAX > this.#buffer.length) this.#enlarge(VARINT_BYTES_MAX);
    let rest = value === (value & 0x7fff_ffff) ? value : this.#beginLargeVarint(value);
    const buffer = this.#buffer;
    let at = this.#length;
    for (; rest > 0x7f; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80;
    buffer[at] = rest;
    this.#length = at + 1;
  }

  /** Writes the low bits of `value` until the rest has 31 bits, and returns that rest. */
  #beginLargeVarint(value: number): number {
    if (!Number.isSafeInteger(value) || value < 0)
      throw brokenInvariant("a varint is an integer in 0 .. 2^53-1", { value });
    let rest = value;
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128))
      this.#buffer[this.#length++] = (rest % 128) | 0x80;
    return rest | 0;
  }

  /** A safe integer: a sign byte and a varint. */
  signed(value: number): void {
    this.bool(value < 0);
    this.varint(Math.abs(value));
  }

  /** -2^63 .. 2^63-1: eight bytes, two's complement. */
  int64(value: bigint): void {
    assert(BigInt.asIntN(64, value) === value, "a large integer has 64 bits");
    const bits = BigInt.asUintN(64, value);
    this.u32(Number(bits >> 32n));
    this.u32(Number(bits & 0xffff_ffffn));
  }

  /** An IEEE 754 double. */
  f64(value: number): void {
    const at = this.#grow(8);
    this.#buffer.writeDoubleBE(value, at);
  }

  bool(value: boolean): void {
    if (this.#length === this.#buffer.length) this.#enlarge(1);
    this.#buffer[this.#length++] = value ? 1 : 0;
  }

  /** A string of code units 0 .. 255, as keys are: varint length, then one byte each. */
  latin1(text: string): void {
    const { length } = text;
    this.varint(length);
    const at = this.#grow(length);
    writeLatin1(this.#buffer, at, text);
  }

  /** As `latin1`, for `length` bytes at `start` of `view`. */
  span(view: DataView, start: number, length: number): void {
    this.varint(length);
    this.rawSpan(view, start, length);
  }

  /** Any text: varint length in bytes, then UTF-8. */
  utf8(text: string): void {
    if (text.length < 0x80 && this.#shortAscii(text)) return;
    const bytes = Buffer.byteLength(text, "utf8");
    this.varint(bytes);
    const at = this.#grow(bytes);
    this.#buffer.write(text, at, bytes, "utf8");
  }

  /**
   * For short names and hosts this loop is faster than two calls into the runtime. Returns false, and writes
   * nothing, if the text is not ASCII.
   */
  #shortAscii(text: string): boolean {
    if (this.#length + text.length >= this.#buffer.length) this.#enlarge(text.length + 1);
    const buffer = this.#buffer;
    let at = this.#length;
    buffer[at++] = text.length;
    for (let unit = 0; unit < text.length; unit++) {
      const code = text.charCodeAt(unit);
      if (code > 0x7f) return false;
      buffer[at++] = code;
    }
    this.#length = at;
    return true;
  }

  /** Varint length, then the bytes, copied. */
  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.raw(value);
  }

  /** Like {@link ByteWriter.raw}, but a borrowing writer retains a large `value` in a pooled buffer instead of copying it. */
  lend(value: Uint8Array): void {
    if (this.#memory !== "borrowing" || value.length < LENT_BYTES_MIN || !retain(value)) {
      this.raw(value);
      return;
    }
    this.#lent.push({ at: this.#length, bytes: value });
    this.#lentBytes += value.length;
  }

  /** As `latin1`, without the length. */
  rawLatin1(text: string): void {
    const at = this.#grow(text.length);
    writeLatin1(this.#buffer, at, text);
  }

  /** As `span`, without the length. */
  rawSpan(view: DataView, start: number, length: number): void {
    const at = this.#grow(length);
    this.#dataView ??= new DataView(this.#buffer.buffer, this.#buffer.byteOffset, this.#buffer.length);
    copyBytes(view, start, this.#dataView, at, length);
  }

  /** The bytes alone, copied, without their length. */
  raw(value: Uint8Array): void {
    const at = this.#grow(value.length);
    this.#buffer.set(value, at);
  }

  /** The eight bytes of a node id, cluster id or boot nonce. */
  hex64(id: NodeId | ClusterId | BootNonce): void {
    const at = this.#grow(8);
    const written = this.#buffer.write(id, at, 8, "hex");
    assert(written === 8, "an id is 16 hexadecimal digits", { id });
  }

  nodeId(id: NodeId): void {
    this.hex64(id);
  }

  /** Leaves four bytes unwritten for {@link ByteWriter.patchU32}, and returns their offset. */
  reserveU32(): number {
    const at = this.#length;
    if (at + 4 > this.#buffer.length) this.#enlarge(4);
    this.#length = at + 4;
    return at + this.#lentBytes;
  }

  /** Writes `value` over the four bytes at `offset`, for lengths that are known only later. */
  patchU32(offset: number, value: number): void {
    const at = this.#lentBytes === 0 ? offset : this.#placeOf(offset);
    if (at < 0 || at + 4 > this.#length)
      throw brokenInvariant("a patch lies within what was written", { offset });
    this.#buffer[at] = value >>> 24;
    this.#buffer[at + 1] = value >>> 16;
    this.#buffer[at + 2] = value >>> 8;
    this.#buffer[at + 3] = value;
  }

  /** What was written from `start` on, as a view that stays valid until the next call on this writer. */
  view(start = 0): Uint8Array {
    if (this.#lentBytes !== 0) throw brokenInvariant("what is borrowed is taken in pieces");
    this.#views ??= new ByteViews(this.#buffer);
    return this.#views.of(start, this.#length);
  }

  /** Reads what was written from `start` on, without a view. Valid until the next call on this writer. */
  reader(start: number): ByteReader {
    return new ByteReader(this.#buffer, start, this.#length);
  }

  /**
   * An exact copy of what was written, for the caller; the contents stay. Do not keep it for long, because
   * small copies share memory.
   */
  copy(): Uint8Array {
    if (this.#lentBytes !== 0) throw brokenInvariant("what is borrowed is taken in pieces");
    // Memory of its own would cost more than the copy, and these are two of three buffers that a node makes
    // (docs/decisions/0004).
    const copy = Buffer.allocUnsafe(this.#length);
    copy.set(this.view());
    return copy;
  }

  /**
   * Returns the buffer itself without a copy, which also keeps its unused end alive. The next write starts a
   * new buffer.
   */
  take(): Uint8Array {
    const taken = this.view();
    this.#buffer = NOTHING;
    this.#dataView = null;
    this.#views = null;
    this.#length = 0;
    return taken;
  }

  /** Like {@link ByteWriter.take}, but returns the written and the borrowed pieces in order. The caller must release each piece. */
  takePieces(): Uint8Array[] {
    const lent = this.#lent;
    this.#lent = [];
    this.#lentBytes = 0;
    const written = this.take();
    const pieces: Uint8Array[] = [];
    let from = 0;
    for (const { at, bytes } of lent) {
      if (at > from) pieces.push(written.subarray(from, at));
      pieces.push(bytes);
      from = at;
    }
    if (from < written.length) pieces.push(written.subarray(from));
    return pieces;
  }

  /** Copies the written and the borrowed bytes to offset `at` of `target`. The contents stay. */
  copyTo(target: Uint8Array, at: number): void {
    let from = 0;
    let to = at;
    for (const lent of this.#lent) {
      to += this.#buffer.copy(target, to, from, lent.at);
      target.set(lent.bytes, to);
      to += lent.bytes.length;
      from = lent.at;
    }
    this.#buffer.copy(target, to, from, this.#length);
  }

  /** Empties a pooled writer. It gives up its buffer if that is large, or if a view of it is still retained. */
  recycle(): void {
    this.#length = 0;
    if (this.#buffer.length > RECYCLED_BYTES_MAX || isShared(this.#buffer)) release(this.take());
  }

  /** Whether something was borrowed since the last `take` or `reset`. */
  get isBorrowing(): boolean {
    return this.#lentBytes > 0;
  }

  /** Discards everything from `length` on (0: all), and keeps the allocation. */
  reset(length = 0): void {
    if (length !== 0) assert(length > 0 && length <= this.length, "a writer is reset backwards", { length });
    if (this.#lentBytes === 0) this.#length = length;
    else this.#resetBehindLent(length);
  }

  /** The position in the buffer of the byte at `offset`, counted with borrowed bytes. */
  #placeOf(offset: number): number {
    let place = offset;
    for (const { at, bytes } of this.#lent) {
      if (place <= at) break;
      place -= bytes.length;
    }
    return place;
  }

  #resetBehindLent(length: number): void {
    while (this.#lent.length > 0) {
      const { at, bytes } = this.#lent[this.#lent.length - 1] as Lent;
      const begins = at + this.#lentBytes - bytes.length;
      if (begins < length) break;
      this.#lent.pop();
      this.#lentBytes -= bytes.length;
      release(bytes);
    }
    this.#length = length - this.#lentBytes;
  }

  /** Makes room for `count` more bytes, counts them as written, and returns where they start. */
  #grow(count: number): number {
    const at = this.#length;
    if (at + count > this.#buffer.length) this.#enlarge(count);
    this.#length = at + count;
    return at;
  }

  /** Moves to a buffer that has room for `count` more bytes. */
  #enlarge(count: number): void {
    const wanted = this.#length + count + Math.floor(count * SLACK_SHARE);
    const bytes = Math.max(wanted, this.#initialBytes, this.#buffer.length * 2);
    const larger = this.#memory === "pooled" ? (allocate(bytes) as Buffer) : Buffer.allocUnsafeSlow(bytes);
    this.#buffer.copy(larger, 0, 0, this.#length);
    if (this.#memory === "pooled") release(this.#buffer);
    this.#buffer = larger;
    this.#dataView = null;
    this.#views = null;
  }
}
