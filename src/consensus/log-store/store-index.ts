/**
 * Knows where in the sequence of records everything lies that is still needed: each group's checkpoints, its
 * term and vote, and the entries after its oldest checkpoint. The index is in memory and built from record
 * headers alone, while writing and while reading.
 *
 * Invariant: replaying the records from `liveFrom`, or from any earlier one, gives the same result as
 * replaying all records that ever were. So records before `liveFrom` may be dropped at any time, from the
 * front.
 */

import { type GroupId, type LogIndex, logIndex, type Term, term } from "../../foundation/base/ids.ts";
import type { HardState } from "../raft/ready.ts";
import type { Tombstone } from "../raft/tombstone.ts";
import type { Votes } from "./lasting-changes.ts";
import type { LogPosition, SectionHeader } from "./store-record.ts";

/** Entries `first` .. `last` of a group, in the record `at`. */
export interface Segment {
  readonly at: number;
  readonly first: LogIndex;
  readonly last: LogIndex;
  /** Term of the last entry that the record holds of this group. */
  readonly lastTerm: Term;
  readonly bytes: number;
  /** The sum of the bytes of the group's earlier segments, from an arbitrary origin. */
  readonly offset: number;
}

/** A checkpoint, and the record that names it. */
export interface CheckpointAt {
  readonly at: number;
  readonly base: LogPosition;
}

export interface IndexedGroup {
  /** Oldest first. Empty if the group's first record was not among those that were read. */
  readonly checkpoints: readonly CheckpointAt[];
  readonly hardState: HardState;
  /** The record that holds it; 0 if none was read. */
  readonly hardStateAt: number;
  /** Ascending. Contiguous from the oldest checkpoint on, unless records are missing. */
  readonly segments: readonly Segment[];
}

interface GroupState {
  checkpoints: CheckpointAt[];
  hardState: HardState;
  hardStateAt: number;
  segments: Segment[];
}

/** Whose records are the oldest ones. */
export type Holder =
  | { readonly type: "node" }
  | { readonly type: "tombstone"; readonly group: GroupId }
  | { readonly type: "group"; readonly group: GroupId };

const NO_HARD_STATE: HardState = Object.freeze({ term: term(0), vote: null, commit: logIndex(0) });

export class StoreIndex {
  readonly #checkpointsKept: number;
  readonly #groups = new Map<GroupId, GroupState>();
  readonly #tombstones = new Map<GroupId, { readonly at: number; readonly tombstone: Tombstone }>();
  #nodeAt = 0;
  #firstSequence = 1;
  /** The offset of each record from `firstSequence` on, in bytes of all records that were noted. */
  #offsets: number[] = [];
  #endOffset = 0;

  /**
   * `checkpointsKept`: how many checkpoints are kept per group, with the log since the oldest. At least 1.
   */
  constructor(checkpointsKept: number) {
    this.#checkpointsKept = checkpointsKept;
  }

  /** 0 if nothing was ever written. */
  get lastSequence(): number {
    return this.#firstSequence + this.#offsets.length - 1;
  }

  get firstSequence(): number {
    return this.#firstSequence;
  }

  /** Bytes of all records that were not dropped. */
  get totalBytes(): number {
    return this.bytesFrom(this.#firstSequence);
  }

  /** Approximate bytes of the sections with entries that are still needed. */
  get liveBytes(): number {
    let bytes = 0;
    for (const { segments } of this.#groups.values()) bytes += bytesOfSegments(segments, 0);
    return bytes;
  }

  /** The record that holds the node's own data; 0 if there is none. */
  get nodeAt(): number {
    return this.#nodeAt;
  }

  get groups(): ReadonlyMap<GroupId, IndexedGroup> {
    return this.#groups;
  }

  tombstoneOf(group: GroupId): Tombstone | null {
    return this.#tombstones.get(group)?.tombstone ?? null;
  }

  tombstones(): { readonly group: GroupId; readonly tombstone: Tombstone }[] {
    return [...this.#tombstones].map(([group, { tombstone }]) => ({ group, tombstone }));
  }

  /** Adds the next record. The first one says where the sequence starts. */
  note(
    sequence: number,
    recordBytes: number,
    sections: readonly { readonly header: SectionHeader; readonly bytes: number }[],
  ): void {
    if (this.#offsets.length === 0) this.#firstSequence = sequence;
    this.#offsets.push(this.#endOffset);
    this.#endOffset += recordBytes;
    for (const { header, bytes } of sections) this.#noteSection(sequence, header, bytes);
  }

  /**
   * Votes that were stored beside the log, which may have lost them. Votes of removed groups do not count.
   */
  recall(votes: Votes): void {
    for (const [group, { term, vote }] of votes) {
      const state = this.#groups.get(group);
      if (state === undefined || term < state.hardState.term) continue;
      const given = term === state.hardState.term ? (state.hardState.vote ?? vote) : vote;
      state.hardState = { ...state.hardState, term, vote: given };
    }
  }

  /** The first record that is still needed, or the next one to be written if none is. */
  liveFrom(): number {
    let from = this.lastSequence + 1;
    if (this.#nodeAt > 0) from = this.#nodeAt;
    for (const { at } of this.#tombstones.values()) from = Math.min(from, at);
    for (const group of this.#groups.values()) from = Math.min(from, firstOf(group));
    return from;
  }

  /** Who needs records before `sequence`. */
  holdersBefore(sequence: number): Holder[] {
    const holders: Holder[] = [];
    if (this.#nodeAt > 0 && this.#nodeAt < sequence) holders.push({ type: "node" });
    for (const [group, { at }] of this.#tombstones)
      if (at < sequence) holders.push({ type: "tombstone", group });
    for (const [group, state] of this.#groups)
      if (firstOf(state) < sequence) holders.push({ type: "group", group });
    return holders;
  }

  /** The records before `sequence` are gone. */
  dropped(sequence: number): void {
    this.#offsets.splice(0, sequence - this.#firstSequence);
    this.#firstSequence = sequence;
  }

  /**
   * Keeps only the newest `count` checkpoints of a group, with the log since. No record says so, and a replay may therefore find the
   * older ones again. It uses them only if the newer ones are damaged.
   */
  keepNewest(group: GroupId, count: number): void {
    const state = this.#groups.get(group);
    if (state !== undefined) keepNewest(state, count);
  }

  /** Bytes of the records from `sequence` on. */
  bytesFrom(sequence: number): number {
    return this.#endOffset - (this.#offsets[Math.max(0, sequence - this.#firstSequence)] ?? this.#endOffset);
  }

  /** The record at which the newest `bytes` bytes start. */
  sequenceBehind(bytes: number): number {
    if (bytes <= 0) return this.lastSequence + 1;
    const older = partitionPoint(this.#offsets, (offset) => offset <= this.#endOffset - bytes);
    return this.#firstSequence + Math.max(0, older - 1);
  }

  #noteSection(at: number, header: SectionHeader, bytes: number): void {
    switch (header.type) {
      case "node":
        this.#nodeAt = at;
        return;
      case "remove":
        this.#groups.delete(header.group);
        this.#tombstones.set(header.group, { at, tombstone: header.tombstone });
        return;
      case "checkpoint":
        this.#noteCheckpoint(this.#groupOf(header.group), at, header.base);
        return;
      case "group":
        this.#noteGroup(this.#groupOf(header.group), at, header, bytes);
    }
  }

  #groupOf(group: GroupId): GroupState {
    let state = this.#groups.get(group);
    if (state === undefined) {
      state = { checkpoints: [], hardState: NO_HARD_STATE, hardStateAt: 0, segments: [] };
      this.#groups.set(group, state);
    }
    return state;
  }

  #noteGroup(
    state: GroupState,
    at: number,
    header: Extract<SectionHeader, { type: "group" }>,
    bytes: number,
  ): void {
    const { base, hardState, entries, first, lastTerm } = header;
    if (base !== null) {
      state.checkpoints = [{ at, base }];
      state.segments = [];
    }
    if (hardState !== null) {
      state.hardState = hardState;
      state.hardStateAt = at;
    }
    if (entries === 0) return;
    truncate(state.segments, first);
    const previous = state.segments.at(-1);
    const offset = previous === undefined ? 0 : previous.offset + previous.bytes;
    state.segments.push({ at, first, last: logIndex(first + entries - 1), lastTerm, bytes, offset });
  }

  #noteCheckpoint(state: GroupState, at: number, base: LogPosition): void {
    const newest = state.checkpoints.at(-1);
    // Without an older checkpoint, the records before this one were dropped, so the group starts here.
    if (newest !== undefined && base.index <= newest.base.index) return;
    state.checkpoints.push({ at, base });
    keepNewest(state, this.#checkpointsKept);
  }
}

function keepNewest(state: GroupState, count: number): void {
  state.checkpoints = state.checkpoints.slice(-count);
  state.segments.splice(0, segmentAfter(state.segments, state.checkpoints[0]?.base.index ?? 0));
}

/** Returns the position of the first segment with an entry after `index`, or the number of segments. */
export function segmentAfter(segments: readonly Segment[], index: number): number {
  return partitionPoint(segments, ({ last }) => last <= index);
}

/** Returns the bytes of the segments from `position` on. */
export function bytesOfSegments(segments: readonly Segment[], position: number): number {
  const [first, last] = [segments[position], segments.at(-1)];
  return first === undefined || last === undefined ? 0 : last.offset + last.bytes - first.offset;
}

/** Returns the number of leading items for which `isBefore` holds. It must hold for no later item. */
function partitionPoint<Item>(items: readonly Item[], isBefore: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The end of a group's log, as voters compare logs. */
export function endOfLog({ segments, checkpoints }: IndexedGroup): LogPosition {
  const segment = segments.at(-1);
  if (segment !== undefined) return { index: segment.last, term: segment.lastTerm };
  return checkpoints.at(-1)?.base ?? { index: logIndex(0), term: term(0) };
}

/** Returns the first record that a group needs. */
export function firstOf({ checkpoints, segments, hardStateAt }: IndexedGroup): number {
  let first = segments[0]?.at ?? Number.POSITIVE_INFINITY;
  if (hardStateAt > 0) first = Math.min(first, hardStateAt);
  for (const { at } of checkpoints) first = Math.min(first, at);
  return first;
}

/** Removes entries at and above `first`, which are replaced. */
function truncate(segments: Segment[], first: LogIndex): void {
  for (let last = segments.at(-1); last !== undefined && last.last >= first; last = segments.at(-1)) {
    segments.pop();
    if (last.first < first) segments.push({ ...last, last: logIndex(first - 1) });
  }
}
