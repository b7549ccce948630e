/**
 * A filter of fixed size for the keys that a history changes after their snapshot. It may report any other key too, which only costs
 * time and an entry in the index of `final-records.ts`.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import { childrenOf } from "../../../foundation/sharding/shard-tree.ts";
import { type ChangeRecord, mergedChildOf } from "../../../storage/shard/changes/change-record.ts";

const HASH_BITS = 23;

export class ChangedKeys {
  readonly #shards = new Set<ShardId>();
  #bits: Uint8Array | null = null;
  /** Whether all keys count as changed, because a flush or a second snapshot removes keys without naming them. */
  #hasAll = false;

  get isEmpty(): boolean {
    return this.#bits === null && !this.#hasAll;
  }

  mayHave(key: string): boolean {
    if (this.#hasAll || this.#bits === null) return this.#hasAll;
    const bit = hashOf(key);
    return ((this.#bits[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  beginSnapshot(shard: ShardId): void {
    this.#hasAll ||= this.#shards.has(shard);
    this.#shards.add(shard);
  }

  /** Adds the keys that `record`, which is from a commit, changes. */
  note(record: ChangeRecord): void {
    if (record.type === "clear") this.#hasAll = true;
    else if (record.type === "merge") this.#shards.delete(mergedChildOf(record));
    else if (record.type === "split") {
      const { shard, formerCount, placement } = record;
      for (const child of childrenOf(shard, formerCount, placement.shardCount)) this.beginSnapshot(child);
    } else if ("key" in record && !this.#hasAll) {
      const bit = hashOf(record.key);
      this.#bits ??= new Uint8Array(2 ** HASH_BITS / 8);
      this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] as number) | (1 << (bit & 7));
    }
  }
}

/** FNV-1a, folded. */
function hashOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> HASH_BITS)) & (2 ** HASH_BITS - 1);
}
