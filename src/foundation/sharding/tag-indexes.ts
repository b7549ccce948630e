/** The name of each shard's tag index. @see TAG_INDEX_PREFIX */
import { TAG_INDEX_PREFIX } from "../../foundation/base/computed-keys.ts";
import { SHARDS_MAX, type ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "./shard-map.ts";

/** Bounds the search for names. If a placement rule keeps all names off some shard, that shard uses the first name. */
const TRIES_PER_SHARD = 64;

const namesByMap = new WeakMap<ShardMap, ReadonlyMap<ShardId, string>>();

/** The lowest-numbered name that belongs to `shard`. After a split, the parent's name is therefore that of one of the halves. */
export function tagIndexOf(map: ShardMap, shard: ShardId): string {
  return (namesByMap.get(map) ?? findNames(map)).get(shard) ?? nameOf(0);
}

/** The names of all indexes that may exist, including those of shards that have merged. */
export function allTagIndexes(map: ShardMap): readonly string[] {
  let most = map.count;
  for (let left = map.layout.halvings ?? 0; left > 0 && 2 * most <= SHARDS_MAX; left--) most *= 2;
  const widest = most === map.count ? map : map.doubledTo(most);
  return [...new Set(widest.ids.map((shard) => tagIndexOf(widest, shard)))];
}

function findNames(map: ShardMap): ReadonlyMap<ShardId, string> {
  const names = new Map<ShardId, string>();
  for (let number = 0; names.size < map.count && number < TRIES_PER_SHARD * map.count; number++) {
    const shard = map.shardOf(nameOf(number));
    if (!names.has(shard)) names.set(shard, nameOf(number));
  }
  namesByMap.set(map, names);
  return names;
}

function nameOf(number: number): string {
  return `${TAG_INDEX_PREFIX}{${number}}`;
}
