/**
 * The position of one watcher. Its flow knows how far each shard has come, including the changes of other keys. The watcher has come
 * equally far, except on the shards that have unread changes. An older position would soon lie before the history of a busy shard.
 *
 * Invariant: a watch that resumes at the position yields exactly the unread changes, in order for each key, or fails.
 */
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { ChildStart, Place, WatchChange } from "./watch-feed.ts";
import type { Revisions } from "./watch-topic.ts";

export class WatchProgress {
  /** The revision of each shard up to which all changes were yielded or precede the watch; null while they are unknown. */
  #revisions: Record<number, number> | null;
  /** The revisions of the unread changes before `end`, by shard, so that each change is examined once. The feed limits their number. */
  #unread: { end: Place; readonly byShard: Map<ShardId, BoundedQueue<number>> } | null = null;
  /** The splits that the watcher has not passed, oldest first. */
  #splits: readonly ChildStart[] = [];
  /** The number of the feed's changes before the last merge. The flow's revisions lack the child to which those may belong. */
  #mergedAt = 0;

  constructor(from: Revisions) {
    this.#revisions = Object.keys(from).length > 0 ? { ...from } : null;
  }

  get revisions(): Revisions | null {
    return this.#revisions;
  }

  /** Notes that the flow has begun to follow the children of a split. */
  split(children: readonly ChildStart[]): void {
    this.#splits = this.#splits.concat(children);
    this.#passSplits();
  }

  /** Notes that the flow has dropped a merged child while the feed ended at `end`. */
  merged(end: Place): void {
    this.#mergedAt = end.number;
  }

  /** Notes that the watcher has read `change`, and is now at `place`. */
  yielded(change: WatchChange, place: Place): void {
    if (this.#unread?.end === place) this.#unread = null;
    this.#unread?.byShard.get(change.shard)?.shift();
    if (this.#revisions !== null) this.#revisions[change.shard] = change.revision;
    if (this.#splits.length > 0) this.#passSplits();
  }

  /** Advances as far as the unread changes after `place` allow. The feed has all changes up to `reached`. */
  advance(place: Place, reached: Revisions): void {
    if (place.number < this.#mergedAt) return;
    const revisions: Record<number, number> = { ...reached };
    this.#indexUnread(place);
    for (const [shard, unread] of this.#unread?.byShard ?? []) {
      const first = unread.at(0);
      if (first !== undefined) revisions[shard] = first - 1;
    }
    // A resumed watch reads a child after its parent's earlier changes only if the position omits that child.
    const omitted = new Set<ShardId>();
    this.#splits = this.#splits.filter(({ parent, child, revision }) => {
      const isAhead = omitted.has(parent) || (revisions[parent] ?? revision) < revision;
      if (isAhead) omitted.add(child);
      return isAhead;
    });
    for (const child of omitted) delete revisions[child];
    this.#revisions = revisions;
  }

  /** Releases the unread changes. The revisions remain. */
  close(): void {
    this.#unread = null;
  }

  #indexUnread(place: Place): void {
    if (place.following === null) return;
    this.#unread ??= { end: place, byShard: new Map() };
    const unread = this.#unread;
    for (let next = unread.end.following; next !== null; next = unread.end.following) {
      const { shard, revision } = next.item.change;
      const queue = unread.byShard.get(shard) ?? new BoundedQueue<number>(Number.POSITIVE_INFINITY);
      queue.push(revision);
      unread.byShard.set(shard, queue);
      unread.end = next.place;
    }
  }

  /** Adds the children whose splits the watcher has passed. A resumed watch would start an omitted one with its next change. */
  #passSplits(): void {
    const revisions = this.#revisions;
    if (revisions === null) return;
    this.#splits = this.#splits.filter(({ parent, child, revision }) => {
      const isPassed = (revisions[parent] ?? 0) >= revision;
      if (isPassed) revisions[child] = Math.max(revisions[child] ?? 0, revision);
      return !isPassed;
    });
  }
}
