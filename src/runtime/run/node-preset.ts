/** Converts presets and a founder's options to the parameters of `CONFIG SET`. */

import { POLICY, PRESET, type Preset, presetIn, presetText } from "../../fleet/cluster/settings/preset.ts";
import type { GivenNodeOptions } from "../../foundation/config/options.ts";
import { isPresetName, PRESETS } from "../../foundation/config/presets.ts";
import { POLICY_NAMES } from "../../servers/redis/server-settings.ts";

/** The inputs from which a node computes the values of a preset. */
export interface NodePreset {
  /** The preset that the node was started with. It applies while the cluster has none, except for its eviction policy. */
  readonly own: Preset | null;
  /** The memory limit that any preset gives this node. */
  readonly memoryBytes: number;
}

/** Returns the preset in `given`, with the changes by those options that should be equal on all nodes. */
export function givenPreset(given: GivenNodeOptions): Preset | null {
  const { preset: name, evictionPolicy, clusterEnabled, keyHash } = given;
  if (!isPresetName(name)) return null;
  const changes = new Map<string, string>();
  if (evictionPolicy !== undefined && evictionPolicy !== PRESETS[name].evictionPolicy)
    changes.set(POLICY, POLICY_NAMES[evictionPolicy]);
  if (clusterEnabled !== undefined && clusterEnabled !== defaultClusterEnabled(keyHash))
    changes.set("cluster-enabled", clusterEnabled);
  return { name, changes };
}

/** Slot ranges as shards are of use only to cluster clients. */
export function defaultClusterEnabled(keyHash: GivenNodeOptions["keyHash"]): "yes" | "no" {
  return keyHash === "crc16" ? "yes" : "no";
}

/** Returns the eviction policy of `preset`, as Redis names it. */
export function policyOfPreset(preset: Preset | null): string {
  return preset?.changes.get(POLICY) ?? POLICY_NAMES[PRESETS[preset?.name ?? "store"].evictionPolicy];
}

/**
 * Returns the setting that a founder with the preset `own` and the eviction policy `policy` adds to `config`, or null. What the cluster
 * or its backup has set remains, and a store does not become a cache.
 */
export function founderSetting(
  own: Preset | null,
  policy: string | undefined,
  config: ReadonlyMap<string, string>,
): readonly [name: string, value: string] | null {
  if (own !== null && !config.has(PRESET)) return [PRESET, presetText(own)];
  if (policy === undefined || config.has(POLICY)) return null;
  const preset = presetIn(config);
  return preset === null || (preset.name !== "store" && policyOfPreset(preset) !== policy)
    ? [POLICY, policy]
    : null;
}
