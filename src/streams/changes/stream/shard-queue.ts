/** The entries and notices of one shard that a consumer has received and not delivered yet. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { MergeRecord } from "../../../storage/shard/changes/change-record.ts";
import type { EntryFrame, Mark, RecordGroup } from "../format/entry-frame.ts";
import type { Watermark } from "./position.ts";
import type { StreamEvent } from "./stream-batch.ts";

/** An event that is not from the log. `mark`: the shard's watermark once it is delivered. */
export interface Notice {
  readonly event: StreamEvent;
  readonly bytes: number;
  readonly mark: Mark | null;
  /** The shard no longer exists once this is delivered. */
  readonly isLast?: boolean;
}

/** The entry of its parent at which a shard begins. */
export interface Birth {
  readonly parent: ShardId;
  readonly sequence: number;
}

export class ShardQueue {
  readonly shard: ShardId;
  /** The shard count of the layout that this shard belongs to, after all received splits and all delivered merges. */
  shardCount: number;
  /** The merge with which the received entries end. Nothing more is read until it is delivered. */
  merge: MergeRecord | null = null;
  /** The parent's entry that must be delivered before anything in this queue; null once it has been. */
  birth: Birth | null;
  /** The queued notices, which are delivered before all entries. */
  notices: Notice[] = [];
  entries: EntryFrame[] = [];
  bytes = 0;
  /** The last wholly delivered entry, or null while the shard has no usable state. */
  delivered: Mark | null;
  /** Groups of the first entry that were delivered. */
  offset: number;
  /** Transactions whose parts were delivered before their entries. */
  readonly early: Set<string>;
  /** The furthest entry of which something was delivered, if that is beyond {@link delivered}. */
  #furthest: Mark | null;
  /** The sequence of the last received entry, or -1 while the shard has no usable state. */
  receivedSequence: number;
  /** Barriers that the received entries have not reached yet: the oldest, and perhaps the newest. */
  #barriers: { readonly round: number; readonly sequence: number }[] = [];
  /** The newest round whose barrier the received entries have reached. */
  passedRound = 0;

  constructor(shard: ShardId, watermark: Watermark | null, shardCount: number, birth: Birth | null = null) {
    this.shard = shard;
    this.shardCount = shardCount;
    this.birth = birth;
    this.delivered = watermark;
    this.offset = watermark?.ahead?.groups ?? 0;
    this.early = new Set(watermark?.ahead?.transactions);
    this.#furthest = watermark?.ahead ?? null;
    this.receivedSequence = watermark?.sequence ?? -1;
  }

  get watermark(): Watermark | null {
    if (this.delivered === null) return null;
    const { sequence, check } = this.delivered;
    if (this.#furthest === null) return { sequence, check, ahead: null };
    const ahead = { sequence: this.#furthest.sequence, check: this.#furthest.check };
    return { sequence, check, ahead: { ...ahead, groups: this.offset, transactions: [...this.early] } };
  }

  hasDelivered(sequence: number): boolean {
    return this.birth === null && this.delivered !== null && this.delivered.sequence >= sequence;
  }

  /** Whether the next group is the merge. */
  get isAtMerge(): boolean {
    return this.merge !== null && this.entries[0]?.groups[this.offset]?.records[0] === this.merge;
  }

  addEntry(entry: EntryFrame): void {
    this.entries.push(entry);
    this.bytes += entry.bytes;
    this.#received(entry.sequence);
  }

  addNotice(notice: Notice): void {
    this.notices.push(notice);
    this.bytes += notice.bytes;
    if (notice.mark !== null) this.#received(notice.mark.sequence);
  }

  addBarrier(round: number, sequence: number): void {
    this.#barriers.splice(1, 1, { round, sequence });
    this.#received(this.receivedSequence);
  }

  takeNotice(): Notice | undefined {
    const notice = this.notices.shift();
    if (notice === undefined) return undefined;
    this.bytes -= notice.bytes;
    this.delivered = notice.mark;
    return notice;
  }

  /** Passes the next group of the first entry, and the entry after its last group. */
  advance(): void {
    const entry = this.entries[0] as EntryFrame;
    if (++this.offset < entry.groups.length) {
      this.reach(entry);
      return;
    }
    this.entries.shift();
    this.bytes -= entry.bytes;
    this.offset = 0;
    this.delivered = { sequence: entry.sequence, check: entry.check };
    if (this.#furthest !== null && this.#furthest.sequence <= entry.sequence) this.#furthest = null;
  }

  /** Records that a part of `entry` was delivered. */
  reach(entry: Mark): void {
    if (entry.sequence > (this.#furthest?.sequence ?? -1)) this.#furthest = entry;
  }

  /** The undelivered groups of `entry`, which is in this queue. */
  groupsLeft(entry: EntryFrame): readonly RecordGroup[] {
    return entry === this.entries[0] ? entry.groups.slice(this.offset) : entry.groups;
  }

  #received(sequence: number): void {
    this.receivedSequence = sequence;
    for (
      let [first] = this.#barriers;
      first !== undefined && first.sequence <= sequence;
      [first] = this.#barriers
    ) {
      this.passedRound = first.round;
      this.#barriers.shift();
    }
  }
}
