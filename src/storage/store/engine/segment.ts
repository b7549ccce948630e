/**
 * Segments: the blocks of memory outside V8's heap in which records lie. They hold no pointers, so the garbage collector never scans them.
 *
 * An address is a 32-bit integer: the id of a segment, and an offset in units of 8 bytes. No record has address 0. Addresses differ between
 * replicas and never leave the store.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { ARENAS, PART_BYTES_MIN, SLOT_BYTES, type Slot } from "./arenas.ts";

export const SEGMENT_BYTES = SLOT_BYTES;
export const NO_ADDRESS = 0;

const SEGMENT_BYTES_MIN = 512;
/** With fewer segments, keys that expire in order of creation leave enough garbage in the first one to start a compaction of the whole log. */
const SEGMENTS_MIN = 16;
const OFFSET_BITS = 15;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
/** The number of segment ids, which allows 32 GiB per keyspace with full-sized segments. */
const IDS_MAX = 2 ** (32 - OFFSET_BITS);
/** A keyspace is full at this size of its segments. The rest of the addresses is for replicas with more garbage, and for writes in flight. */
export const SEGMENTS_BYTES_MAX = (5 / 8) * IDS_MAX * SEGMENT_BYTES;

/**
 * Buffers of released small segments, by size. Overwriting a few large values releases one every few writes, and V8 starts a full
 * collection for every 64 MiB of new buffers.
 */
const SPARE_BUFFERS = new Map<number, ArrayBufferLike[]>();
const SPARES_PER_SIZE_MAX = 4;

export class Segment {
  readonly id: number;
  /** `bytes` and `view` cover the same memory, which may begin anywhere in their buffer. */
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The arena slot, or null for a small segment with its own buffer. The initial contents are arbitrary in both cases. */
  readonly slot: Slot | null;
  /** Records lie below this offset. */
  usedBytes = 0;
  /** The used bytes that are not garbage. */
  liveBytes = 0;
  /** Whether the segment was released. Its memory and id may then belong to another one. */
  isReleased = false;
  /** Rises when a record of the key log dies here, and when the segment is released. While it stays, every record is still at its offset. */
  generation = 0;
  /** In the key log, creation revisions are stored relative to this one, and are lower than that of the next segment. */
  baseRevision = 0;
  /** The number of keys of each database above 0 in this segment of the key log, or null if it never had any. */
  databaseKeys: Uint16Array | null = null;

  constructor(id: number, bytes: number, slot: Slot | null) {
    const buffer = slot?.arena.buffer ?? SPARE_BUFFERS.get(bytes)?.pop() ?? new ArrayBuffer(bytes);
    this.id = id;
    this.bytes = new Uint8Array(buffer, slot?.offset ?? 0, bytes);
    this.view = new DataView(buffer, slot?.offset ?? 0, bytes);
    this.slot = slot;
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

/** The segments of one keyspace, by id. They are freed together when the pool is garbage, so whatever uses one must hold the pool. */
export class SegmentPool {
  readonly #byId: (Segment | null)[] = [null];
  readonly #freeIds: number[] = [];
  #slots: Set<Slot> | null = null;
  #allocatedBytes = 0;

  /** The total size of all segments. */
  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  segmentOf(address: number): Segment {
    return this.#byId[address >>> OFFSET_BITS] as Segment;
  }

  /**
   * Allocates a segment for a record of `recordBytes` in a log of `logBytes`. Small logs get small segments, because a node may hold
   * thousands of shards.
   */
  allocate(recordBytes: number, logBytes: number): Segment {
    let bytes = SEGMENT_BYTES_MIN;
    while (bytes < SEGMENT_BYTES && (bytes < 4 * recordBytes || SEGMENTS_MIN * bytes < logBytes)) bytes *= 2;
    const id = this.#freeIds.pop() ?? this.#byId.length;
    assert(id < IDS_MAX, "the segments of a keyspace have addresses", { id });
    const segment = new Segment(id, bytes, bytes >= PART_BYTES_MIN ? this.#takeSlot(bytes) : null);
    this.#allocatedBytes += bytes;
    this.#byId[id] = segment;
    return segment;
  }

  release(segment: Segment): void {
    segment.isReleased = true;
    segment.generation++;
    this.#byId[segment.id] = null;
    this.#freeIds.push(segment.id);
    this.#allocatedBytes -= segment.bytes.length;
    if (segment.slot === null) keepSpare(segment.bytes.buffer);
    else if (this.#slots?.delete(segment.slot) === true) ARENAS.giveBack(segment.slot);
  }

  #takeSlot(bytes: number): Slot {
    if (this.#slots === null) {
      this.#slots = new Set();
      ARENAS.giveBackAfter(this, this.#slots);
    }
    const slot = ARENAS.take(bytes);
    this.#slots.add(slot);
    return slot;
  }
}

function keepSpare(buffer: ArrayBufferLike): void {
  const spares = SPARE_BUFFERS.get(buffer.byteLength) ?? [];
  if (spares.length < SPARES_PER_SIZE_MAX) spares.push(buffer);
  SPARE_BUFFERS.set(buffer.byteLength, spares);
}
