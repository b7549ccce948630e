/**
 * What each replica on this node holds, and all of them together. Told of every applied entry, so that a limit is
 * noticed in the turn in which it is passed, at the cost of a few subtractions.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Holding } from "./capacity-limits.ts";
import type { HeldBytes } from "./memory-headroom.ts";

export class ShardHoldings implements Holding, HeldBytes {
  readonly #shards = new Map<
    ShardId,
    { bytes: number; entries: number; heapBytes: number; indexBytes: number }
  >();
  /** The total includes the ordered indexes. The size of a shard does not, because its leader may have no index. */
  bytes = 0;
  indexBytes = 0;
  entries = 0;
  heapBytes = 0;

  get replicaCount(): number {
    return this.#shards.size;
  }

  /** The replica of `shard` now holds this much. */
  update(shard: ShardId, bytes: number, entries: number, heapBytes: number, indexBytes = 0): void {
    let before = this.#shards.get(shard);
    if (before === undefined) {
      before = { bytes: 0, entries: 0, heapBytes: 0, indexBytes: 0 };
      this.#shards.set(shard, before);
    }
    this.bytes += bytes - before.bytes + indexBytes - before.indexBytes;
    this.indexBytes += indexBytes - before.indexBytes;
    before.indexBytes = indexBytes;
    this.entries += entries - before.entries;
    this.heapBytes += heapBytes - before.heapBytes;
    before.bytes = bytes;
    before.entries = entries;
    before.heapBytes = heapBytes;
  }

  /** Forgets the replicas that are not among `present`: they were closed. */
  keepOnly(present: ReadonlySet<ShardId>): void {
    for (const [shard, { bytes, entries, heapBytes, indexBytes }] of this.#shards) {
      if (present.has(shard)) continue;
      this.#shards.delete(shard);
      this.bytes -= bytes + indexBytes;
      this.indexBytes -= indexBytes;
      this.entries -= entries;
      this.heapBytes -= heapBytes;
    }
  }

  of(shard: ShardId): Holding | undefined {
    return this.#shards.get(shard);
  }

  shards(): Iterable<ShardId> {
    return this.#shards.keys();
  }

  all(): IterableIterator<[ShardId, Holding]> {
    return this.#shards.entries();
  }
}
