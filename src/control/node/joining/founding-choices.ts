/**
 * What an operator has chosen for a cluster. A join discards all clusters but one, so among empty clusters it keeps the one with the
 * most choices, and it refuses to discard a preset.
 */

import { PRESET, presetIn } from "../../../fleet/cluster/settings/preset.ts";
import { NO_SHARED_SETTINGS } from "../../../fleet/cluster/settings/shared-settings.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { DEFAULT_NODE_OPTIONS } from "../../../foundation/config/options.ts";
import { isPresetName } from "../../../foundation/config/presets.ts";

/** A summary of the choices, which nodes of different clusters can compare. */
export interface FoundingChoices {
  /** The name of the preset in force, or null. */
  readonly preset: string | null;
  /** The number of users, settings, rule sets and founding options that differ from the defaults. */
  readonly count: number;
}

/** Returns the choices of the cluster of `node`. A node without a cluster has a preset only if it is about to found one alone. */
export function choicesOf({ control: { map, clusterId }, options }: Member): FoundingChoices {
  const flag = isPresetName(options.preset) ? options.preset : null;
  if (map === null) {
    const founds = clusterId === null && options.seeds.length === 0 && options.bootstrap !== "never";
    return { preset: founds ? flag : null, count: 0 };
  }
  const { user, config, placement } = map.shared ?? NO_SHARED_SETTINGS;
  const preset = presetIn(config);
  const { shardsMin, replicationFactor } = DEFAULT_NODE_OPTIONS;
  const changed = [
    map.shardCount !== shardsMin,
    map.replicationFactor !== replicationFactor,
    map.keyHash !== undefined,
  ];
  const settings = config.size - Number(config.has(PRESET)) + (preset?.changes.size ?? 0);
  return {
    preset: preset?.name ?? flag,
    count: changed.filter(Boolean).length + user.size + settings + placement.size,
  };
}

/** Orders clusters so that the one to keep comes first. */
export function compareChoices(left: FoundingChoices, right: FoundingChoices): number {
  return Number(right.preset !== null) - Number(left.preset !== null) || right.count - left.count;
}

/** A cluster that takes part in a join. */
export interface JoinedCluster {
  /** The node that stands for the cluster in a message. */
  readonly label: string;
  readonly choices: FoundingChoices;
}

/** Returns the error message if one of the `discarded` clusters has a preset that `kept` lacks, and otherwise null. */
export function presetConflict(kept: JoinedCluster, discarded: readonly JoinedCluster[]): string | null {
  const { preset } = kept.choices;
  for (const { label, choices } of discarded)
    if (choices.preset !== null && choices.preset !== preset)
      return (
        `${label} has the preset ${choices.preset}, but would join the cluster of ${kept.label}, which has ` +
        `${preset === null ? "no preset" : `the preset ${preset}`}. ` +
        `Give both the same preset with 'crema config set preset', or restart ${label} with --seed`
      );
  return null;
}
