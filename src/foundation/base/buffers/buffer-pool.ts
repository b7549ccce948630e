/**
 * Reference-counted buffers that the whole process reuses: for log entries, frames, batches of requests and long stored values.
 *
 * V8 frees a buffer that has survived two minor collections only in a full one. A window of recent data, such as the tail of a log, would
 * leave tens of megabytes of garbage behind it if the collector had to free its buffers.
 *
 * The rules of ownership are:
 * - The first owner writes each byte once. Bytes that another owner may have seen never change.
 * - A view that is passed to a function is valid during that call. A function that keeps the view must {@link retain} it, or copy it.
 * - A view must not be used after its {@link release}, not even for its length. A missing release is harmless: the garbage collector then frees the buffer.
 * @see docs/decisions/0004-request-costs.md
 */

import { assert } from "../assert.ts";
import { freeBuffer } from "./free-buffer.ts";

const CAPACITY_BYTES_MIN = 1_024;
/** Capacities rise in steps of at most an eighth, which bounds the unused end of a buffer. */
const STEPS_PER_DOUBLING = 8;
/** Few buffers of this size fit among the spare ones, so a request for one also accepts the next larger capacities. */
const RARE = Object.freeze({ bytesMin: 1024 * 1024, capacities: 3 });
/** The spare buffers can hold everything that one compaction of the longest log releases. */
const SPARE_BYTES_MAX = 12 * 1024 * 1024;
const POISON = 0xdb;

/** The part of Node.js' `Buffer` that is used here. It only allocates, so pure modules may depend on it. */
declare const Buffer: { allocUnsafeSlow(bytes: number): Uint8Array };

interface PooledBuffer {
  readonly bytes: Uint8Array;
  references: number;
}

/** The property by which the memory of a view leads to its record. A `WeakMap` of a million stored values would lengthen every full collection. */
const RECORD = Symbol("pooled buffer");
type Memory = ArrayBufferLike & { [RECORD]?: PooledBuffer };

/** The buffers without references, oldest first: all together, and by capacity. */
const spares = new Set<PooledBuffer>();
const sparesByCapacity = new Map<number, PooledBuffer[]>();
let spareBytes = 0;
let poisonsReleased = false;

/** Returns a whole `Buffer` of at least `bytes`, with arbitrary contents. The caller owns its only reference. */
export function allocate(bytes: number): Uint8Array {
  const capacity = capacityFor(bytes);
  let buffer = takeSpare(capacity);
  if (buffer === undefined) {
    buffer = { bytes: Buffer.allocUnsafeSlow(capacity), references: 0 };
    (buffer.bytes.buffer as Memory)[RECORD] = buffer;
  }
  buffer.references = 1;
  return buffer.bytes;
}

/** Returns a copy of `bytes` in a buffer of its own. The caller owns its only reference. */
export function pooledCopyOf(bytes: Uint8Array): Uint8Array {
  const copy = allocate(bytes.length).subarray(0, bytes.length);
  copy.set(bytes);
  return copy;
}

/** Adds a reference to the buffer of `view`. Returns false if that buffer is not pooled, so that its bytes may change. */
export function retain(view: Uint8Array): boolean {
  const buffer = (view.buffer as Memory)[RECORD];
  if (buffer === undefined) return false;
  assert(buffer.references > 0, "a released buffer is not retained again");
  buffer.references++;
  return true;
}

/** Gives up one reference to the buffer of `view`. It has no effect on a buffer that is not pooled. */
export function release(view: Uint8Array): void {
  const buffer = (view.buffer as Memory)[RECORD];
  if (buffer === undefined || --buffer.references > 0) return;
  assert(buffer.references === 0, "each reference to a buffer is released once");
  if (poisonsReleased) buffer.bytes.fill(POISON);
  keepSpare(buffer);
}

/** Whether the buffer of `view` has more than one owner. */
export function isShared(view: Uint8Array): boolean {
  return ((view.buffer as Memory)[RECORD]?.references ?? 0) > 1;
}

/** Whether `usedBytes` of the buffer of `view` justify keeping all of it for long. Smaller parts must be copied out instead. */
export function fillsBuffer(view: Uint8Array, usedBytes = view.length): boolean {
  return 2 * usedBytes >= view.buffer.byteLength;
}

/** Overwrites every buffer at its last release from now on, so that a read through an old view fails at once. The simulator turns this on. */
export function poisonReleasedBuffers(): void {
  poisonsReleased = true;
}

function capacityFor(bytes: number): number {
  if (bytes <= CAPACITY_BYTES_MIN) return CAPACITY_BYTES_MIN;
  const step = 2 ** (31 - Math.clz32(bytes)) / STEPS_PER_DOUBLING;
  return Math.ceil(bytes / step) * step;
}

function takeSpare(capacity: number): PooledBuffer | undefined {
  let buffer = sparesByCapacity.get(capacity)?.pop();
  for (let tried = 1, next = capacity; capacity >= RARE.bytesMin && tried < RARE.capacities; tried++) {
    next = capacityFor(next + 1);
    buffer ??= sparesByCapacity.get(next)?.pop();
  }
  if (buffer === undefined) return undefined;
  spares.delete(buffer);
  spareBytes -= buffer.bytes.length;
  return buffer;
}

/** Adds a spare buffer. The oldest ones are freed to make room, so that the spares follow the sizes that are in use. */
function keepSpare(buffer: PooledBuffer): void {
  const { length } = buffer.bytes;
  if (length > SPARE_BYTES_MAX) {
    freeBuffer(buffer.bytes.buffer);
    return;
  }
  const sameCapacity = sparesByCapacity.get(length);
  if (sameCapacity === undefined) sparesByCapacity.set(length, [buffer]);
  else sameCapacity.push(buffer);
  spares.add(buffer);
  spareBytes += length;
  if (spareBytes <= SPARE_BYTES_MAX) return;
  for (const oldest of spares) {
    if (spareBytes <= SPARE_BYTES_MAX) return;
    spares.delete(oldest);
    sparesByCapacity.get(oldest.bytes.length)?.shift();
    spareBytes -= oldest.bytes.length;
    freeBuffer(oldest.bytes.buffer);
  }
}
