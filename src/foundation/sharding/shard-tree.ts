/**
 * How shards descend from the shards of the founding. Doubling `n` shards turns shard `i` into `i` and its child `i + n`, and halving
 * reverses that. These results must never change: they decide where stored data is found.
 * @see docs/decisions/0062-splits-and-merges.md
 */
// @public
import { type ShardId, shardId } from "../../foundation/base/ids.ts";

/** Whether `count` is `founding` doubled zero or more times. */
export function isDoubled(founding: number, count: number): boolean {
  const factor = count / founding;
  return Number.isInteger(factor) && factor >= 1 && (factor & (factor - 1)) === 0;
}

/** The fewest shards that halving `count` can leave. */
export function rootCountOf(count: number): number {
  return count / (count & -count);
}

/** The number of shards when `shard` came into being. */
export function countAtBirth(shard: ShardId, founding: number): number {
  let count = founding;
  while (count <= shard) count *= 2;
  return count;
}

/** The shard that `shard` was split from; null for a shard of the founding. */
export function parentOf(shard: ShardId, founding: number): ShardId | null {
  return shard < founding ? null : shardId(shard - countAtBirth(shard, founding) / 2);
}

/** The shards of a layout of `count` that hold the keys which `shard` held in a layout of `formerCount`. The first is `shard`. */
export function heirsOf(shard: ShardId, formerCount: number, count: number): ShardId[] {
  return Array.from({ length: count / formerCount }, (_, at) => shardId(shard + at * formerCount));
}

/** As {@link heirsOf}, but `count` may also be smaller than `formerCount`. */
export function holdersOf(shard: ShardId, formerCount: number, count: number): ShardId[] {
  const common = Math.min(formerCount, count);
  return heirsOf(shardId(shard % common), common, count);
}

/** Whether `shard` does not exist among `count` shards, and `holder` has its keys. */
export function isHeldBy(shard: ShardId, holder: ShardId, count: number): boolean {
  return shard !== holder && shard % count === holder;
}

/** The last shard that had the keys of all `shards`, which descend from one shard and are among `count`; undefined for none. */
export function commonAncestorOf(shards: readonly ShardId[], count: number): ShardId | undefined {
  const [first] = shards;
  if (first === undefined) return undefined;
  let modulus = count;
  while (modulus > 1 && shards.some((shard) => shard % modulus !== first % modulus)) modulus /= 2;
  return shardId(first % modulus);
}

/** All shards, each followed by its descendants. Slot ranges and scans have this order, which a split only refines. */
export function treeOrder(founding: number, count: number): readonly ShardId[] {
  let order = Array.from({ length: founding }, (_, shard) => shardId(shard));
  for (let half = founding; half < count; half *= 2)
    order = order.flatMap((shard) => [shard, shardId(shard + half)]);
  return order;
}

/** The shards that split off `shard` itself while its number of shards grows from `formerCount` to `count`, the oldest first. */
export function childrenOf(shard: ShardId, formerCount: number, count: number): ShardId[] {
  const children: ShardId[] = [];
  for (let half = formerCount; half < count; half *= 2) children.push(shardId(shard + half));
  return children;
}
