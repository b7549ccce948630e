/**
 * Values that do not fit into the record of their key: those above the inline limit, and those that have outgrown their record. They lie in
 * segments in no particular order, and are overwritten in place while they fit.
 *
 * A block is the address of its record (u32; none if the block is dead), its size and the length of the value (u16 each), then the value.
 * When a fifth of the log is garbage, the live blocks of the emptiest segment move to the end. A long log chooses it among a few at a time.
 */
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import { type Text, writeText } from "../value-bytes.ts";
import { valueAt } from "./record.ts";
import { aligned, copyRecord, NO_ADDRESS, offsetOf, type Segment, type SegmentPool } from "./segment.ts";

const BLOCK_HEADER_BYTES = 8;
const GARBAGE_BYTES_MIN = 2_048;
/** One step of compaction looks at no more segments than this, so that its cost is independent of the size of the log. */
const CANDIDATES_MAX = 256;
/** If there are further segments, the emptiest candidate must have this share of garbage. Some segment has, because the log has more. */
const GARBAGE_SHARE_MIN = 1 / 8;

export class ValueLog {
  readonly #pool: SegmentPool;
  /** All segments except the tail. */
  readonly #full = new Set<Segment>();
  #candidates: Iterator<Segment, undefined> = [].values();
  #tail: Segment | null = null;
  #liveBytes = 0;
  #garbageBytes = 0;

  constructor(pool: SegmentPool) {
    this.#pool = pool;
  }

  /** Stores `value` for the record at address `owner`, and returns the address of its block. */
  add(owner: number, value: Text): number {
    const block = this.allocate(owner, value.length);
    writeText(this.#pool.segmentOf(block).bytes, valueOffsetOf(block), value);
    return block;
  }

  /** Allocates a block, and returns its address. The caller writes the `length` bytes at {@link valueOffsetOf}. */
  allocate(owner: number, length: number): number {
    const bytes = BLOCK_HEADER_BYTES + aligned(length);
    const segment = this.#tailFor(bytes);
    const at = segment.take(bytes);
    this.#liveBytes += bytes;
    segment.view.setInt32(at, owner, true);
    segment.view.setUint16(at + 4, bytes, true);
    segment.view.setUint16(at + 6, length, true);
    return segment.addressOf(at);
  }

  /** Overwrites a block, unless `value` is too long or would leave more than a quarter of it unused. Returns whether it did. */
  overwrite(block: number, value: Text): boolean {
    const segment = this.#pool.segmentOf(block);
    const at = offsetOf(block);
    const bytes = segment.view.getUint16(at + 4, true);
    const unusedBytes = bytes - BLOCK_HEADER_BYTES - value.length;
    if (unusedBytes < 0 || unusedBytes > 16 + (bytes >>> 2)) return false;
    write(segment, at, value);
    return true;
  }

  lengthOf(block: number): number {
    return this.#pool.segmentOf(block).view.getUint16(offsetOf(block) + 6, true);
  }

  read(block: number): string {
    const { bytes, view } = this.#pool.segmentOf(block);
    const at = offsetOf(block);
    return readLatin1(bytes, at + BLOCK_HEADER_BYTES, view.getUint16(at + 6, true));
  }

  setOwner(block: number, owner: number): void {
    this.#pool.segmentOf(block).view.setInt32(offsetOf(block), owner, true);
  }

  remove(block: number): void {
    const segment = this.#pool.segmentOf(block);
    const bytes = segment.view.getUint16(offsetOf(block) + 4, true);
    this.setOwner(block, NO_ADDRESS);
    segment.liveBytes -= bytes;
    this.#liveBytes -= bytes;
    this.#garbageBytes += bytes;
    if (segment.liveBytes === 0 && segment !== this.#tail) this.#release(segment);
  }

  /** Empties one segment if there is too much garbage. May move any block, and updates its record. */
  compact(): void {
    if (this.#garbageBytes < GARBAGE_BYTES_MIN || 4 * this.#garbageBytes < this.#liveBytes) return;
    const emptiest = this.#emptiest();
    if (this.#full.size <= CANDIDATES_MAX || garbageShareOf(emptiest) >= GARBAGE_SHARE_MIN)
      this.#evacuate(emptiest);
  }

  /** Returns the emptiest of the tail and the next candidates. Successive calls go round the log. */
  #emptiest(): Segment {
    let emptiest = this.#tail;
    let garbageShare = emptiest === null ? -1 : garbageShareOf(emptiest);
    for (let left = Math.min(CANDIDATES_MAX, this.#full.size); left > 0;) {
      const { value: segment } = this.#candidates.next();
      if (segment === undefined) {
        this.#candidates = this.#full.values();
        continue;
      }
      left--;
      if (garbageShareOf(segment) <= garbageShare) continue;
      emptiest = segment;
      garbageShare = garbageShareOf(segment);
    }
    return emptiest as Segment;
  }

  #evacuate(source: Segment): void {
    if (source === this.#tail) this.#tail = null;
    for (let at = 0, bytes = 0; at < source.usedBytes; at += bytes) {
      bytes = source.view.getUint16(at + 4, true);
      const owner = source.view.getInt32(at, true);
      if (owner === NO_ADDRESS) continue;
      const target = this.#tailFor(bytes);
      const to = target.take(bytes);
      copyRecord(source, at, target, to, bytes);
      const { view } = this.#pool.segmentOf(owner);
      view.setInt32(valueAt(view, offsetOf(owner)), target.addressOf(to), true);
    }
    this.#release(source);
  }

  #tailFor(bytes: number): Segment {
    if (this.#tail !== null) {
      if (this.#tail.freeBytes >= bytes) return this.#tail;
      if (this.#tail.liveBytes === 0) this.#release(this.#tail);
      else this.#full.add(this.#tail);
    }
    this.#tail = this.#pool.allocate(bytes, this.#liveBytes);
    return this.#tail;
  }

  #release(segment: Segment): void {
    this.#garbageBytes -= segment.usedBytes - segment.liveBytes;
    this.#full.delete(segment);
    this.#pool.release(segment);
  }
}

/** Returns the offset of a block's value in its segment. */
export function valueOffsetOf(block: number): number {
  return offsetOf(block) + BLOCK_HEADER_BYTES;
}

function write({ bytes, view }: Segment, at: number, value: Text): void {
  view.setUint16(at + 6, value.length, true);
  writeText(bytes, at + BLOCK_HEADER_BYTES, value);
}

function garbageShareOf({ usedBytes, liveBytes, bytes }: Segment): number {
  return (usedBytes - liveBytes) / bytes.length;
}
