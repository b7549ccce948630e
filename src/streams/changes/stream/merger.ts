/**
 * Merges the entries of all shards into one sequence of commits that splits no transaction. It does no I/O.
 *
 * Waiting until every shard has passed its part could take for ever under load, because some transaction is always half applied.
 * So a commit is delivered together with its parts, which are taken from further back in their queues. A part overtakes only groups
 * that came after its locks were taken and that change none of its keys.
 *
 * The child of a split is read as soon as its parent's split is received, and delivered only after that split. A merge is delivered
 * after all changes of its child, and in a batch of its own.
 * @see docs/decisions/0055-change-stream.md
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import {
  type ChangeRecord,
  type MergeRecord,
  mergedChildOf,
} from "../../../storage/shard/changes/change-record.ts";
import { nameOfTransaction } from "../../../storage/shard/transactions/transaction-id.ts";
import type { EntryFrame, RecordGroup } from "../format/entry-frame.ts";
import { type OpenTransaction, OpenTransactions } from "./open-transactions.ts";
import type { ShardPosition } from "./position.ts";
import type { Notice, ShardQueue } from "./shard-queue.ts";
import { ShardQueues } from "./shard-queues.ts";
import type { CommitEvent, StreamEvent } from "./stream-batch.ts";

const NO_SHARDS: readonly ShardId[] = [];

export class Merger {
  /** The newest round of barriers that has begun. */
  round = 0;
  /** The size of all that was delivered, as it was on the wire. */
  deliveredBytes = 0;
  /** The number of splits and merges that were delivered. */
  deliveredReshards = 0;
  /** Called when a merge that ends `child` has been delivered. */
  onMerged: (child: ShardId) => void = () => {};
  readonly #queues: ShardQueues;
  /** The queues that hold something. */
  readonly #filled = new Set<ShardQueue>();
  /** Shards whose next entries a transaction waits for. */
  readonly #wanted = new Set<ShardId>();
  /** The open transactions; null while transactions are not held together, because snapshots hide some of their pieces. */
  #open: OpenTransactions | null = null;

  constructor(start: readonly ShardPosition[]) {
    this.#queues = new ShardQueues(start);
  }

  get watermarks(): readonly ShardPosition[] {
    return this.#queues.watermarks;
  }

  /** The shard count of the layout that `shard` belongs to, after all received entries. */
  shardCountOf(shard: ShardId): number {
    return this.#queueOf(shard).shardCount;
  }

  get queuedBytes(): number {
    let bytes = 0;
    for (const queue of this.#filled) bytes += queue.bytes;
    return bytes;
  }

  /** Whether more of `shard` should be read, given that its queue is full at `bytesMax`. */
  wants(shard: ShardId, bytesMax: number): boolean {
    const { bytes, merge } = this.#queueOf(shard);
    return merge === null && (bytes < bytesMax || this.#wanted.has(shard));
  }

  /** Whether a merge can be delivered as the first event of a batch. */
  get isMergeDue(): boolean {
    return [...this.#filled].some((queue) => this.#isMergeDue(queue));
  }

  /** Whether delivery waits for entries of `shard` that have not been received. */
  lacksEntries(shard: ShardId): boolean {
    const queue = this.#queueOf(shard);
    const merge = this.#queues.mergeOf(queue);
    return merge === null || merge === queue.merge
      ? this.#wanted.has(shard)
      : queue.receivedSequence < merge.childSequence;
  }

  /** The merges that can never be delivered: changes of the child are lost, or the consumer has a later shard of that number. */
  get brokenMerges(): readonly MergeRecord[] {
    return [...this.#filled].flatMap(({ merge }) => {
      const child = merge && this.#queues.find(mergedChildOf(merge));
      const isWhole =
        child != null && merge?.childSequence !== 0 && child.receivedSequence < (merge?.sequence ?? 0);
      return merge === null || isWhole ? [] : merge;
    });
  }

  /** Whether `shard` was delivered up to `sequence`. True for an unknown shard, so check its ancestors first. */
  hasDelivered(shard: ShardId, sequence: number): boolean {
    return this.#queues.find(shard)?.hasDelivered(sequence) ?? true;
  }

  /** From now on, holds the pieces of a transaction back until all are there. No queue may hold a notice. */
  holdTransactions(): void {
    const open = new OpenTransactions();
    this.#open = open;
    for (const queue of this.#filled)
      for (const at of queue.entries.keys()) open.index(queue, at, this.round);
  }

  /** From now on, delivers everything as it comes. */
  releaseTransactions(): void {
    this.#open = null;
    this.#wanted.clear();
  }

  /**
   * Drops what is queued for `shard`, which continues with notices, and releases the transactions. Returns the children whose split is
   * dropped with it. They must be restarted too.
   */
  restart(shard: ShardId): readonly ShardId[] {
    this.releaseTransactions();
    this.#filled.delete(this.#queueOf(shard));
    this.#queues.restart(shard);
    const { birth } = this.#queueOf(shard);
    return this.#queues.pendingChildrenOf(shard).map((child) => {
      child.birth = birth;
      return child.shard;
    });
  }

  /** The restarted `shard` continues as one of `shardCount`. Returns the children that it has had meanwhile, which need notices too. */
  resize(shard: ShardId, shardCount: number): readonly ShardId[] {
    return this.#grow(this.#queueOf(shard), shardCount, null);
  }

  /** Returns the shards that `entry` splits off. They continue after its mark. */
  addEntry(entry: EntryFrame): readonly ShardId[] {
    const queue = this.#queueOf(entry.shard);
    queue.addEntry(entry);
    this.#filled.add(queue);
    this.#wanted.delete(entry.shard);
    this.#open?.index(queue, queue.entries.length - 1, this.round);
    const last = entry.groups.at(-1)?.records[0];
    if (last?.type === "merge") queue.merge = last;
    return last?.type === "split" ? this.#grow(queue, last.placement.shardCount, entry) : NO_SHARDS;
  }

  addNotice(shard: ShardId, notice: Notice): void {
    const queue = this.#queueOf(shard);
    queue.addNotice(notice);
    this.#filled.add(queue);
  }

  /** Every transaction that was decided before `round` began has its piece on `shard` at or before `sequence`. */
  addBarrier(shard: ShardId, round: number, sequence: number): void {
    this.#queueOf(shard).addBarrier(round, sequence);
  }

  /** Delivers one notice or group, and appends its event to `events` unless it is empty. Returns false if nothing can be delivered. */
  step(events: StreamEvent[]): boolean {
    for (const queue of this.#filled) if (this.#stepQueue(queue, events)) return true;
    for (const queue of this.#filled) {
      const cut = queue.birth === null && !queue.isAtMerge ? this.#closureOf(queue) : null;
      if (cut === null) continue;
      this.#deliverTogether(cut, events);
      return true;
    }
    return false;
  }

  #grow(parent: ShardQueue, shardCount: number, split: EntryFrame | null): readonly ShardId[] {
    const children = this.#queues.grow(parent, shardCount, split);
    // A shard that a forced recovery has undone may return before its end was delivered.
    for (const queue of this.#filled) if (children.includes(queue.shard)) this.#filled.delete(queue);
    return children;
  }

  #stepQueue(queue: ShardQueue, events: StreamEvent[]): boolean {
    if (queue.birth !== null) return false;
    const notice = queue.takeNotice();
    if (notice !== undefined) {
      if (notice.isLast === true) this.#queues.remove(queue.shard);
      events.push(notice.event);
      this.deliveredBytes += notice.bytes;
      this.#rotate(queue);
      return true;
    }
    if (queue.isAtMerge && (events.length > 0 || !this.#isMergeDue(queue))) return false;
    const entry = queue.entries[0] as EntryFrame;
    const tag = entry.groups[queue.offset]?.tag ?? null;
    const open = this.#open?.get(tag);
    if (open !== undefined && tag?.role === "part" && open.commit !== null) return false;
    if (open !== undefined && !this.#isReady(open, (shard, sequence) => this.hasDelivered(shard, sequence)))
      return false;
    let records = this.#takeGroup(queue);
    if (open !== undefined && tag?.role === "commit") records = records.concat(this.#takeParts(open));
    if (records.length > 0) events.push(commitOf(entry, tag && nameOfTransaction(tag.id), records));
    return true;
  }

  #isMergeDue({ merge, isAtMerge, birth, notices }: ShardQueue): boolean {
    if (merge === null || !isAtMerge || birth !== null || notices.length > 0) return false;
    return this.#queues.find(mergedChildOf(merge))?.hasDelivered(merge.childSequence) === true;
  }

  /** Whether all pieces of `open` are there or will never come, and `isReached` holds for what must precede its parts. */
  #isReady(open: OpenTransaction, isReached: (shard: ShardId, sequence: number) => boolean): boolean {
    if (open.commit === null) return this.#isAbsent(open, open.decider);
    let isReady = true;
    for (const shard of open.commit.participants) {
      const part = open.parts.get(shard);
      if (part === undefined ? !this.#isAbsent(open, shard) : !isReached(shard, part.after)) isReady = false;
    }
    return isReady;
  }

  /** Whether the missing piece on `shard` lies before the start or in a snapshot, or was lost in a forced recovery. If not, it is wanted. */
  #isAbsent(open: OpenTransaction, shard: ShardId): boolean {
    const queue = this.#queues.nearest(shard);
    if (queue.passedRound > open.round || this.#hasPassedMerge(queue, open)) return true;
    this.#wanted.add(queue.shard);
    return false;
  }

  /** Whether `queue` has received everything before a merge that `open` precedes. No barrier is passed while a merge waits. */
  #hasPassedMerge(queue: ShardQueue, open: OpenTransaction): boolean {
    const merge = this.#queues.mergeOf(queue);
    if (merge === null || (merge !== queue.merge && queue.receivedSequence < merge.childSequence))
      return false;
    const [holder = open.decider] = open.commit === null ? open.parts.keys() : [];
    return this.#queues.nearest(holder).shardCount > merge.placement.shardCount;
  }

  /** Passes the next group of `queue`, and returns its records unless they were delivered early. */
  #takeGroup(queue: ShardQueue): readonly ChangeRecord[] {
    const entry = queue.entries[0] as EntryFrame;
    const group: RecordGroup | undefined = entry.groups[queue.offset];
    const wasDelivered = group?.tag?.role === "part" && queue.early.delete(nameOfTransaction(group.tag.id));
    const open = this.#open?.get(group?.tag ?? null);
    if (open !== undefined) {
      open.parts.delete(queue.shard);
      if (group?.tag?.role === "commit" || (open.commit === null && open.parts.size === 0))
        this.#open?.delete(open);
    }
    this.deliveredBytes += entry.bytes / Math.max(1, entry.groups.length);
    queue.advance();
    if (group?.records[0]?.type === "split") this.#releaseChildren(queue.shard, entry.sequence);
    if (group?.records[0]?.type === "merge") this.#absorbChild(queue, group.records[0]);
    if (queue.offset === 0) this.#rotate(queue);
    return group === undefined || wasDelivered ? [] : group.records;
  }

  #absorbChild(parent: ShardQueue, merge: MergeRecord): void {
    const child = mergedChildOf(merge);
    this.deliveredReshards++;
    parent.merge = null;
    parent.shardCount = merge.placement.shardCount;
    this.#filled.delete(this.#queueOf(child));
    this.#wanted.delete(child);
    this.#queues.remove(child);
    this.onMerged(child);
  }

  #releaseChildren(parent: ShardId, sequence: number): void {
    this.deliveredReshards++;
    for (const child of this.#queues.pendingChildrenOf(parent))
      if (child.birth?.sequence === sequence) child.birth = null;
  }

  /** The records of the parts that their queues have not reached, which are marked as delivered. */
  #takeParts({ name, parts }: OpenTransaction): ChangeRecord[] {
    const records: (readonly ChangeRecord[])[] = [];
    for (const [shard, { entry, group }] of parts) {
      const queue = this.#queueOf(shard);
      if (queue.hasDelivered(entry.sequence)) continue;
      queue.early.add(name);
      queue.reach(entry);
      records.push(group.records);
    }
    return records.flat();
  }

  /**
   * The fewest whole entries that include the first one of `start` and can be delivered together; null if some piece is missing. This is
   * for queues that wait for each other, which takes a change to a locked key, such as the removal of a load guard.
   */
  #closureOf(start: ShardQueue): ReadonlyMap<ShardQueue, number> | null {
    const counts = new Map<ShardQueue, number>();
    const entries: EntryFrame[] = [];
    const include = (shard: ShardId, sequence: number): boolean => {
      const queue = this.#queueOf(shard);
      if (queue.birth !== null) include(queue.birth.parent, queue.birth.sequence);
      for (let at = counts.get(queue) ?? 0; (queue.entries[at]?.sequence ?? Infinity) <= sequence; at++) {
        entries.push(queue.entries[at] as EntryFrame);
        counts.set(queue, at + 1);
      }
      return true;
    };
    include(start.shard, (start.entries[0] as EntryFrame).sequence);
    for (const entry of entries)
      for (const { tag } of this.#queueOf(entry.shard).groupsLeft(entry)) {
        const open = this.#open?.get(tag);
        if (open?.commit != null) include(open.decider, open.commit.sequence);
        if (open !== undefined && !this.#isReady(open, include)) return null;
      }
    return counts;
  }

  #deliverTogether(counts: ReadonlyMap<ShardQueue, number>, events: StreamEvent[]): void {
    const records: (readonly ChangeRecord[])[] = [];
    const committed: OpenTransaction[] = [];
    let newest: EntryFrame | null = null;
    for (const [queue, count] of counts)
      for (const entry of queue.entries.slice(0, count)) {
        if (newest === null || entry.timeMs > newest.timeMs) newest = entry;
        while (queue.entries[0] === entry && !queue.isAtMerge) {
          const tag = entry.groups[queue.offset]?.tag ?? null;
          const open = this.#open?.get(tag);
          if (open !== undefined && tag?.role === "commit") committed.push(open);
          records.push(this.#takeGroup(queue));
        }
      }
    for (const open of committed) records.push(this.#takeParts(open));
    const all = records.flat();
    if (all.length > 0) events.push(commitOf(newest as EntryFrame, committed[0]?.name ?? null, all));
  }

  /** Moves `queue` to the back of the round robin, or removes it from there if it is empty. */
  #rotate(queue: ShardQueue): void {
    this.#filled.delete(queue);
    if (queue.entries.length > 0 || queue.notices.length > 0) this.#filled.add(queue);
  }

  #queueOf(shard: ShardId): ShardQueue {
    return this.#queues.find(shard) as ShardQueue;
  }
}

function commitOf(
  { timeMs }: EntryFrame,
  transaction: string | null,
  records: readonly ChangeRecord[],
): CommitEvent {
  return { type: "commit", timeMs, transaction, records };
}
