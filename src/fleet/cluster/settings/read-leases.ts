/**
 * The shared setting that turns read leases on. Members may briefly disagree about it without harm, because the safety of a lease
 * depends only on the shard's log.
 */
import type { ClusterMap } from "../cluster-map.ts";
import { presetIn } from "./preset.ts";
import { NO_SHARED_SETTINGS } from "./shared-settings.ts";

/** The name of the setting. Its value is `yes` or `no`. */
export const READ_LEASES = "read-leases";

/** Whether leases are on for a node whose own option is `option`. */
export function readLeasesOf(map: ClusterMap | null, option: boolean): boolean {
  return readLeasesIn(map?.shared?.config, option);
}

/** As {@link readLeasesOf}, for the configuration values of a cluster. */
export function readLeasesIn(config: ReadonlyMap<string, string> | undefined, option: boolean): boolean {
  const value = config?.get(READ_LEASES);
  if (value !== undefined) return value === "yes";
  return option || presetIn(config)?.changes.get(READ_LEASES) === "yes";
}

/** Tells a client that leases are on. Its copy of the map has no other configuration value. */
export function withReadLeases(clientMap: ClusterMap): ClusterMap {
  const shared = clientMap.shared ?? NO_SHARED_SETTINGS;
  return { ...clientMap, shared: { ...shared, config: new Map([[READ_LEASES, "yes"]]) } };
}
