/**
 * The records of all keys, in segments that are ordered by creation. SCAN positions, snapshots and the results of scripts depend on that order,
 * so keeping it physically spares a separate list: a record is appended once, changed in place, and moved only by compaction, which preserves
 * the order.
 *
 * Compaction is a sweep from the first segment to the last that slides live records together. It starts when a fifth of the log is garbage, and
 * advances one segment at a time, paid for by the garbage that writes create.
 */
import { DATABASES } from "../../../foundation/base/databases.ts";
import {
  DEAD,
  initRecord,
  markDead,
  placeAt,
  recordBytesAt,
  revisionOffsetAt,
  setRecordBytes,
  setRevisionOffset,
} from "./record.ts";
import { copyRecord, type Segment, type SegmentPool } from "./segment.ts";

const REVISION_OFFSET_MAX = 2 ** 32 - 1;
/** The least garbage for which a sweep starts. */
const GARBAGE_BYTES_MIN = 2_048;
/** Bytes that a sweep passes for each byte of new garbage. So it ends before the garbage has grown by another eighth of the log. */
const SWEPT_PER_GARBAGE_BYTE = 8;
/** A segment is rewritten if its garbage and the free end of its predecessor are at least this share of it. */
const WASTE_SHARE_MIN = 1 / 16;

export interface RecordOwner {
  /** Reports that the record at address `from` now lies at `at` of `segment`. */
  moved(from: number, segment: Segment, at: number): void;
  databaseAt(segment: Segment, at: number): number;
}

export class KeyLog {
  readonly #pool: SegmentPool;
  readonly #owner: RecordOwner;
  /** The segments in ascending order of `baseRevision`. */
  readonly #segments: Segment[] = [];
  #liveBytes = 0;
  #garbageBytes = 0;
  /** Index of the segment that the sweep looks at next; -1 while none runs. */
  #sweepAt = -1;
  #sweepBudgetBytes = 0;

  constructor(pool: SegmentPool, owner: RecordOwner) {
    this.#pool = pool;
    this.#owner = owner;
  }

  /** Appends a record with an empty value and without its key. It is the last one of the returned segment. */
  append(keyBytes: number, recordBytes: number, createdRevision: number, database: number): Segment {
    const segment = this.#segmentFor(this.#segments.length, recordBytes, createdRevision);
    const at = segment.take(recordBytes);
    initRecord(segment.view, at, keyBytes, recordBytes);
    setRevisionOffset(segment.view, at, createdRevision - segment.baseRevision);
    this.#liveBytes += recordBytes;
    if (database !== 0) countDatabaseKey(segment, database, 1);
    return segment;
  }

  remove(segment: Segment, at: number, database: number): void {
    if (database !== 0) countDatabaseKey(segment, database, -1);
    this.#discard(segment, at, recordBytesAt(segment.view, at));
    if (segment.liveBytes === 0 && segment !== this.#segments.at(-1))
      this.#release(this.#indexFor(segment.baseRevision));
  }

  /** Frees the end of a record's value area. */
  shrink(segment: Segment, at: number, recordBytes: number): void {
    const cutBytes = recordBytesAt(segment.view, at) - recordBytes;
    setRecordBytes(segment.view, at, recordBytes);
    this.#discard(segment, at + recordBytes, cutBytes);
  }

  /** Advances the sweep if one is due. May move any record. */
  compact(): void {
    if (this.#sweepAt < 0) {
      if (this.#garbageBytes < GARBAGE_BYTES_MIN || 4 * this.#garbageBytes < this.#liveBytes) return;
      this.#sweepAt = 0;
      this.#sweepBudgetBytes = 1;
    }
    while (this.#sweepBudgetBytes > 0 && this.#sweepAt < this.#segments.length) {
      const segment = this.#segments[this.#sweepAt] as Segment;
      const gapBytes = this.#sweepAt === 0 ? 0 : (this.#segments[this.#sweepAt - 1] as Segment).freeBytes;
      const wasteBytes = gapBytes + segment.usedBytes - segment.liveBytes;
      this.#sweepBudgetBytes -= segment.usedBytes;
      if (wasteBytes >= segment.usedBytes * WASTE_SHARE_MIN) this.#rewrite(segment);
      else this.#sweepAt++;
    }
    if (this.#sweepAt >= this.#segments.length) this.#sweepAt = -1;
  }

  /** Returns the segment in which the keys created after `revision` begin, unless they begin in the next one. */
  segmentAround(revision: number): Segment | undefined {
    return this.#segments[Math.max(0, this.#indexFor(revision))];
  }

  /** Returns the next segment that may have keys of `database`; 0 stands for all databases. */
  segmentAfter(segment: Segment, database: number): Segment | undefined {
    const segments = this.#segments;
    let index = this.#indexFor(segment.baseRevision) + 1;
    while (database !== 0 && index < segments.length && !segments[index]?.databaseKeys?.[database]) index++;
    return segments[index];
  }

  /**
   * Returns the revision after which the newest records with at least `share` of the live bytes were created. Reads the records of one
   * segment.
   */
  revisionBeforeNewest(share: number): number {
    let surplusBytes = -Math.max(1, share * this.#liveBytes);
    for (let index = this.#segments.length - 1; index >= 0; index--) {
      const { view, liveBytes, usedBytes, baseRevision } = this.#segments[index] as Segment;
      surplusBytes += liveBytes;
      for (let at = 0, bytes = 0; surplusBytes >= 0 && at < usedBytes; at += bytes) {
        bytes = recordBytesAt(view, at);
        if (placeAt(view, at) === DEAD) continue;
        surplusBytes -= bytes;
        if (surplusBytes < 0) return baseRevision + revisionOffsetAt(view, at) - 1;
      }
    }
    return 0;
  }

  /** Returns the index of the last segment whose base is at most `revision`; -1 if there is none. */
  #indexFor(revision: number): number {
    let low = 0;
    let high = this.#segments.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#segments[middle] as Segment).baseRevision <= revision) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Returns the segment before `index` if it can take the record; otherwise a new one, inserted at `index`. */
  #segmentFor(index: number, recordBytes: number, createdRevision: number): Segment {
    if (index > 0) {
      const last = this.#segments[index - 1] as Segment;
      if (last.freeBytes >= recordBytes && createdRevision - last.baseRevision <= REVISION_OFFSET_MAX)
        return last;
    }
    const segment = this.#pool.allocate(recordBytes, this.#liveBytes);
    segment.baseRevision = createdRevision;
    this.#segments.splice(index, 0, segment);
    return segment;
  }

  #discard(segment: Segment, at: number, bytes: number): void {
    markDead(segment.view, at, bytes);
    segment.generation++;
    segment.liveBytes -= bytes;
    this.#liveBytes -= bytes;
    this.#garbageBytes += bytes;
    this.#sweepBudgetBytes += SWEPT_PER_GARBAGE_BYTE * bytes;
  }

  #release(index: number): void {
    const [segment] = this.#segments.splice(index, 1) as [Segment];
    this.#garbageBytes -= segment.usedBytes;
    if (index < this.#sweepAt) this.#sweepAt--;
    this.#pool.release(segment);
  }

  /** Replaces the segment under the sweep: its live records go to the end of its predecessor, and the rest into new segments. */
  #rewrite(source: Segment): void {
    this.#segments.splice(this.#sweepAt, 1);
    const { view } = source;
    for (let at = 0, bytes = 0; at < source.usedBytes; at += bytes) {
      bytes = recordBytesAt(view, at);
      if (placeAt(view, at) === DEAD) continue;
      const createdRevision = source.baseRevision + revisionOffsetAt(view, at);
      const target = this.#segmentFor(this.#sweepAt, bytes, createdRevision);
      if (target.usedBytes === 0) this.#sweepAt++;
      const to = target.take(bytes);
      copyRecord(source, at, target, to, bytes);
      setRevisionOffset(target.view, to, createdRevision - target.baseRevision);
      const database = source.databaseKeys === null ? 0 : this.#owner.databaseAt(target, to);
      if (database !== 0) countDatabaseKey(target, database, 1);
      this.#owner.moved(source.addressOf(at), target, to);
    }
    this.#garbageBytes -= source.usedBytes - source.liveBytes;
    this.#pool.release(source);
  }
}

function countDatabaseKey(segment: Segment, database: number, change: 1 | -1): void {
  segment.databaseKeys ??= new Uint16Array(DATABASES);
  segment.databaseKeys[database] = (segment.databaseKeys[database] as number) + change;
}
