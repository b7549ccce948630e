/**
 * The control buffer of a store: all state that does not lie in blocks. It holds the lock, counters and index directory
 * of each stripe, and the owner of each block. The objects of the engine keep no state of their own between calls, so
 * each thread builds its own objects over the same buffer.
 */

/** 32-bit fields of a stripe. All that an overwrite changes lies in the first cache line, with the lock. */
export const Field = Object.freeze({
  LOCK: 0,
  SEQUENCE: 1,
  HAS_WAITERS: 2,
  /** Bits of a hash that index the directory. */
  DEPTH: 3,
  /** A block in reserve, so that a full store can still compact. Between compactions it holds the undo image. */
  SPARE: 4,
  /** The record that is being changed in place, or none. */
  UNDO_RECORD: 5,
  UNDO_BYTES: 6,
  /** Fragments of that record that follow it in the undo image. */
  UNDO_FRAGMENTS: 7,
  ENTRIES: 16,
  BLOCKS: 17,
  PAGES: 18,
  SEGMENTS: 19,
  /** Keys in the probation queue. */
  PROBATION_ENTRIES: 20,
  COMPACTION_CURSOR: 24,
  EXPIRY_CURSOR: 25,
  IS_CLEARING: 26,
  // Each queue has the following fields, at the index plus its number.
  OLDEST: 48,
  NEWEST: 50,
  /** The segment that takes new records, or none. */
  TAIL: 52,
  /** The position of the CLOCK hand: the bytes of the oldest segment that eviction has passed. */
  HAND: 54,
});

/** Fields of a stripe that may exceed 32 bits. They are doubles in the same memory, so their indexes count 8 bytes. */
export const Counter = Object.freeze({
  VERSION: 4,
  /** Bytes of the keys of all live records. */
  KEY_BYTES: 15,
  /** Bytes of the live records in the probation queue, with their extents. */
  PROBATION_BYTES: 16,
  /** Bytes of all records in segments, dead ones included. */
  RECORD_BYTES: 17,
  DEAD_BYTES: 18,
  /** No record of the stripe expires before this time. */
  EARLIEST_EXPIRY: 19,
  EVICTIONS: 20,
  EXPIRATIONS: 21,
  COMPACTIONS: 22,
  REPAIRS: 23,
});

export const STATE_BYTES = 256;
/** Bits of a hash that select stripe and page. The others select the slot. */
const PAGE_BITS_MAX = 19;

export class StripeState {
  readonly number: number;
  readonly words: Int32Array;
  /** Addresses of index pages. The first `2 ** DEPTH` are in use. */
  readonly directory: Int32Array;
  readonly #counters: Float64Array;

  constructor(buffer: ArrayBufferLike, offset: number, number: number, directory: Int32Array) {
    this.number = number;
    this.words = new Int32Array(buffer, offset, STATE_BYTES / 4);
    this.#counters = new Float64Array(buffer, offset, STATE_BYTES / 8);
    this.directory = directory;
  }

  get(field: number): number {
    return this.words[field] as number;
  }

  set(field: number, value: number): void {
    this.words[field] = value;
  }

  add(field: number, amount: number): void {
    this.words[field] = (this.words[field] as number) + amount;
  }

  counter(counter: number): number {
    return this.#counters[counter] as number;
  }

  setCounter(counter: number, value: number): void {
    this.#counters[counter] = value;
  }

  count(counter: number, amount: number): void {
    this.#counters[counter] = (this.#counters[counter] as number) + amount;
  }
}

export class Control {
  /** One element: the number of segments opened so far. */
  readonly serial: BigInt64Array;
  /** One element: where the search for a free block begins. Only a hint. */
  readonly firstFree: Int32Array;
  readonly states: readonly StripeState[];
  /** For each block, the number of its stripe plus one; 0 if it is free. */
  readonly owners: Uint8Array;

  constructor(buffer: ArrayBufferLike, offset: number, stripes: number, blocks: number) {
    const entries = directoryEntries(stripes, blocks);
    const stateAt = (stripe: number): number => offset + (stripe + 1) * STATE_BYTES;
    const directoryAt = (stripe: number): number => stateAt(stripes) + stripe * entries * 4;
    this.serial = new BigInt64Array(buffer, offset, 1);
    this.firstFree = new Int32Array(buffer, offset + 8, 1);
    this.states = Array.from(
      { length: stripes },
      (_, stripe) =>
        new StripeState(
          buffer,
          stateAt(stripe),
          stripe,
          new Int32Array(buffer, directoryAt(stripe), entries),
        ),
    );
    this.owners = new Uint8Array(buffer, directoryAt(stripes), blocks);
  }

  static byteLength(stripes: number, blocks: number): number {
    return (stripes + 1) * STATE_BYTES + stripes * directoryEntries(stripes, blocks) * 4 + blocks;
  }

  /** The sum of a field over all stripes. Without their locks it may miss the writes in progress. */
  total(field: number): number {
    let sum = 0;
    for (const state of this.states) sum += state.get(field);
    return sum;
  }
}

/** The size of a stripe's directory. One entry per block is ample: under half of the blocks can be pages, and hashes spread evenly. */
function directoryEntries(stripes: number, blocks: number): number {
  return Math.min(2 ** Math.ceil(Math.log2(blocks / stripes)), 2 ** PAGE_BITS_MAX / stripes);
}
