/**
 * The log of one replica, held in memory from its base on. The base is the position of the state machine's
 * checkpoint: entries at or below it are gone, and only its index and term are known. This class orders
 * entries. Which of them are durable, committed or applied is tracked elsewhere. Entries are held by
 * reference, and their data is never copied or read here.
 */
import { assert, brokenInvariant } from "../../foundation/base/assert.ts";
import { type LogIndex, logIndex, type Term } from "../../foundation/base/ids.ts";
import type { Entry } from "./entry.ts";

/** Counted for each entry besides its data, so that a million empty entries are not free. */
export const ENTRY_OVERHEAD_BYTES = 32;

/** The bytes of one entry, for every limit in bytes. */
export function entryBytes(entry: Entry): number {
  return entry.kind === "data" ? ENTRY_OVERHEAD_BYTES + entry.data.length : ENTRY_OVERHEAD_BYTES;
}

/** Invariants: indexes are contiguous from the base on, and terms never fall. @see Raft Figure 3, Log Matching */
export class RaftLog {
  /** The index of the last entry that was compacted. Only this class sets it. */
  baseIndex: LogIndex;
  #baseTerm: Term;
  #entries: Entry[] = [];
  /**
   * For each entry, the bytes of the log up to and including it, counted from the first base. Sums are
   * differences of these.
   */
  #bytesUpTo: number[] = [];
  #bytesAtBase = 0;
  /** The end of the log, and {@link bytesThrough} there. Every round reads them, so they are kept instead of computed. Only this class sets them. */
  lastIndex: LogIndex;
  lastTerm: Term;
  #bytesAtEnd = 0;

  constructor(baseIndex: LogIndex, baseTerm: Term) {
    this.lastIndex = baseIndex;
    this.lastTerm = baseTerm;
    this.baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
  }

  get baseTerm(): Term {
    return this.#baseTerm;
  }

  /** Bytes of all entries held. */
  get bytes(): number {
    return this.#bytesAtEnd - this.#bytesAtBase;
  }

  /** The term of the entry at `index`; null if unknown, below the base or beyond the end. */
  termAt(index: number): Term | null {
    if (index === this.lastIndex) return this.lastTerm;
    if (index === this.baseIndex) return this.#baseTerm;
    return this.#at(index - this.baseIndex - 1)?.term ?? null;
  }

  /** Whether this log holds an entry (or its base) with this index and term. */
  holds(index: LogIndex, term: Term): boolean {
    return this.termAt(index) === term;
  }

  /** Whether a log that ends in (`lastTerm`, `lastIndex`) is at least as up to date as this one. @see Raft §5.4.1 */
  isCoveredBy(lastIndex: LogIndex, lastTerm: Term): boolean {
    return isAtLeast(lastTerm, lastIndex, this.lastTerm, this.lastIndex);
  }

  /** Adds one entry at the end. */
  append(entry: Entry): void {
    if (entry.index !== this.lastIndex + 1)
      throw brokenInvariant("entries are appended without gaps", { index: entry.index });
    if (entry.term < this.lastTerm)
      throw brokenInvariant("terms in a log never fall", {
        index: entry.index,
        term: entry.term,
      });
    this.#bytesAtEnd += entryBytes(entry);
    this.#bytesUpTo.push(this.#bytesAtEnd);
    this.#entries.push(entry);
    this.lastIndex = entry.index;
    this.lastTerm = entry.term;
  }

  /** Drops the entries at and above `index`. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.baseIndex && index <= this.lastIndex, "a truncation lies within the log", { index });
    const kept = index - this.baseIndex - 1;
    this.#entries.length = kept;
    this.#bytesUpTo.length = kept;
    this.lastIndex = logIndex(index - 1);
    this.lastTerm = this.#at(kept - 1)?.term ?? this.#baseTerm;
    this.#bytesAtEnd = this.bytesThrough(this.lastIndex);
  }

  /** Entries `from` .. `to`, fewer if they exceed `bytesMax`, but at least one. */
  slice(from: number, to: number, bytesMax: number): Entry[] {
    if (from <= this.baseIndex || to > this.lastIndex)
      throw brokenInvariant("a slice lies within the log", { from, to });
    if (from > to) return [];
    const first = from - this.baseIndex - 1;
    if (from === to) return [this.#entries[first] as Entry];
    const limit = this.bytesThrough(from - 1) + bytesMax;
    let low = first + 1;
    let high = to - this.baseIndex;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#bytesUpTo[middle - 1] as number) <= limit) low = middle;
      else high = middle - 1;
    }
    return this.#entries.slice(first, low);
  }

  /** Bytes of the entries above `after` up to and including `to`. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    return (to === this.lastIndex ? this.#bytesAtEnd : this.bytesThrough(to)) - this.bytesThrough(after);
  }

  /**
   * The last index <= `index` whose term is <= `term`, or the base. Both sides of a failed consistency check
   * use it to skip a whole conflicting term at once. @see Raft §5.3
   */
  lastIndexWithin(index: number, term: Term): LogIndex {
    let low = 0;
    let high = Math.max(0, Math.min(index, this.lastIndex) - this.baseIndex);
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#entries[middle - 1] as Entry).term <= term) low = middle;
      else high = middle - 1;
    }
    return logIndex(this.baseIndex + low);
  }

  /** Moves the base up to `index` and returns the entries up to there, which it drops. */
  compactTo(index: LogIndex): Entry[] {
    const term = this.termAt(index);
    assert(term !== null, "the new base lies within the log", { index });
    const dropped = index - this.baseIndex;
    this.#bytesAtBase = this.bytesThrough(index);
    this.#bytesUpTo = this.#bytesUpTo.slice(dropped);
    this.baseIndex = index;
    this.#baseTerm = term;
    return this.#entries.splice(0, dropped);
  }

  /** Replaces the log by an empty one after a snapshot at (`baseIndex`, `baseTerm`). */
  reset(baseIndex: LogIndex, baseTerm: Term): void {
    this.#entries = [];
    this.#bytesUpTo = [];
    this.#bytesAtBase = 0;
    this.#bytesAtEnd = 0;
    this.lastIndex = baseIndex;
    this.lastTerm = baseTerm;
    this.baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
  }

  /**
   * Reading an array before its beginning would make V8 stop optimizing this line for good
   * (docs/internals/profiling.md).
   */
  #at(position: number): Entry | undefined {
    return position < 0 ? undefined : this.#entries[position];
  }

  /** Returns the bytes of all entries up to `index`, including compacted ones. The count restarts when a snapshot replaces the log. */
  bytesThrough(index: number): number {
    const position = index - this.baseIndex - 1;
    return position < 0 ? this.#bytesAtBase : (this.#bytesUpTo[position] as number);
  }
}

/** Whether the log end (`term`, `index`) is at least as up to date as the other one. @see Raft §5.4.1 */
export function isAtLeast(term: Term, index: LogIndex, otherTerm: Term, otherIndex: LogIndex): boolean {
  return term > otherTerm || (term === otherTerm && index >= otherIndex);
}
