/**
 * Finds the options of a node that are not in force, because a cluster setting or `CONFIG SET` has replaced their values. A cluster setting
 * outlasts restarts and arrives with a restored backup, so the operator who wrote the flag may not know of it.
 */

import { POLICY, PRESET } from "../../fleet/cluster/settings/preset.ts";
import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import { keyspaceFlags } from "../../foundation/config/keyspace-flags.ts";
import { NODE_OPTIONS } from "../../foundation/config/option-table.ts";
import type { GivenNodeOptions } from "../../foundation/config/options.ts";
import type { ConfigValue } from "../../requests/contracts/settings-api.ts";
import { POLICY_NAMES } from "../../servers/redis/server-settings.ts";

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
  if (given.readLeases === true) flags.set(READ_LEASES, { text: "--read-leases", value: "yes" });
  return flags;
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

/** Returns one sentence for each overridden flag among the results of {@link markOverrides}. */
export function overrideTexts(
  values: readonly ConfigValue[],
  flags: ReadonlyMap<string, GivenFlag>,
): readonly string[] {
  return values.flatMap(({ name, value, clusterValue, overriddenFlag }) => {
    if (overriddenFlag === undefined) return [];
    const own = flags.get(name)?.value ?? "";
    const source = value === clusterValue || name === POLICY ? "the cluster setting" : "the node's parameter";
    const remedy = name === POLICY ? `. 'crema config set ${name} ${own}' changes it` : "";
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
