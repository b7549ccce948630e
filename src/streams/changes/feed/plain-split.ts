/** Splits and merges as programs and exports see them, and how they follow a split. */

import { shardId } from "../../../foundation/base/ids.ts";
import type { ShardMapCache } from "../../../foundation/sharding/shard-map.ts";
import { childrenOf } from "../../../foundation/sharding/shard-tree.ts";
import {
  type MergeRecord,
  mergedChildOf,
  type SplitRecord,
} from "../../../storage/shard/changes/change-record.ts";
import { directOwnerAfterSplit } from "../../../storage/shard/split/split-routing.ts";
import { binaryFromBytes, binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { ShardMerge, ShardSplit } from "../change-feed.ts";

export function plainSplit({ shard, sequence, formerCount, placement }: SplitRecord): ShardSplit {
  const { shardCount, foundingShards = formerCount, keyHash = "xxhash64", rules } = placement;
  const children = childrenOf(shard, formerCount, shardCount);
  return { op: "split", shard, sequence, children, shardCount, foundingShards, keyHash, rules };
}

export function plainMerge(merge: MergeRecord): ShardMerge {
  const { shard, sequence, placement } = merge;
  return { op: "merge", shard, sequence, child: mergedChildOf(merge), shardCount: placement.shardCount };
}

/** @see ChangeFeed.shardAfter */
export function shardAfter(maps: ShardMapCache, split: ShardSplit, key: string | Uint8Array): number {
  const { shard, children, shardCount, foundingShards, rules } = split;
  const keyHash = split.keyHash === "crc16" ? "crc16" : undefined;
  const map = maps.of({ shardCount, foundingShards, keyHash, keyRules: rules });
  const name = typeof key === "string" ? binaryFromText(key) : binaryFromBytes(key);
  return directOwnerAfterSplit(map, shardId(shard), shardCount / 2 ** children.length, name);
}
