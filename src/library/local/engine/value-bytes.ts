/**
 * Copies values into and out of records, whether they lie inline, in extents or in fragments.
 *
 * A reader without a lock may see a record that is being overwritten. Whatever it sees, these functions end, write only to
 * the target, and at worst throw. The caller then finds that the stripe has changed, and reads again.
 */
import { Buffer } from "node:buffer";
import { assert } from "../../../foundation/base/assert.ts";
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { LOCAL_VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { BLOCK_HEADER_BYTES, offsetOf, PAYLOAD_BYTES } from "./layout.ts";
import type { Memory } from "./memory.ts";
import {
  bodyOf,
  extentCountOf,
  extentOf,
  FRAGMENT_BYTES,
  fragmentCountOf,
  fragmentOf,
  HEADER_BYTES,
  inlineOf,
  isExtended,
  isInline,
  lengthOf,
} from "./record.ts";

/** Bytes, or a string with one byte in each code unit. */
export type Source = Uint8Array | string;

/** Up to this length a loop is faster than creating a view for `set`. */
export const LOOP_BYTES_MAX = 128;

/** V8 looks up `bytes.set` anew for each call, which takes half as long as a short copy. */
export const setBytes: Uint8Array["set"] = Uint8Array.prototype.set;

/** The length of a record's value, checked so that a torn header cannot cause a huge allocation. */
export function valueLength(view: DataView, at: number): number {
  const length = lengthOf(view, at);
  if (length >>> 0 > PAYLOAD_BYTES)
    assert(
      length > 0 && length <= Math.min(LOCAL_VALUE_BYTES_MAX, (extentCountOf(view, at) + 1) * PAYLOAD_BYTES),
      "a value fits its record",
    );
  return length;
}

/** Copies `length` bytes of a value, starting at `from`, to `target`. */
export function readValue(
  memory: Memory,
  record: number,
  from: number,
  length: number,
  target: Uint8Array,
  targetOffset: number,
): void {
  const view = memory.view(record);
  const at = offsetOf(record);
  if (!isExtended(view, at)) copyOut(memory, record, bodyOf(view, at) + from, length, target, targetOffset);
  else
    eachPiece(memory, record, from, length, (address, offset, done, bytes) =>
      copyOut(memory, address, offset, bytes, target, targetOffset + done),
    );
}

/** A view of a range of a value, or null if the range is not contiguous in memory. */
export function windowOf(memory: Memory, record: number, from: number, length: number): Uint8Array | null {
  const view = memory.view(record);
  const at = offsetOf(record);
  if (isInline(view, at)) return memory.window(record, inlineOf(view, at) + from, length);
  let window: Uint8Array | null = null;
  eachPiece(memory, record, from, length, (address, offset, _, bytes) => {
    if (bytes === length) window = memory.window(address, offset, length);
  });
  return window;
}

/** Part of a value as a string with one byte in each code unit. */
export function readBinary(memory: Memory, record: number, from: number, length: number): string {
  const view = memory.view(record);
  const at = offsetOf(record);
  if (isInline(view, at)) return readLatin1(memory.bytes(record), inlineOf(view, at) + from, length);
  const copy = Buffer.allocUnsafe(length);
  readValue(memory, record, from, length, copy, 0);
  return readLatin1(copy, 0, length);
}

/** Writes `source` into the value of a record, starting at `from`. */
export function writeValue(memory: Memory, record: number, from: number, source: Source): void {
  const view = memory.view(record);
  const at = offsetOf(record);
  if (isInline(view, at)) copyIn(memory.bytes(record), inlineOf(view, at) + from, source);
  else
    eachPiece(memory, record, from, source.length, (address, offset, done, bytes) => {
      const piece =
        typeof source === "string" ? source.slice(done, done + bytes) : source.subarray(done, done + bytes);
      copyIn(memory.bytes(address), offset, piece);
    });
}

/** Copies `length` bytes, a multiple of 8, from one address to another. */
export function copyWithin(memory: Memory, from: number, to: number, length: number): void {
  const fromOffset = offsetOf(from);
  const toOffset = offsetOf(to);
  if (length > LOOP_BYTES_MAX) {
    memory.bytes(to).set(memory.window(from, fromOffset, length), toOffset);
    return;
  }
  copyWords(memory.view(from), fromOffset, memory.view(to), toOffset, length);
}

/** The fastest copy of up to {@link LOOP_BYTES_MAX} bytes. */
export function copyWords(
  source: DataView,
  from: number,
  target: DataView,
  to: number,
  length: number,
): void {
  const end = from + length;
  let read = from;
  let written = to;
  for (; read + 16 <= end; read += 16, written += 16) {
    target.setInt32(written, source.getInt32(read, true), true);
    target.setInt32(written + 4, source.getInt32(read + 4, true), true);
    target.setInt32(written + 8, source.getInt32(read + 8, true), true);
    target.setInt32(written + 12, source.getInt32(read + 12, true), true);
  }
  for (; read + 4 <= end; read += 4, written += 4)
    target.setInt32(written, source.getInt32(read, true), true);
  for (; read < end; read++, written++) target.setUint8(written, source.getUint8(read));
}

/** Visits the contiguous pieces of a range of a value. `done`: bytes of the range before the piece. */
export function eachPiece(
  memory: Memory,
  record: number,
  from: number,
  length: number,
  visit: (address: number, offset: number, done: number, bytes: number) => void,
): void {
  const view = memory.view(record);
  const at = offsetOf(record);
  const extentsEnd = extentCountOf(view, at) * PAYLOAD_BYTES;
  const fragmentsEnd = extentsEnd + fragmentCountOf(view, at) * FRAGMENT_BYTES;
  for (let done = 0; done < length;) {
    const position = from + done;
    let bytes = length - done;
    if (position < extentsEnd) {
      const extent = extentOf(view, at, Math.floor(position / PAYLOAD_BYTES));
      const within = position % PAYLOAD_BYTES;
      bytes = Math.min(bytes, PAYLOAD_BYTES - within);
      visit(extent, offsetOf(extent) + BLOCK_HEADER_BYTES + within, done, bytes);
    } else if (position < fragmentsEnd) {
      const fragment = fragmentOf(view, at, Math.floor((position - extentsEnd) / FRAGMENT_BYTES));
      const within = (position - extentsEnd) % FRAGMENT_BYTES;
      bytes = Math.min(bytes, FRAGMENT_BYTES - within);
      visit(fragment, offsetOf(fragment) + HEADER_BYTES + within, done, bytes);
    } else visit(record, inlineOf(view, at) + position - fragmentsEnd, done, bytes);
    done += bytes;
  }
}

export function copyIn(target: Uint8Array, offset: number, source: Source): void {
  if (typeof source === "string") writeLatin1(target, offset, source);
  else setBytes.call(target, source, offset);
}

function copyOut(
  memory: Memory,
  address: number,
  offset: number,
  length: number,
  target: Uint8Array,
  targetOffset: number,
): void {
  if (length > LOOP_BYTES_MAX) {
    target.set(memory.window(address, offset, length), targetOffset);
    return;
  }
  const view = memory.view(address);
  let done = 0;
  for (; done + 4 <= length; done += 4) {
    const word = view.getInt32(offset + done, true);
    const to = targetOffset + done;
    target[to] = word;
    target[to + 1] = word >> 8;
    target[to + 2] = word >> 16;
    target[to + 3] = word >> 24;
  }
  for (; done < length; done++) target[targetOffset + done] = view.getUint8(offset + done);
}
