/**
 * The steps of a split in the cluster map. The number of shards doubles until it reaches the target. Each doubling begins in the map,
 * and ends there when every shard has split and every child has a leader.
 * @see docs/decisions/0062-shard-splits.md
 */
import { SINCE } from "../base/cluster-version.ts";
import { SHARDS_MAX } from "../base/ids.ts";
import { isDoubled } from "../placement/shard-tree.ts";
import type { ClusterMap, SplitProgress } from "./cluster-map.ts";
import type { DoubleShards, EndDoubling, MapResult, SetShardTarget } from "./map-command.ts";
import { repairStateOf } from "./settings/repair-state.ts";
import { isRestoring } from "./settings/restore-state.ts";
import { ruleStateOf } from "./settings/rule-state.ts";

type Outcome = ClusterMap | Extract<MapResult, { type: "refused" }>;

/** The split of `map`; for a map without one, a split that has nothing left to do. */
export function splitOf({ split, shardCount }: ClusterMap): SplitProgress {
  return split ?? { target: shardCount, isPaused: false, isDoubling: false };
}

/** Whether shards are splitting, or dividing their keys for the next doubling. */
export function isSplitting({ split }: ClusterMap): boolean {
  return split !== undefined && (split.isDoubling || !split.isPaused);
}

/** Whether nothing else that the cluster is doing holds up the next doubling. */
export function mayDouble(map: ClusterMap): boolean {
  // A forced system group can be behind a doubling that the recovery has counted on, and must then repeat it.
  const recovered = [...repairStateOf(map.shared).recovered];
  const isRepairing = recovered.length > 0 && recovered.every((shard) => shard < map.shardCount);
  const awaitsRestore = isRestoring(map) && map.clusterVersion < SINCE.splitsInRestore;
  return ruleStateOf(map.shared).next === null && !awaitsRestore && !isRepairing;
}

export function setShardTarget(map: ClusterMap, { target, isPaused, mapVersion }: SetShardTarget): Outcome {
  const split = splitOf(map);
  if (target === split.target && (isPaused === split.isPaused || map.split === undefined)) return map;
  if (map.version !== mapVersion)
    return refused("map-changed", `the map has version ${map.version} now, not ${mapVersion}`);
  if (!isDoubled(map.shardCount, target))
    return refused("bad-placement", `${map.shardCount} shards cannot be doubled to ${target}`);
  return withSplit(map, { ...split, target, isPaused });
}

export function doubleShards(map: ClusterMap, { from, hasHappened }: DoubleShards): Outcome {
  if (map.shardCount !== from) return map;
  const split = splitOf(map);
  const isDue = split.target > from && !split.isPaused && !split.isDoubling;
  if (2 * from > SHARDS_MAX || (!hasHappened && !(isDue && mayDouble(map))))
    return refused("map-changed", "the shards cannot be doubled now");
  const children = map.shards.map(({ wanted }) => ({ founding: [], wanted }));
  const doubled = {
    ...map,
    placementVersion: map.version + 1,
    shardCount: 2 * from,
    foundingShards: map.foundingShards ?? from,
    shards: [...map.shards, ...children],
  };
  return withSplit(doubled, { ...split, target: Math.max(split.target, 2 * from), isDoubling: true });
}

export function endDoubling(map: ClusterMap, { shardCount }: EndDoubling): Outcome {
  if (map.shardCount !== shardCount || map.split?.isDoubling !== true) return map;
  return withSplit(map, { ...map.split, isDoubling: false });
}

function withSplit({ split: _, ...map }: ClusterMap, split: SplitProgress): ClusterMap {
  const isComplete = !split.isDoubling && split.target === map.shardCount;
  return { ...map, version: map.version + 1, ...(isComplete ? {} : { split }) };
}

function refused(reason: "map-changed" | "bad-placement", message: string): Outcome {
  return { type: "refused", reason, message };
}
