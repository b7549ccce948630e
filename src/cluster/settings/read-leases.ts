/** Read leases, as a shared setting of the kind `config`. Members may disagree about it, because safety rests on each shard's log. */
import type { ClusterMap } from "../cluster-map.ts";

/** The name of the setting. Its value is `yes` or `no`. */
export const READ_LEASES = "read-leases";

/** Whether leases are on for a node whose own option is `option`. */
export function readLeasesOf(map: ClusterMap | null, option: boolean): boolean {
  const value = map?.shared?.config.get(READ_LEASES);
  return value === undefined ? option : value === "yes";
}
