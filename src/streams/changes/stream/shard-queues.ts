/**
 * The queues of the shards that a consumer knows. It begins with the shards of its position or of the founding, and learns of others
 * only from their parents, never from the cluster map. So the known shards always hold each key exactly once.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { childrenOf, countAtBirth, parentOf, rootCountOf } from "../../../foundation/sharding/shard-tree.ts";
import { type MergeRecord, mergedChildOf } from "../../../storage/shard/changes/change-record.ts";
import type { Mark } from "../format/entry-frame.ts";
import { INHERITED, type ShardPosition, shardCountAt } from "./position.ts";
import { ShardQueue } from "./shard-queue.ts";

export class ShardQueues {
  /** The fewest shards that merges can leave. */
  readonly #rootCount: number;
  /** The queues, indexed by shard, with holes for unknown shards. */
  readonly #queues: (ShardQueue | undefined)[] = [];

  constructor(start: readonly ShardPosition[]) {
    this.#rootCount = rootCountOf(start.length);
    for (const shard of shardsOf({ shardCount: start.length }).ids) {
      const watermark = start[shard] ?? null;
      if (watermark !== INHERITED)
        this.#queues[shard] = new ShardQueue(shard, watermark, shardCountAt(start, shard));
    }
  }

  /** All queues, in ascending order of their shards. */
  get all(): readonly ShardQueue[] {
    return this.#queues.filter((queue) => queue !== undefined);
  }

  /** The shards' positions, in the smallest layout that has every shard whose birth was delivered. */
  get watermarks(): readonly ShardPosition[] {
    const last = this.#queues.findLast((queue) => queue?.birth === null) as ShardQueue;
    return Array.from({ length: countAtBirth(last.shard, this.#rootCount) }, (_, shard) => {
      const queue = this.#queues[shard];
      return queue?.birth === null ? queue.watermark : INHERITED;
    });
  }

  find(shard: ShardId): ShardQueue | undefined {
    return this.#queues[shard];
  }

  /** The queue of `shard`; for an unknown shard, that of the ancestor whose entries will announce it, or that has absorbed it. */
  nearest(shard: ShardId): ShardQueue {
    return this.#queues[shard] ?? this.nearest(parentOf(shard, this.#rootCount) as ShardId);
  }

  /** Replaces the queue of `shard` by an empty one without a watermark. */
  restart(shard: ShardId): void {
    const { shardCount, birth } = this.nearest(shard);
    this.#queues[shard] = new ShardQueue(shard, null, shardCount, birth);
  }

  /**
   * `parent` is one of `shardCount` shards now. Adds and returns the children that this implies. They continue after the entry at
   * `split`, once that is delivered; with null they have no watermark, and wait only for the birth of `parent`.
   */
  grow(parent: ShardQueue, shardCount: number, split: Mark | null): readonly ShardId[] {
    const children = childrenOf(parent.shard, parent.shardCount, shardCount);
    parent.shardCount = shardCount;
    for (const child of children) {
      const watermark = split && { sequence: split.sequence, check: split.check, ahead: null };
      const birth = split === null ? parent.birth : { parent: parent.shard, sequence: split.sequence };
      this.#queues[child] = new ShardQueue(child, watermark, countAtBirth(child, this.#rootCount), birth);
    }
    return children;
  }

  /** The children of `parent` whose birth has not been delivered. */
  pendingChildrenOf(parent: ShardId): readonly ShardQueue[] {
    return this.all.filter(({ birth }) => birth?.parent === parent);
  }

  /** The merge that `queue` takes part in, as parent or as child, if the parent has received it. */
  mergeOf({ shard, merge }: ShardQueue): MergeRecord | null {
    const parent = parentOf(shard, this.#rootCount);
    const ofParent = parent === null ? null : (this.#queues[parent]?.merge ?? null);
    return merge ?? (ofParent !== null && mergedChildOf(ofParent) === shard ? ofParent : null);
  }

  remove(shard: ShardId): void {
    this.#queues[shard] = undefined;
  }
}
