/**
 * The arguments of one Redis request as offsets into the bytes that were received, so that a command can be encoded for the log without
 * creating a string for any of them. One instance is reused for all requests, and is valid only while the request is being handled.
 * @see docs/decisions/0001-request-lanes.md
 */
import { nameIn } from "./databases.ts";
import type { FieldWriter } from "./field-codec.ts";
import { readLatin1, readName } from "./latin1.ts";
import { listFor } from "./short-list.ts";

/** A request with more arguments, or with more bytes, is parsed into strings. */
export const BYTE_ARGUMENTS_MAX = 32;
export const BYTE_REQUEST_BYTES_MAX = 32 * 1024;
/** A single write may have this many bytes, which a connection can receive without a claim on the memory for requests in transit. */
export const BYTE_WRITE_BYTES_MAX = 256 * 1024;

/** The most digits that `positiveAt` accepts. Longer numbers might not be exact after a conversion from seconds to milliseconds. */
const DIGITS_MAX = 12;
const ZERO = 48;
const LOWER_CASE_BIT = 0x20;
/** Above this length a native copy beats a loop, although it needs two views. */
const LOOP_BYTES_MAX = 256;
/** Short requests share one string of this length. */
const TEXT_BYTES_MIN = 4 * 1024;
/** The slow log shows this much of an argument. */
const SHOWN_BYTES = 128;

export interface SpanWriter extends FieldWriter {
  /** As `latin1`, for `length` bytes at `start` of `view`. */
  span(view: DataView, start: number, length: number): void;
}

/**
 * Writes the log operation or query that the command's `run` would send for `args`. Returns false for any form that it does not handle,
 * including every invalid one; what it has written is then discarded.
 */
export type ArgumentEncoder = (args: ArgumentBytes, to: SpanWriter) => boolean;

export interface RequestOutline {
  readonly args: readonly string[];
  /** The lengths that the arguments had before they were truncated. */
  readonly lengths: readonly number[];
}

export class ArgumentBytes {
  /** Number of arguments, including the command's name. */
  count = 0;
  /** Offsets of the first byte of the request, and behind its last. */
  offset = 0;
  end = 0;
  /** The database of the keys. */
  database = 0;
  /** A binary string that contains the request, and the offset of its first byte. Unlike the bytes it stays valid. Set by {@link readText}. */
  text = "";
  textStart = 0;
  readonly starts = new Int32Array(BYTE_ARGUMENTS_MAX);
  readonly lengths = new Int32Array(BYTE_ARGUMENTS_MAX);
  bytes: Uint8Array = new Uint8Array(0);
  /** A view of `bytes`. It extends to the end of their buffer, because hashing reads past the end of a key. */
  view: DataView = new DataView(this.bytes.buffer);
  #viewBytes = 0;

  /** Points this object at newly received bytes. */
  attach(bytes: Uint8Array): void {
    this.text = "";
    this.textStart = 0;
    if (bytes === this.bytes) return;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset);
    this.#viewBytes = this.view.byteLength;
  }

  /** Whether the request is too long to share a text with others, so that {@link readText} would copy it only for itself. */
  get isLong(): boolean {
    return this.end - this.offset > TEXT_BYTES_MIN;
  }

  readText(): void {
    const { bytes, offset, end } = this;
    if (offset >= this.textStart && end <= this.textStart + this.text.length) return;
    this.textStart = offset;
    this.text = readLatin1(
      bytes,
      offset,
      Math.min(bytes.length - offset, Math.max(TEXT_BYTES_MIN, end - offset)),
    );
  }

  startOf(index: number): number {
    return this.starts[index] as number;
  }

  lengthOf(index: number): number {
    return this.lengths[index] as number;
  }

  /** Whether {@link view} has the 4 bytes behind the last argument that hashing reads. */
  get isPadded(): boolean {
    return this.startOf(this.count - 1) + this.lengthOf(this.count - 1) + 4 <= this.#viewBytes;
  }

  get name(): string {
    return this.nameAt(0);
  }

  /** As {@link stringAt} for an argument that recurs. It usually returns the same string as last time. */
  nameAt(index: number): string {
    return readName(this.bytes, this.starts[index] as number, this.lengths[index] as number);
  }

  stringAt(index: number): string {
    return readLatin1(this.bytes, this.starts[index] as number, this.lengths[index] as number);
  }

  /** The name and all arguments, as copies. */
  strings(): string[] {
    const args = listFor<string>(this.count);
    args[0] = this.name;
    for (let index = 1; index < this.count; index++) args[index] = this.stringAt(index);
    return args;
  }

  /** Describes a request that has been sent. The arguments behind `lastKey` are truncated, so the result must never be executed. */
  outline(lastKey: number): RequestOutline {
    const args = listFor<string>(this.count);
    const lengths = listFor<number>(this.count);
    for (let index = 0; index < this.count; index++) {
      const length = this.lengthOf(index);
      const keptBytes = index <= lastKey ? length : Math.min(length, SHOWN_BYTES);
      args[index] = readLatin1(this.bytes, this.startOf(index), keptBytes);
      lengths[index] = length;
    }
    return { args, lengths };
  }

  /** Whether the argument is `word` in any case. `word` consists of lower-case letters. */
  isWord(index: number, word: string): boolean {
    if (this.lengthOf(index) !== word.length) return false;
    const start = this.startOf(index);
    for (let at = 0; at < word.length; at++)
      if (((this.bytes[start + at] as number) | LOWER_CASE_BIT) !== word.charCodeAt(at)) return false;
    return true;
  }

  /** The argument as a positive integer of up to 12 digits without a leading zero; 0 if it is anything else. */
  positiveAt(index: number): number {
    const start = this.startOf(index);
    const length = this.lengthOf(index);
    if (length > DIGITS_MAX || this.bytes[start] === ZERO) return 0;
    let value = 0;
    for (let at = start; at < start + length; at++) {
      const digit = (this.bytes[at] as number) - ZERO;
      if (digit < 0 || digit > 9) return 0;
      value = value * 10 + digit;
    }
    return value;
  }

  /** Writes the argument as a key or value field. */
  write(index: number, to: SpanWriter, isKey = index === 1): void {
    if (isKey && this.database !== 0) to.latin1(nameIn(this.database, this.stringAt(index)));
    else to.span(this.view, this.starts[index] as number, this.lengths[index] as number);
  }
}

/** Copies `length` bytes between ranges that do not overlap. */
export function copyBytes(from: DataView, fromAt: number, to: DataView, toAt: number, length: number): void {
  if (length > LOOP_BYTES_MAX) {
    new Uint8Array(to.buffer, to.byteOffset + toAt, length).set(
      new Uint8Array(from.buffer, from.byteOffset + fromAt, length),
    );
    return;
  }
  let at = 0;
  for (; at + 4 <= length; at += 4) to.setInt32(toAt + at, from.getInt32(fromAt + at, true), true);
  for (; at < length; at++) to.setUint8(toAt + at, from.getUint8(fromAt + at));
}
