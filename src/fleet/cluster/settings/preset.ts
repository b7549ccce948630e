/**
 * The cluster's preset, as one shared setting of the kind `config`. Its value is the name of the preset, followed by the parameters
 * that the founder's flags have changed in it, as in `cache read-leases=yes`.
 */
import { isPresetName, type PresetName } from "../../../foundation/config/presets.ts";

/** The name of the setting. */
export const PRESET = "preset";
/** The setting that overrides the eviction policy of the preset. */
export const POLICY = "maxmemory-policy";

/** A preset, with the founder's changes to it. */
export interface Preset {
  readonly name: PresetName;
  /** The changed values, by parameter name. */
  readonly changes: ReadonlyMap<string, string>;
}

/** Returns the preset among the configuration values of a cluster, or null if they have none that this release knows. */
export function presetIn(config: ReadonlyMap<string, string> | undefined): Preset | null {
  const text = config?.get(PRESET);
  if (text === undefined) return null;
  const [name, ...changes] = text.split(" ");
  if (!isPresetName(name)) return null;
  return { name, changes: new Map(changes.map((change) => change.split("=", 2) as [string, string])) };
}

/** Returns the value of the setting for `preset`. */
export function presetText({ name, changes }: Preset): string {
  return [name, ...[...changes].map((change) => change.join("="))].join(" ");
}
