/**
 * Finds the options of a node that are not in force, because a cluster setting or `CONFIG SET` has replaced their values. A cluster setting
 * outlasts restarts and arrives with a restored backup, so the operator who wrote the flag may not know of it.
 */

import { BACKUP_LOCATION } from "../../../fleet/cluster/settings/cluster-options.ts";
import { POLICY, PRESET } from "../../../fleet/cluster/settings/preset.ts";
import { keyspaceFlags } from "../../../foundation/config/keyspace-flags.ts";
import { NODE_OPTIONS } from "../../../foundation/config/option-table.ts";
import type { GivenNodeOptions } from "../../../foundation/config/options.ts";
import { optionText, STORED_OPTIONS } from "../../../foundation/config/stored-options.ts";
import type { ConfigValue } from "../../../requests/contracts/settings-api.ts";
import { POLICY_NAMES } from "../../../servers/redis/server-settings.ts";

/** Ends the note on a flag that conflicts with an option of the cluster. */
export const FAILS_A_START = "Remove or change the flag, because a start with it is refused";

/** An option that a node was started with, and that a parameter of `CONFIG SET` can replace. */
export interface GivenFlag {
  /** The flag with its value, as on a command line. */
  readonly text: string;
  /** The value of the parameter that means the same. */
  readonly value: string;
}

/**
 * Returns the flags in `given`, by the name of the parameter that can override each. Options that were left at their defaults are
 * not included.
 */
export function givenFlags(given: GivenNodeOptions): ReadonlyMap<string, GivenFlag> {
  const flags = new Map<string, GivenFlag>();
  const add = <Name extends keyof typeof given>(
    parameter: string,
    option: Name,
    convert: (value: NonNullable<(typeof given)[Name]>) => string = String,
  ): void => {
    const value = given[option];
    if (value != null)
      flags.set(parameter, { text: `--${NODE_OPTIONS[option].flag} ${value}`, value: convert(value) });
  };
  if (given.preset !== "none") add(PRESET, "preset");
  add("maxmemory", "maxMemoryBytes");
  add("max-entries", "maxEntries");
  add(POLICY, "evictionPolicy", (policy) => POLICY_NAMES[policy]);
  add("notify-keyspace-events", "keyspaceEvents", (classes) => keyspaceFlags(classes) ?? "");
  add("slowlog-log-slower-than", "slowRequestMs", (ms) => String(ms === 0 ? -1 : ms * 1_000));
  add("slowlog-max-len", "slowRequestsKept");
  if (given.respPort != null) add("cluster-enabled", "clusterEnabled");
  for (const [setting, option] of STORED_OPTIONS) {
    const own = given[option as keyof GivenNodeOptions];
    // An endpoint without a location serves only `restoreFrom`.
    if (own === undefined || own === "" || (BACKUP_LOCATION.includes(setting) && !given.backupTo)) continue;
    const value = optionText(option, own);
    flags.set(setting, { text: own === true ? `--${setting}` : `--${setting} ${value || '""'}`, value });
  }
  return flags;
}

/** Whether `parameter` is the setting of an option whose scope is `cluster`. */
export function isClusterOption(parameter: string): boolean {
  return parameter === PRESET || parameter === POLICY || STORED_OPTIONS.has(parameter);
}

/** Adds `overriddenFlag` to those of `values` that differ from their flag. */
export function markOverrides(
  values: readonly ConfigValue[],
  flags: ReadonlyMap<string, GivenFlag>,
): readonly ConfigValue[] {
  return values.map((each) => {
    const flag = flags.get(each.name);
    return flag === undefined || flag.value === each.value ? each : { ...each, overriddenFlag: flag.text };
  });
}

/** Returns one sentence for each overridden flag among the results of {@link markOverrides}. A flag that `isBinding` would fail a start. */
export function overrideTexts(
  values: readonly ConfigValue[],
  flags: ReadonlyMap<string, GivenFlag>,
  isBinding: (name: string) => boolean,
): readonly string[] {
  return values.flatMap(({ name, value, clusterValue, overriddenFlag }) => {
    if (overriddenFlag === undefined) return [];
    const own = flags.get(name)?.value ?? "";
    const source =
      value === clusterValue || isClusterOption(name) ? "the cluster setting" : "the node's parameter";
    const remedy = isBinding(name) ? `. ${FAILS_A_START}` : "";
    return `${overriddenFlag} is not in force: ${source} ${name} is ${value || "empty"}${riskOf(name, own, value)}${remedy}`;
  });
}

function riskOf(name: string, own: string, value: string): string {
  if (own === POLICY_NAMES.none || (name === PRESET && value === "cache"))
    return ", so keys are evicted at the limit";
  const isRaised = isLimit(name) && own !== "0" && (value === "0" || Number(value) > Number(own));
  return isRaised ? ", which raises the limit, so the machine may run out of memory" : "";
}

function isLimit(name: string): boolean {
  return name === "maxmemory" || name === "max-entries";
}
