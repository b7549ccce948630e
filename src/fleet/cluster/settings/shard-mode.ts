/** The shared settings that say whether the cluster chooses its number of shards, and within which limits. */

import { SHARD_OPTIONS } from "../../../foundation/config/shard-options.ts";
import type { ShardLimits } from "../../placement/planner.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { restoreSetting } from "./restore-state.ts";
import type { SettingChange } from "./shared-settings.ts";

const NAME = "shard-mode";
/** The value of this setting is five numbers, separated by commas. */
const LIMITS_NAME = "shard-limits";
/** Releases up to 0.9.0 stored this split size as their default, so it shows no choice of an operator. */
const FORMER_SPLIT_SIZE_BYTES = 2 ** 30;

/** With `auto`, the cluster chooses the number of shards. With `pinned`, an operator has fixed it. */
export type ShardMode = "auto" | "pinned";

/** Returns the stored mode, or undefined if it was never set. In that case the members' flags decide. */
export function shardModeOf(map: Pick<ClusterMap, "shared"> | null): ShardMode | undefined {
  const mode = map?.shared?.restore.get(NAME);
  return mode === "auto" || mode === "pinned" ? mode : undefined;
}

export function shardModeChange(mode: ShardMode): SettingChange {
  return restoreSetting(NAME, mode);
}

/** Returns the stored options of `--shards auto`, or undefined if none were stored. */
export function shardLimitsOf(map: Pick<ClusterMap, "shared">): ShardLimits | undefined {
  const numbers = map.shared?.restore.get(LIMITS_NAME)?.split(",").map(Number);
  if (numbers === undefined) return undefined;
  const [shardsMin = 0, shardsMax = 0, size = 0, splitAfterMs = 0, mergeAfterMs = 0] = numbers;
  const splitSizeBytes = size === FORMER_SPLIT_SIZE_BYTES ? SHARD_OPTIONS.splitSizeBytes.default : size;
  return { shardsMin, shardsMax, splitSizeBytes, splitAfterMs, mergeAfterMs };
}

/** Returns the change that stores `limits`, or an empty list if `map` has them already. */
export function shardLimitsChanges(
  map: Pick<ClusterMap, "shared">,
  limits: ShardLimits,
): readonly SettingChange[] {
  const { shardsMin, shardsMax, splitSizeBytes, splitAfterMs, mergeAfterMs } = limits;
  const value = [shardsMin, shardsMax, splitSizeBytes, splitAfterMs, mergeAfterMs].join();
  return map.shared?.restore.get(LIMITS_NAME) === value ? [] : [restoreSetting(LIMITS_NAME, value)];
}

/** Whether `entry` holds the mode or its limits. */
export function isShardSetting({ kind, name }: SettingChange): boolean {
  return kind === "restore" && (name === NAME || name === LIMITS_NAME);
}

/** Returns the change that gives a cluster the limits among the `restored` settings of a backup, unless it has chosen its own. */
export function restoredShardLimits(
  map: Pick<ClusterMap, "shared">,
  restored: readonly SettingChange[],
): readonly SettingChange[] {
  const own = Object.entries(shardLimitsOf(map) ?? {}) as [keyof ShardLimits, number][];
  if (own.some(([name, value]) => value !== SHARD_OPTIONS[name].default)) return [];
  return restored.filter((entry) => isShardSetting(entry) && entry.name === LIMITS_NAME);
}
