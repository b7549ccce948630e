/** The cluster map as a client may see it. */

import type { ClusterMap } from "./cluster-map.ts";
import { ANCESTORS } from "./settings/restore-state.ts";
import { settingsForClients } from "./settings/rule-state.ts";

/** Whether {@link mapForClient} differs from `map`. */
export function needsClientCopy(map: ClusterMap, speaks: number): boolean {
  return speaks < map.clusterVersion || map.shared !== undefined || map.raisedFrom !== undefined;
}

/** Returns `map` without password hashes, and at a cluster version that the client knows. */
export function mapForClient(map: ClusterMap, speaks: number): ClusterMap {
  const { shared, raisedFrom: _, ...forClients } = map;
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
