/**
 * The segments of one stripe, in queues from oldest to newest. Records are appended to the tail segment of a queue.
 *
 * Segments are the source of truth after a thread was terminated. A record counts from the single store that advances
 * `USED_BYTES` over it, until the single store that marks it dead. A repair recomputes everything else in this file.
 */
import type { BlockPool } from "./block-pool.ts";
import { Counter, Field, type StripeState } from "./control.ts";
import {
  addressOfBlock,
  advance,
  BLOCK_HEADER_BYTES,
  Block,
  blockNumberOf,
  NONE,
  offsetOf,
  PAYLOAD_BYTES,
  Queue,
} from "./layout.ts";
import type { Memory } from "./memory.ts";
import { DEAD, expiryOf, extentCountOf, flagsOf, keyLengthOf, markDead, NEVER, sizeOf } from "./record.ts";

const CURSORS = [Field.COMPACTION_CURSOR, Field.EXPIRY_CURSOR];
const QUEUE_FIELDS = [Field.OLDEST, Field.NEWEST, Field.TAIL, Field.HAND].flatMap((field) => [
  field + Queue.MAIN,
  field + Queue.PROBATION,
]);

export class SegmentLog {
  /** Set when a write opens a segment, and reset by the cleaner in the same call. */
  hasGrown = false;
  readonly #memory: Memory;
  readonly #pool: BlockPool;
  readonly #state: StripeState;

  constructor(memory: Memory, pool: BlockPool, state: StripeState) {
    this.#memory = memory;
    this.#pool = pool;
    this.#state = state;
  }

  /** Forgets all segments, without changing them. */
  reset(): void {
    for (const field of [Field.SEGMENTS, Field.PROBATION_ENTRIES, ...QUEUE_FIELDS, ...CURSORS])
      this.#state.set(field, 0);
    this.#state.setCounter(Counter.PROBATION_BYTES, 0);
    this.#state.setCounter(Counter.KEY_BYTES, 0);
    this.#state.setCounter(Counter.RECORD_BYTES, 0);
    this.#state.setCounter(Counter.DEAD_BYTES, 0);
    this.#state.setCounter(Counter.EARLIEST_EXPIRY, NEVER);
  }

  /** Makes an existing segment the newest of its queue, and counts its records again. */
  adopt(segment: number): void {
    const usedBytes = this.#memory.field(segment, Block.USED_BYTES);
    let deadBytes = usedBytes;
    this.#link(segment);
    this.eachLive(segment, (record) => {
      const size = sizeOf(this.#memory.view(record), offsetOf(record));
      deadBytes -= size;
      this.#countLive(segment, record, size, 1);
      this.noteExpiry(record);
    });
    this.#memory.setField(segment, Block.DEAD_BYTES, deadBytes);
    this.#state.count(Counter.RECORD_BYTES, usedBytes);
    this.#state.count(Counter.DEAD_BYTES, deadBytes);
  }

  /** The address at which the next record of `size` bytes is to be written, or none if memory is full. */
  reserve(queue: Queue, size: number, mayUseSpare: boolean): number {
    let tail = this.#state.get(Field.TAIL + queue);
    if (tail === NONE || this.#memory.field(tail, Block.USED_BYTES) + size > PAYLOAD_BYTES) {
      tail = this.#open(queue, mayUseSpare);
      if (tail === NONE) return NONE;
    }
    return this.endOf(tail);
  }

  /** The address after the last committed record of a segment. */
  endOf(segment: number): number {
    return advance(segment, BLOCK_HEADER_BYTES + this.#memory.field(segment, Block.USED_BYTES));
  }

  /** Commits the complete record at the reserved address. */
  commit(record: number, size: number): void {
    const tail = segmentOf(record);
    this.#memory.setField(tail, Block.USED_BYTES, this.#memory.field(tail, Block.USED_BYTES) + size);
    this.#state.count(Counter.RECORD_BYTES, size);
    this.#countLive(tail, record, size, 1);
    this.noteExpiry(record);
  }

  kill(record: number): void {
    const view = this.#memory.view(record);
    const size = sizeOf(view, offsetOf(record));
    const segment = segmentOf(record);
    markDead(view, offsetOf(record));
    this.#memory.setField(segment, Block.DEAD_BYTES, this.#memory.field(segment, Block.DEAD_BYTES) + size);
    this.#state.count(Counter.DEAD_BYTES, size);
    this.#countLive(segment, record, size, -1);
  }

  /** Keeps the earliest expiry of the segment and the stripe at or before that of a record. */
  noteExpiry(record: number): void {
    const expiresAtMs = expiryOf(this.#memory.view(record), offsetOf(record));
    if (expiresAtMs === NEVER) return;
    const segment = segmentOf(record);
    if (expiresAtMs < this.earliestExpiry(segment)) this.setEarliestExpiry(segment, expiresAtMs);
    if (expiresAtMs < this.#state.counter(Counter.EARLIEST_EXPIRY))
      this.#state.setCounter(Counter.EARLIEST_EXPIRY, expiresAtMs);
  }

  /** The queue of a segment or of a record. */
  queueOf(address: number): Queue {
    return this.#memory.field(segmentOf(address), Block.QUEUE) as Queue;
  }

  serialOf(segment: number): number {
    return this.#memory.view(segment).getFloat64(offsetOf(segment) + Block.SERIAL, true);
  }

  earliestExpiry(segment: number): number {
    return this.#memory.view(segment).getFloat64(offsetOf(segment) + Block.EARLIEST_EXPIRY, true);
  }

  setEarliestExpiry(segment: number, timeMs: number): void {
    this.#memory.view(segment).setFloat64(offsetOf(segment) + Block.EARLIEST_EXPIRY, timeMs, true);
  }

  eachLive(segment: number, visit: (record: number) => void): void {
    const view = this.#memory.view(segment);
    const end = this.endOf(segment);
    for (let record = advance(segment, BLOCK_HEADER_BYTES); record < end;) {
      const at = offsetOf(record);
      if ((flagsOf(view, at) & DEAD) === 0) visit(record);
      record = advance(record, sizeOf(view, at));
    }
  }

  /** Returns the segment at a cursor and moves the cursor on, in a circle. The stripe must have a segment. */
  next(cursor: number): number {
    const segment =
      this.#state.get(cursor) ||
      this.#state.get(Field.OLDEST + Queue.MAIN) ||
      this.#state.get(Field.OLDEST + Queue.PROBATION);
    this.#state.set(cursor, this.#after(segment));
    return segment;
  }

  /** Stops appending records to a segment. */
  seal(segment: number): void {
    const tail = Field.TAIL + this.queueOf(segment);
    if (this.#state.get(tail) === segment) this.#state.set(tail, NONE);
  }

  /** Whether the stripe has a spare block, or can get one. */
  ensureSpare(): boolean {
    if (this.#state.get(Field.SPARE) === NONE) this.#state.set(Field.SPARE, this.#pool.claim(this.#state));
    return this.#state.get(Field.SPARE) !== NONE;
  }

  /** Frees a segment whose records are all dead. */
  release(segment: number): void {
    const memory = this.#memory;
    const state = this.#state;
    const queue = this.queueOf(segment);
    const older = memory.field(segment, Block.OLDER);
    const newer = memory.field(segment, Block.NEWER);
    this.seal(segment);
    if (older === NONE) {
      state.set(Field.OLDEST + queue, newer);
      state.set(Field.HAND + queue, 0);
    } else memory.setField(older, Block.NEWER, newer);
    if (newer === NONE) state.set(Field.NEWEST + queue, older);
    else memory.setField(newer, Block.OLDER, older);
    for (const cursor of CURSORS) if (state.get(cursor) === segment) state.set(cursor, this.#after(segment));
    state.add(Field.SEGMENTS, -1);
    state.count(Counter.RECORD_BYTES, -memory.field(segment, Block.USED_BYTES));
    state.count(Counter.DEAD_BYTES, -memory.field(segment, Block.DEAD_BYTES));
    memory.setField(segment, Block.IS_SEGMENT, 0);
    if (state.get(Field.SPARE) === NONE) state.set(Field.SPARE, segment);
    else this.#pool.release(state, segment);
  }

  #open(queue: Queue, mayUseSpare: boolean): number {
    const segment = this.#pool.claim(this.#state) || (mayUseSpare ? this.#takeSpare() : NONE);
    if (segment === NONE) return NONE;
    this.#memory.setField(segment, Block.USED_BYTES, 0);
    this.#memory.setField(segment, Block.DEAD_BYTES, 0);
    this.#memory.setField(segment, Block.QUEUE, queue);
    this.#memory.view(segment).setFloat64(offsetOf(segment) + Block.SERIAL, this.#pool.nextSerial(), true);
    // This flag is set last, so that a repair never reads records from the block's previous use.
    this.#memory.setField(segment, Block.IS_SEGMENT, 1);
    this.#link(segment);
    this.hasGrown ||= !mayUseSpare;
    return segment;
  }

  /** Returns the next segment for a cursor, which traverses the main queue and then the probation queue. */
  #after(segment: number): number {
    const newer = this.#memory.field(segment, Block.NEWER);
    if (newer !== NONE || this.queueOf(segment) === Queue.PROBATION) return newer;
    return this.#state.get(Field.OLDEST + Queue.PROBATION);
  }

  #countLive(segment: number, record: number, size: number, sign: 1 | -1): void {
    const keyLength = keyLengthOf(this.#memory.view(record), offsetOf(record));
    this.#state.count(Counter.KEY_BYTES, sign * keyLength);
    if (this.#memory.field(segment, Block.QUEUE) !== Queue.PROBATION) return;
    const extents = extentCountOf(this.#memory.view(record), offsetOf(record));
    if (keyLength > 0) this.#state.add(Field.PROBATION_ENTRIES, sign);
    this.#state.count(Counter.PROBATION_BYTES, sign * (size + extents * PAYLOAD_BYTES));
  }

  #takeSpare(): number {
    const spare = this.#state.get(Field.SPARE);
    this.#state.set(Field.SPARE, NONE);
    return spare;
  }

  #link(segment: number): void {
    const state = this.#state;
    const queue = this.queueOf(segment);
    const newest = state.get(Field.NEWEST + queue);
    this.#memory.setField(segment, Block.OLDER, newest);
    this.#memory.setField(segment, Block.NEWER, NONE);
    this.setEarliestExpiry(segment, NEVER);
    if (newest === NONE) state.set(Field.OLDEST + queue, segment);
    else this.#memory.setField(newest, Block.NEWER, segment);
    state.set(Field.NEWEST + queue, segment);
    state.set(Field.TAIL + queue, segment);
    state.add(Field.SEGMENTS, 1);
  }
}

export function segmentOf(record: number): number {
  return addressOfBlock(blockNumberOf(record));
}
