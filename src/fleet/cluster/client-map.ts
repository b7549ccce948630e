/** The cluster map as a client may see it. */

import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { mapForOlderClient } from "./legacy/older-client-map.ts";
import { ANCESTORS } from "./settings/restore-state.ts";
import { settingsForClients } from "./settings/rule-state.ts";

/** Whether {@link mapForClient} differs from `map`. */
export function needsClientCopy(map: ClusterMap, speaks: number): boolean {
  return speaks < map.clusterVersion || map.shared !== undefined || map.raisedFrom !== undefined;
}

/** Returns `map` without password hashes, and without the fields and cluster version that the client would refuse as unknown. */
export function mapForClient(map: ClusterMap, speaks: number): ClusterMap {
  const known = speaks >= SINCE.shardMerges ? map : mapForOlderClient(map, speaks);
  const { shared, raisedFrom: _, ...forClients } = known;
  const ancestors = shared?.restore.get(ANCESTORS);
  const restore = new Map(ancestors === undefined ? [] : [[ANCESTORS, ancestors]]);
  return {
    ...forClients,
    ...(shared !== undefined && (shared.placement.size > 0 || restore.size > 0)
      ? { shared: { ...settingsForClients(shared), restore } }
      : {}),
    clusterVersion: Math.min(speaks, map.clusterVersion),
  };
}
