/** The backlog: the frames of recent log entries, per shard, within one byte limit for the whole node. */
import { Buffer } from "node:buffer";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { Mark } from "../format/entry-frame.ts";
import { LARGE_ENTRY_KEEP_MS, type LargeEntry } from "./large-entry.ts";

const SEGMENT_BYTES_MIN = 2 * 1024;
const SEGMENT_BYTES_MAX = 256 * 1024;
/** A segment is at most this fraction of the limit, so that dropping one loses little. */
const SEGMENTS_MIN = 64;
/** Heap memory of one frame in the lists of its segment. */
const FRAME_OVERHEAD_BYTES = 32;

/**
 * Large entries take memory only once their keys have changed again, so they have limits of their own. The newest ones are kept whatever their
 * size, and older ones up to a multiple of the backlog's limit.
 */
const LARGE_ENTRIES = Object.freeze({ countMin: 2, backlogs: 4 });

/** Consecutive frames of one shard. */
export interface FrameRun {
  readonly bytes: Buffer;
  readonly sequences: number[];
  readonly checks: number[];
  /** The offset behind each frame. */
  readonly ends: number[];
}

interface Segment extends FrameRun {
  readonly log: ChangeLog;
  /** If set, this is the only entry of the segment, and `bytes` is empty. */
  readonly large?: LargeEntry;
}

/** Where a mark lies in a log. `ahead`: this replica has not reached it. `forked`: it belongs to another history. */
export type MarkStatus = "held" | "ahead" | "compacted" | "forked";

/** The memory of all logs of a node. The oldest segments are dropped first. */
export class BacklogMemory {
  readonly bytesMax: number;
  bytes = 0;
  /** Receives the frames after `after` that `log` drops for lack of memory. They are valid only during the call. */
  onTrim: (log: ChangeLog, after: Mark, frames: FrameRun) => void = () => {};
  /** The segments of all logs, in order of creation. */
  readonly #segments = new Set<Segment>();
  #spare: Buffer | null = null;

  /** The segments of large entries in order of creation, each with the timer that drops it. */
  readonly #large = new Map<Segment, Timer>();
  readonly #clock: Pick<Clock, "setTimer">;

  constructor(bytesMax: number, clock: Pick<Clock, "setTimer">) {
    this.bytesMax = bytesMax;
    this.#clock = clock;
  }

  /** Takes the segment of a large entry, which its log already has. */
  addLarge(segment: Segment): void {
    this.#segments.add(segment);
    this.#scheduleExpiry(segment);
    let bytes = [...this.#large.keys()].reduce((sum, { large }) => sum + (large?.bytes ?? 0), 0);
    for (const oldest of this.#large.keys()) {
      if (this.#large.size <= LARGE_ENTRIES.countMin || bytes <= LARGE_ENTRIES.backlogs * this.bytesMax)
        break;
      bytes -= oldest.large?.bytes ?? 0;
      this.#dropThrough(oldest);
    }
  }

  #scheduleExpiry(segment: Segment): void {
    const large = segment.large as LargeEntry;
    large.wasRead = false;
    const expire = (): void => (large.wasRead ? this.#scheduleExpiry(segment) : this.#dropThrough(segment));
    this.#large.set(segment, this.#clock.setTimer(LARGE_ENTRY_KEEP_MS, expire));
  }

  #dropThrough(segment: Segment): void {
    while (this.#segments.has(segment)) segment.log.dropOldest();
  }

  /** A segment for at least `neededBytes`, twice as large as the previous one of the log if the limit allows. */
  allocate(log: ChangeLog, neededBytes: number, previousBytes: number): Segment {
    const usual = Math.min(2 * previousBytes, SEGMENT_BYTES_MAX, Math.floor(this.bytesMax / SEGMENTS_MIN));
    const size = Math.max(neededBytes, usual, SEGMENT_BYTES_MIN);
    const bytes = this.#spare?.length === size ? this.#spare : Buffer.allocUnsafeSlow(size);
    this.#spare = null;
    const segment = { log, bytes, sequences: [], checks: [], ends: [] };
    this.#segments.add(segment);
    return segment;
  }

  release(segment: Segment): void {
    this.#segments.delete(segment);
    this.#large.get(segment)?.cancel();
    this.#large.delete(segment);
    const isReusable = this.#segments.size > 0 && segment.bytes.length <= SEGMENT_BYTES_MAX;
    this.#spare = isReusable ? segment.bytes : null;
  }

  trim(): void {
    while (this.bytes > this.bytesMax) this.#victim().trimOldest();
  }

  /**
   * Chooses the log to trim. Spares the frames that writers wait for, and a log that a consumer will need after a
   * large entry while it takes at most half of the limit.
   */
  #victim(): ChangeLog {
    for (const { log, sequences } of this.#segments) {
      const isHeld = log.heldAfter !== null && (sequences.at(-1) as number) > log.heldAfter;
      const isNeeded = this.#hasLargeReader(log);
      if (!isHeld && (!isNeeded || 2 * log.bytes > this.bytesMax)) return log;
    }
    const [oldest] = this.#segments;
    return (oldest as Segment).log;
  }

  #hasLargeReader(log: ChangeLog): boolean {
    for (const segment of this.#large.keys()) if (segment.log === log && segment.large?.wasRead) return true;
    return false;
  }
}

/** One frame for each data entry after {@link base}, without a gap. */
export class ChangeLog {
  /** The oldest mark from which a consumer can continue. */
  base: Mark;
  /** As {@link base}, for a consumer that accepts large entries. All large entries lie between the two marks. */
  #largeBase: Mark;
  head: Mark;
  bytes = 0;
  /** The lowest sequence that a consumer with `slowsWriters` has read up to, or null if there is no such consumer. */
  heldAfter: number | null = null;
  readonly #memory: BacklogMemory;
  readonly #segments: Segment[] = [];
  /** The sequence of a first mark whose check may differ from that of other replicas, or null. */
  readonly #uncertainSequence: number | null;

  constructor(memory: BacklogMemory, base: Mark, isBaseCertain = true) {
    this.#uncertainSequence = isBaseCertain ? null : base.sequence;
    this.#memory = memory;
    this.base = base;
    this.#largeBase = base;
    this.head = base;
  }

  /** Whether other replicas may not recognise {@link head}. The next entry ends that. */
  get isHeadUncertain(): boolean {
    return this.head.sequence === this.#uncertainSequence;
  }

  /** Copies `frame`, which belongs to the entry at `mark`. */
  append(mark: Mark, frame: Uint8Array): void {
    let segment = this.#segments.at(-1);
    let start = segment?.ends.at(-1) ?? 0;
    if (segment === undefined || start + frame.length > segment.bytes.length) {
      segment = this.#memory.allocate(this, frame.length, segment?.bytes.length ?? 0);
      this.#segments.push(segment);
      this.#count(segment.bytes.length);
      start = 0;
    }
    segment.bytes.set(frame, start);
    segment.sequences.push(mark.sequence);
    segment.checks.push(mark.check);
    segment.ends.push(start + frame.length);
    this.#count(FRAME_OVERHEAD_BYTES);
    this.head = mark;
    this.#memory.trim();
  }

  /** As {@link append}. For a consumer that takes no large entries, it has the effect of {@link restartAt}. */
  appendLarge(mark: Mark, large: LargeEntry): void {
    const segment = {
      log: this,
      bytes: Buffer.alloc(0),
      sequences: [mark.sequence],
      checks: [mark.check],
      ends: [0],
      large,
    };
    this.#segments.push(segment);
    this.#count(FRAME_OVERHEAD_BYTES);
    this.base = mark;
    this.head = mark;
    this.#memory.addLarge(segment);
  }

  /** The entry after `sequence`, if it is a large one. */
  largeAfter(sequence: number): LargeEntry | undefined {
    return sequence < this.base.sequence ? this.#segments[this.#segmentAfter(sequence)]?.large : undefined;
  }

  /** Drops all frames and continues after `mark`. */
  restartAt(mark: Mark): void {
    while (this.#segments.length > 0) this.dropOldest();
    this.base = mark;
    this.#largeBase = mark;
    this.head = mark;
  }

  /** Drops the oldest segment, after offering it to {@link BacklogMemory.onTrim}. */
  trimOldest(): void {
    const segment = this.#segments[0] as Segment;
    if (segment.large === undefined) this.#memory.onTrim(this, this.#largeBase, segment);
    this.dropOldest();
  }

  dropOldest(): void {
    const segment = this.#segments.shift() as Segment;
    this.#largeBase = {
      sequence: segment.sequences.at(-1) as number,
      check: segment.checks.at(-1) as number,
    };
    if (this.#largeBase.sequence > this.base.sequence) this.base = this.#largeBase;
    this.#count(-segment.bytes.length - segment.ends.length * FRAME_OVERHEAD_BYTES);
    this.#memory.release(segment);
  }

  statusOf({ sequence, check }: Mark, takesLargeEntries = false): MarkStatus {
    const base = takesLargeEntries ? this.#largeBase : this.base;
    if (sequence > this.head.sequence) return "ahead";
    if (sequence < base.sequence) return "compacted";
    if (sequence === base.sequence) {
      if (check === base.check) return "held";
      // An uncertain check proves no fork. Another replica may know the mark.
      return sequence === this.#uncertainSequence ? "compacted" : "forked";
    }
    const { sequences, checks } = this.#segments[this.#segmentAfter(sequence - 1)] as Segment;
    const at = firstAbove(sequences, sequence - 1);
    return sequences[at] === sequence && checks[at] === check ? "held" : "forked";
  }

  /** Views of the whole frames after `sequence` and before any large entry: at least one frame if there is any, else about `bytesMax`. Valid until the next append. */
  framesAfter(sequence: number, bytesMax: number): Uint8Array[] {
    const runs: Uint8Array[] = [];
    let room = bytesMax;
    for (let index = this.#segmentAfter(sequence); index < this.#segments.length && room > 0; index++) {
      const { bytes, sequences, ends, large } = this.#segments[index] as Segment;
      if (large !== undefined) break;
      const start = ends[firstAbove(sequences, sequence) - 1] ?? 0;
      const end = ends[firstAbove(ends, start + room - 1)] ?? (ends.at(-1) as number);
      runs.push(bytes.subarray(start, end));
      room -= end - start;
    }
    return runs;
  }

  /** The memory of the segments that hold frames after `sequence`. */
  bytesAfter(sequence: number): number {
    let bytes = 0;
    for (const { bytes: buffer, ends } of this.#segments.slice(this.#segmentAfter(sequence)))
      bytes += buffer.length + ends.length * FRAME_OVERHEAD_BYTES;
    return bytes;
  }

  /** The first segment with a frame after `sequence`. Consumers are usually near the end. */
  #segmentAfter(sequence: number): number {
    return this.#segments.findLastIndex(({ sequences }) => (sequences.at(-1) as number) <= sequence) + 1;
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#memory.bytes += bytes;
  }
}

/** The index of the first number above `bound` in an ascending list, or its length. */
function firstAbove(numbers: readonly number[], bound: number): number {
  let low = 0;
  for (let high = numbers.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((numbers[middle] as number) > bound) high = middle;
    else low = middle + 1;
  }
  return low;
}
