/**
 * How the memory of a store is divided and addressed. Memory consists of chunks, and a chunk of equal blocks. A block is a
 * page of the index, a segment of records, or an extent of a long value. With one block size, any free block serves any
 * purpose, so free memory never fragments.
 */

/** 66 KiB: values whose size is a power of two fill a block together with their headers and keys. */
export const BLOCK_BYTES = 67_584;
/** The header fills a cache line, so that the slots and records after it straddle as few lines as possible. */
export const BLOCK_HEADER_BYTES = 64;
export const PAYLOAD_BYTES = BLOCK_BYTES - BLOCK_HEADER_BYTES;

export const CHUNK_BYTES = 2 * 1024 * 1024;
export const BLOCKS_PER_CHUNK = 30;
/** Keeps address 0 free for {@link NONE}. */
const FIRST_BLOCK_AT = 64;
/**
 * A shared chunk ends with one use counter for each 32 bytes of its blocks. Readers update the counters without a lock, and a
 * delayed reader may do so after the block was reused. So the counters lie where no data is ever stored.
 */
export const CHUNK_USES_AT = FIRST_BLOCK_AT + BLOCKS_PER_CHUNK * BLOCK_BYTES;

/** An address has 31 bits: the number of a chunk, and an offset in units of 8 bytes. */
const OFFSET_BITS = 18;
export const MEMORY_BYTES_MAX = 2 ** (31 - OFFSET_BITS) * CHUNK_BYTES;
export const NONE = 0;

/** The two queues of segments in a stripe. Only the policy `lfu` uses the second. @see eviction.ts */
export const Queue = Object.freeze({ MAIN: 0, PROBATION: 1 } as const);
export type Queue = (typeof Queue)[keyof typeof Queue];

/** Offsets in the header of a block. */
export const Block = Object.freeze({
  /** 1 while the block is a segment. A repair trusts the records of exactly these blocks. */
  IS_SEGMENT: 0,
  /** Segment: bytes of complete records. Advancing it commits a record. */
  USED_BYTES: 4,
  /** Segment: bytes of dead records. */
  DEAD_BYTES: 8,
  OLDER: 12,
  NEWER: 16,
  /** Segment: the {@link Queue} that it belongs to. */
  QUEUE: 20,
  /** Segment: no record expires before this time. A double. */
  EARLIEST_EXPIRY: 24,
  /** Segment: position in the order in which all stripes opened their segments. A double. */
  SERIAL: 32,
  /** Index page: slots in use. */
  SLOTS_USED: 4,
  /** Index page: number of hash bits that its keys have in common, after those of the stripe. */
  DEPTH: 8,
});

export function chunkOf(address: number): number {
  return address >>> OFFSET_BITS;
}

/** The byte offset of an address in its chunk. */
export function offsetOf(address: number): number {
  return (address & ((1 << OFFSET_BITS) - 1)) << 3;
}

/** The address that lies `bytes`, a multiple of 8, after another in the same block. */
export function advance(address: number, bytes: number): number {
  return address + (bytes >>> 3);
}

/** The offset of the use counter of the shared record at `offset`. */
export function usesOffsetOf(offset: number): number {
  return CHUNK_USES_AT + (offset >>> 5);
}

export function addressOfBlock(number: number): number {
  const offset = FIRST_BLOCK_AT + (number % BLOCKS_PER_CHUNK) * BLOCK_BYTES;
  return advance(Math.floor(number / BLOCKS_PER_CHUNK) << OFFSET_BITS, offset);
}

/** The number of the block that contains an address. */
export function blockNumberOf(address: number): number {
  return chunkOf(address) * BLOCKS_PER_CHUNK + (((offsetOf(address) - FIRST_BLOCK_AT) / BLOCK_BYTES) | 0);
}

/** Blocks that fit `bytes` of memory, with their share of a chunk. */
export function blocksIn(bytes: number): number {
  return Math.floor((bytes * BLOCKS_PER_CHUNK) / CHUNK_BYTES);
}

export function bytesOfBlocks(blocks: number): number {
  return Math.floor((blocks * CHUNK_BYTES) / BLOCKS_PER_CHUNK);
}

export function padded(bytes: number): number {
  return (bytes + 7) & ~7;
}
