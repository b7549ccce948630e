/** The lists that enumerate the shards of a layout. Every replica has a shard map, so copies would take memory in the square of the shards. */
import {
  type GroupId,
  groupOfShard,
  type ShardId,
  SYSTEM_GROUP,
  shardId,
} from "../../foundation/base/ids.ts";
import { treeOrder } from "./shard-tree.ts";

/** A process needs a few layouts at a time. */
const KEPT_MAX = 16;

/** @see ShardSet, ShardMap */
export interface ShardLists {
  readonly ids: readonly ShardId[];
  readonly groups: readonly GroupId[];
  readonly allGroups: readonly GroupId[];
  readonly ordered: readonly ShardId[];
  /** By shard, its position in `ordered`. */
  readonly ranks: readonly number[];
}

const kept = new Map<string, ShardLists>();

export function shardLists(founding: number, count: number): ShardLists {
  const name = `${founding} ${count}`;
  const known = kept.get(name);
  if (known !== undefined) return known;
  const ids = Array.from({ length: count }, (_, shard) => shardId(shard));
  const groups = ids.map(groupOfShard);
  const ordered = treeOrder(founding, count);
  const ranks: number[] = [...ids];
  for (const [rank, shard] of ordered.entries()) ranks[shard] = rank;
  const lists = { ids, groups, allGroups: [SYSTEM_GROUP, ...groups], ordered, ranks };
  if (kept.size >= KEPT_MAX) kept.clear();
  kept.set(name, lists);
  return lists;
}
