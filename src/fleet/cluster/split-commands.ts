/**
 * The steps of splits and merges in the cluster map. The number of shards doubles or halves until it reaches the target. Each doubling
 * begins in the map, and ends there when every shard has split and every child has a leader. Each halving begins there when every parent
 * has a copy of its child, and ends there when the children are no longer needed.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import { SHARDS_MAX } from "../../foundation/base/ids.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import {
  HALVINGS_MAX,
  halvingsIn,
  layoutVersionOf,
  shardCountIn,
} from "../../foundation/sharding/layout-version.ts";
import type { ShardLayout } from "../../foundation/sharding/shard-map.ts";
import { isDoubled, rootCountOf } from "../../foundation/sharding/shard-tree.ts";
import type { ClusterMap, SplitProgress } from "./cluster-map.ts";
import type {
  AdvanceMerge,
  DoubleShards,
  EndDoubling,
  FollowLayout,
  MapResult,
  SetShardTarget,
} from "./map-command.ts";
import { repairStateOf } from "./settings/repair-state.ts";
import { isRestoring } from "./settings/restore-state.ts";
import { ruleStateOf } from "./settings/rule-state.ts";

type Outcome = ClusterMap | Extract<MapResult, { type: "refused" }>;

/** Returns the split of `map`, or a completed split if the map has none. */
export function splitOf({ split, shardCount }: ClusterMap): SplitProgress {
  return split ?? { target: shardCount, isPaused: false, isDoubling: false };
}

/** Whether shards are splitting, or dividing their keys for the next doubling. */
export function isSplitting({ split, shardCount }: ClusterMap): boolean {
  if (split === undefined || split.mergePhase !== undefined) return false;
  return split.isDoubling || (!split.isPaused && split.target > shardCount);
}

/** Whether shards are merging, or will as soon as nothing else holds that up. */
export function isMerging(map: ClusterMap): boolean {
  return isMerge(map) && (map.split?.mergePhase !== undefined || map.split?.isPaused === false);
}

/** Whether the change that is in progress or paused is a merge. */
export function isMerge({ split, shardCount }: ClusterMap): boolean {
  return (
    split !== undefined && !split.isDoubling && (split.mergePhase !== undefined || split.target < shardCount)
  );
}

/** Counts the halvings that every shard has completed. */
export function settledHalvings({ halvings = 0, split }: ClusterMap): number {
  return split?.mergePhase === "halving" ? halvings - 1 : halvings;
}

/** The fields of the cluster map that say which shards serve requests. */
export interface MapLayout extends ShardLayout {
  readonly split?: Pick<SplitProgress, "isDoubling" | "mergePhase">;
}

/** Returns the layout by which requests are routed. */
export function servingLayout(map: MapLayout): ShardLayout {
  return layoutAt(map, servingVersion(map));
}

export function servingVersion({ shardCount, halvings = 0, split }: MapLayout): number {
  return layoutVersionOf(halvings, split?.mergePhase === "halving" ? shardCount / 2 : shardCount);
}

/** Returns the layout that the cluster of `map` has at `version`, as far as `map` tells. */
export function layoutAt(map: MapLayout, version: number): ShardLayout {
  const [shardCount, halvings] = [shardCountIn(version), halvingsIn(version)];
  const fewest = map.foundingShards ?? map.shardCount;
  return {
    shardCount,
    foundingShards: shardCount > fewest ? fewest : undefined,
    halvings: halvings === 0 ? undefined : halvings,
    keyHash: map.keyHash,
    keyRules: map.keyRules,
  };
}

/** Returns the lowest shard count that merges can reach. With crc16 it is the founding count: those slot ranges do not pair up. */
export function fewestShardsOf({ keyHash, foundingShards, shardCount }: ShardLayout): number {
  return keyHash === "crc16" ? (foundingShards ?? shardCount) : rootCountOf(shardCount);
}

/** Whether nothing else that the cluster is doing holds up the next halving. */
export function mayHalve(map: ClusterMap): boolean {
  const isRepairing = repairStateOf(map.shared).recovered.size > 0;
  return ruleStateOf(map.shared).next === null && !isRestoring(map) && !isRepairing;
}

/** Whether nothing else that the cluster is doing holds up the next doubling. */
export function mayDouble(map: ClusterMap): boolean {
  // A forced system group can be behind a doubling that the recovery has counted on, and must then repeat it.
  const recovered = [...repairStateOf(map.shared).recovered];
  const isRepairing = recovered.length > 0 && recovered.every((shard) => shard < map.shardCount);
  const awaitsRestore = isRestoring(map) && map.clusterVersion < STORED_SINCE.splitsInRestore;
  return ruleStateOf(map.shared).next === null && !awaitsRestore && !isRepairing;
}

export function setShardTarget(map: ClusterMap, { target, isPaused, mapVersion }: SetShardTarget): Outcome {
  const split = splitOf(map);
  if (target === split.target && (isPaused === split.isPaused || map.split === undefined)) return map;
  if (map.version !== mapVersion)
    return refused("map-changed", `the map has version ${map.version} now, not ${mapVersion}`);
  const least = map.clusterVersion < STORED_SINCE.shardMerges ? map.shardCount : fewestShardsOf(map);
  if (!isDoubled(least, target))
    return refused("bad-placement", `${map.shardCount} shards cannot become ${target}`);
  const { mergePhase, ...others } = split;
  const goesOn =
    mergePhase === "halving" || (mergePhase === "copying" && !isPaused && target < map.shardCount);
  return withSplit(map, { ...(goesOn ? split : others), target, isPaused });
}

export function doubleShards(map: ClusterMap, { from, hasHappened }: DoubleShards): Outcome {
  if (map.shardCount !== from) return map;
  const split = splitOf(map);
  const isDue = split.target > from && !split.isPaused && !split.isDoubling;
  if (2 * from > SHARDS_MAX || split.mergePhase === "halving" || (!hasHappened && !(isDue && mayDouble(map))))
    return refused("map-changed", "the shards cannot be doubled now");
  const generation = map.halvings === undefined ? {} : { generation: map.halvings };
  const children = map.shards.map(({ wanted }) => ({ founding: [], wanted, ...generation }));
  const doubled = {
    ...map,
    placementVersion: map.version + 1,
    shardCount: 2 * from,
    foundingShards: map.foundingShards ?? from,
    shards: [...map.shards, ...children],
  };
  return withSplit(doubled, {
    isPaused: split.isPaused,
    target: Math.max(split.target, 2 * from),
    isDoubling: true,
  });
}

export function endDoubling(map: ClusterMap, { shardCount }: EndDoubling): Outcome {
  if (map.shardCount !== shardCount || map.split?.isDoubling !== true) return map;
  return withSplit(map, { ...map.split, isDoubling: false });
}

export function advanceMerge(map: ClusterMap, { step, layoutVersion }: AdvanceMerge): Outcome {
  if (map.split === undefined || servingVersion(map) !== layoutVersion) return map;
  const { mergePhase, ...split } = map.split;
  if (step === "end")
    return mergePhase === "halving" ? withSplit(withShards(map, map.shardCount / 2), split) : map;
  if (step === "wait") return mergePhase === "copying" ? withSplit(map, split) : map;
  const halvings = (map.halvings ?? 0) + 1;
  const isNext = mergePhase === (step === "copy" ? undefined : "copying");
  if (!isNext || !isMerging(map) || !mayHalve(map) || halvings > HALVINGS_MAX)
    return refused("map-changed", "the shards cannot be halved now");
  return step === "copy"
    ? withSplit(map, { ...split, mergePhase: "copying" })
    : withSplit({ ...map, halvings }, { ...split, mergePhase: "halving" });
}

/** Moves the map to the shards' newer layout. Lagging shards catch up by themselves, and listed children hand over their keys. */
export function followLayout(map: ClusterMap, { layoutVersion }: FollowLayout): Outcome {
  const [shardCount, halvings] = [shardCountIn(layoutVersion), halvingsIn(layoutVersion)];
  if (halvings <= (map.halvings ?? 0) || !isDoubled(fewestShardsOf(map), shardCount)) return map;
  const split = { target: shardCount, isPaused: false, isDoubling: false };
  if (halvings === (map.halvings ?? 0) + 1 && 2 * shardCount === map.shardCount)
    return withSplit({ ...map, halvings }, { ...split, mergePhase: "halving" });
  // Further doublings follow one by one.
  const count = Math.min(shardCount, shardCountIn(servingVersion(map)));
  return withSplit({ ...withShards(map, count), halvings }, { ...split, target: count });
}

/** Returns `map` with its first `shardCount` shards. */
export function withShards({ foundingShards, ...map }: ClusterMap, shardCount: number): ClusterMap {
  return {
    ...map,
    ...(foundingShards !== undefined && foundingShards < shardCount ? { foundingShards } : {}),
    placementVersion: map.version + 1,
    shardCount,
    shards: map.shards.slice(0, shardCount),
  };
}

function withSplit({ split: _, ...map }: ClusterMap, split: SplitProgress): ClusterMap {
  const isComplete = !split.isDoubling && split.mergePhase === undefined && split.target === map.shardCount;
  return { ...map, version: map.version + 1, ...(isComplete ? {} : { split }) };
}

function refused(reason: "map-changed" | "bad-placement", message: string): Outcome {
  return { type: "refused", reason, message };
}
