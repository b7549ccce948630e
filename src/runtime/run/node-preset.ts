/** What a preset means for one node, expressed in the parameters of `CONFIG SET`. */

import type { Preset } from "../../fleet/cluster/settings/preset.ts";
import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import type { GivenNodeOptions } from "../../foundation/config/options.ts";
import { isPresetName, PRESETS } from "../../foundation/config/presets.ts";
import { POLICY_NAMES } from "../../servers/redis/server-settings.ts";

/** The inputs from which a node computes the values of a preset. */
export interface NodePreset {
  /** The preset that the node was started with. It applies while the cluster has none. */
  readonly own: Preset | null;
  /** The memory limit that any preset gives this node. */
  readonly memoryBytes: number;
}

/** Returns the preset in `given`, with the changes by those options that should be equal on all nodes. */
export function givenPreset(given: GivenNodeOptions): Preset | null {
  const { preset: name, evictionPolicy, clusterEnabled, readLeases } = given;
  if (!isPresetName(name)) return null;
  const changes = new Map<string, string>();
  if (evictionPolicy !== undefined && evictionPolicy !== PRESETS[name].evictionPolicy)
    changes.set("maxmemory-policy", POLICY_NAMES[evictionPolicy]);
  if (clusterEnabled !== undefined && clusterEnabled !== PRESETS[name].clusterEnabled)
    changes.set("cluster-enabled", clusterEnabled);
  if (readLeases === true) changes.set(READ_LEASES, "yes");
  return { name, changes };
}

/** Returns the parameters that `preset` sets on a node whose derived memory limit is `memoryBytes`. */
export function presetValues({ name, changes }: Preset, memoryBytes: number): ReadonlyMap<string, string> {
  const { evictionPolicy, clusterEnabled } = PRESETS[name];
  return new Map([
    ["maxmemory-policy", POLICY_NAMES[evictionPolicy]],
    ["cluster-enabled", clusterEnabled],
    ["maxmemory", String(memoryBytes)],
    ...changes,
  ]);
}
