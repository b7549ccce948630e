/** A local copy of a cluster's shards that batches of the change stream keep up to date: values, versions, expiries and libraries. */
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import {
  type ChangeRecord,
  type MergeRecord,
  mergedChildOf,
  type SplitRecord,
} from "../../../storage/shard/changes/change-record.ts";
import type { Position } from "./position.ts";
import type { StreamBatch, StreamEvent } from "./stream-batch.ts";

export class Mirror {
  /** The position of the last batch. The shards may be read only while it is consistent. */
  position: Position | null = null;
  readonly #createShard: (shard: ShardId) => CacheMachine;
  readonly #shards = new Map<ShardId, CacheMachine>();

  /** `createShard` returns an empty machine with the command table and a script runner, which reads libraries and hashes the keys of a split. */
  constructor(createShard: (shard: ShardId) => CacheMachine) {
    this.#createShard = createShard;
  }

  /** Returns a shard's machine, valid until its next snapshot. Read it with `queryAt` and the wall clock, which hides expired keys. */
  shard(shard: ShardId): CacheMachine {
    let machine = this.#shards.get(shard);
    if (machine === undefined) {
      machine = this.#createShard(shard);
      this.#shards.set(shard, machine);
    }
    return machine;
  }

  /** The shards that have been used. */
  get shards(): Iterable<CacheMachine> {
    return this.#shards.values();
  }

  /** Takes over a shard that another mirror has built. */
  replace(shard: ShardId, machine: CacheMachine): void {
    this.#shards.set(shard, machine);
  }

  /** Throws `CREMA_PROTOCOL` if a record does not fit. The mirror then has no position, and must start again from a snapshot. */
  apply({ events, position }: Pick<StreamBatch, "events" | "position">): void {
    this.position = null;
    for (const event of events) this.applyEvent(event);
    this.position = position;
  }

  /** Applies one event without changing {@link position}, for a caller that selects events, such as a point-in-time restore. */
  applyEvent(event: StreamEvent): void {
    if (event.type === "snapshot-begin") this.#shards.delete(event.shard);
    else if (event.type === "commit" || event.type === "snapshot")
      for (const record of event.records) this.applyRecord(record);
  }

  applyRecord(record: ChangeRecord): void {
    if (record.type === "split") this.#split(record);
    else if (record.type === "merge") this.#merge(record);
    else this.shard(record.shard).applyRecord(record);
  }

  /** Divides the keys of a shard for `split` in a step of under a millisecond. Returns true once applying `split` takes no time. */
  prepareSplit({ shard, formerCount, placement }: Omit<SplitRecord, "type" | "sequence">): boolean {
    const { splitter } = this.shard(shard);
    // The shard has not reached this split yet, or has passed it.
    if ((splitter.count || placement.foundingShards) !== formerCount) return true;
    const doubled = { ...placement, shardCount: 2 * formerCount };
    splitter.divide(doubled);
    return splitter.isDividedFor(doubled);
  }

  /** As {@link prepareSplit}, for a merge that is the next record of both shards. */
  prepareMerge(merge: MergeRecord): boolean {
    return this.shard(merge.shard).merger.prepareCopy(this.shard(mergedChildOf(merge)).merger);
  }

  #merge(merge: MergeRecord): void {
    const child = mergedChildOf(merge);
    this.shard(merge.shard).merger.mergeCopy(this.shard(child).merger, merge.placement);
    this.#shards.delete(child);
  }

  #split({ shard, formerCount, placement }: SplitRecord): void {
    for (let shardCount = 2 * formerCount; shardCount <= placement.shardCount; shardCount *= 2) {
      const half = this.shard(shard).splitter.splitCopy({ ...placement, shardCount });
      const child = shardId(half.placement.shard);
      this.#shards.delete(child);
      this.shard(child).splitter.adopt(half);
    }
  }
}
