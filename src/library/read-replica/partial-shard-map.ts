/**
 * The shard map of a copy in which only some shards have split or merged. It has the shards of the finest layout. Those that do not exist
 * are empty, and their keys are found in an ancestor.
 */

import type { ShardId } from "../../foundation/base/ids.ts";
import { type HashModulo, type ShardLayout, ShardMap } from "../../foundation/sharding/shard-map.ts";
import { parentOf } from "../../foundation/sharding/shard-tree.ts";
import { INHERITED, type ShardPosition } from "../../streams/changes/stream/position.ts";

export class PartialShardMap extends ShardMap {
  /** The map once all shards have split. */
  readonly whole: ShardMap;
  /** By shard, the shard that holds its keys. */
  readonly #holders: ShardId[] = [];

  /** `shards` holds the entries of a stream position, one for each shard of `layout`. */
  constructor(layout: ShardLayout, hashModulo: HashModulo, shards: readonly ShardPosition[]) {
    super(layout, hashModulo);
    this.whole = new ShardMap(layout, hashModulo);
    for (const shard of this.ids) {
      const parent =
        shards[shard] === INHERITED ? parentOf(shard, layout.foundingShards ?? this.count) : null;
      this.#holders.push(parent === null ? shard : this.holderOf(parent));
    }
  }

  holderOf(shard: ShardId): ShardId {
    return this.#holders[shard] as ShardId;
  }

  override shardOf(key: string): ShardId {
    return this.holderOf(super.shardOf(key));
  }

  override shardOfKeyIn(text: string, start: number, end: number): ShardId {
    return this.holderOf(super.shardOfKeyIn(text, start, end));
  }

  /** Routes a script without keys to a shard that exists, because an empty shard has no function libraries. */
  override shardOfKeylessScript(name: string): ShardId {
    return this.holderOf(super.shardOfKeylessScript(name));
  }
}
