/**
 * Segments: the blocks of memory outside V8's heap in which records lie. They hold no pointers, so the garbage collector never scans them.
 *
 * An address is a 32-bit integer: the id of a segment, and an offset in units of 8 bytes. No record has address 0. Addresses differ between
 * replicas and never leave the store.
 */
import { assert } from "../../base/assert.ts";

export const SEGMENT_BYTES = 256 * 1024;
export const NO_ADDRESS = 0;

const SEGMENT_BYTES_MIN = 512;
const OFFSET_BITS = 15;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
/** With full-sized segments, 32 GiB per keyspace. */
const IDS_MAX = 2 ** (32 - OFFSET_BITS);
/** Released buffers that are kept for reuse. V8 starts a full collection for every 64 MiB of new buffers. */
const SPARES_MAX = 2;

export class Segment {
  readonly id: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Records lie below this offset. */
  usedBytes = 0;
  /** The part of that which is not garbage. */
  liveBytes = 0;
  /** The segment was released, and its memory and id may belong to another one. */
  isReleased = false;
  /** In the key log: creation revisions are stored relative to this one, and are lower than that of the next segment. */
  baseRevision = 0;
  /** In the key log: how many keys each database above 0 has here; null if none had any. */
  databaseKeys: Uint16Array | null = null;

  constructor(id: number, buffer: ArrayBufferLike) {
    this.id = id;
    this.bytes = new Uint8Array(buffer);
    this.view = new DataView(buffer);
  }

  get freeBytes(): number {
    return this.bytes.length - this.usedBytes;
  }

  addressOf(offset: number): number {
    return (this.id << OFFSET_BITS) | (offset >>> 3);
  }

  /** Takes `bytes` of the free space and returns their offset. */
  take(bytes: number): number {
    const offset = this.usedBytes;
    this.usedBytes += bytes;
    this.liveBytes += bytes;
    return offset;
  }
}

export function offsetOf(address: number): number {
  return (address & OFFSET_MASK) << 3;
}

export function aligned(bytes: number): number {
  return (bytes + 7) & ~7;
}

/** Copies `length` bytes, a multiple of 8. */
export function copyRecord(from: Segment, fromAt: number, to: Segment, toAt: number, length: number): void {
  // A view costs more than a short loop.
  if (length > 192) {
    to.bytes.set(from.bytes.subarray(fromAt, fromAt + length), toAt);
    return;
  }
  const source = from.view;
  const target = to.view;
  for (let at = 0; at < length; at += 4) target.setInt32(toAt + at, source.getInt32(fromAt + at, true), true);
}

/** The segments of one keyspace, by id. They are freed together when the keyspace is garbage. */
export class SegmentPool {
  readonly #byId: (Segment | null)[] = [null];
  readonly #freeIds: number[] = [];
  readonly #spares: ArrayBufferLike[] = [];
  #allocatedBytes = 0;

  /** Memory of all segments and spare buffers. */
  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  segmentOf(address: number): Segment {
    return this.#byId[address >>> OFFSET_BITS] as Segment;
  }

  /** A segment for a record of `recordBytes` in a log of `logBytes`. Small logs get small segments, because a node may hold thousands of shards. */
  allocate(recordBytes: number, logBytes: number): Segment {
    let bytes = SEGMENT_BYTES_MIN;
    while (bytes < SEGMENT_BYTES && (bytes < 4 * recordBytes || 4 * bytes < logBytes)) bytes *= 2;
    const id = this.#freeIds.pop() ?? this.#byId.length;
    assert(id < IDS_MAX, "the segments of a keyspace have addresses", { id });
    let buffer = bytes === SEGMENT_BYTES ? this.#spares.pop() : undefined;
    if (buffer === undefined) {
      buffer = new ArrayBuffer(bytes);
      this.#allocatedBytes += bytes;
    }
    const segment = new Segment(id, buffer);
    this.#byId[id] = segment;
    return segment;
  }

  release(segment: Segment): void {
    segment.isReleased = true;
    this.#byId[segment.id] = null;
    this.#freeIds.push(segment.id);
    const { buffer, length } = segment.bytes;
    const isSpare =
      length === SEGMENT_BYTES &&
      this.#spares.length < SPARES_MAX &&
      this.#allocatedBytes > 4 * SPARES_MAX * SEGMENT_BYTES;
    if (isSpare) this.#spares.push(buffer);
    else this.#allocatedBytes -= length;
  }
}
