/** The shared settings that say whether the cluster chooses its number of shards, and within which limits. */

import { SHARD_OPTIONS } from "../../../foundation/config/shard-options.ts";
import type { ShardLimits } from "../../placement/planner.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { PRESET } from "./preset.ts";
import { restoreSetting } from "./restore-state.ts";
import type { SettingChange } from "./shared-settings.ts";

const NAME = "shard-mode";
/** The value of this setting is five numbers, separated by commas. */
const LIMITS_NAME = "shard-limits";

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
  const [shardsMin = 0, shardsMax = 0, splitSizeBytes = 0, splitAfterMs = 0, mergeAfterMs = 0] = numbers;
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

/**
 * Returns the changes that give a cluster the automatic shards of a backup with the settings `restored`. The result is empty if the
 * cluster has a mode, or another number of shards than the default. In a backup without a mode, a preset stands for `auto`.
 */
export function restoredShardMode(
  map: ClusterMap,
  restored: readonly SettingChange[],
): readonly SettingChange[] {
  const isChosen = shardModeOf(map) !== undefined || map.shardCount !== SHARD_OPTIONS.shards.default;
  if (isChosen) return [];
  const stored = restored.filter(isShardSetting);
  const mode = stored.find(({ name }) => name === NAME)?.value;
  if (mode !== undefined) return mode === "auto" ? stored : [];
  return restored.some(({ kind, name }) => kind === "config" && name === PRESET)
    ? [shardModeChange("auto")]
    : [];
}
