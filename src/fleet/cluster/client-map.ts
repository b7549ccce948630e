/** The cluster map as a client may see it. */

import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { ClusterMap, MapMember } from "./cluster-map.ts";
import { isWithoutData } from "./holders.ts";
import { withoutMerges, withoutSplits } from "./legacy/unsplit-map.ts";
import { ANCESTORS } from "./settings/restore-state.ts";
import { settingsForClients } from "./settings/rule-state.ts";

/** Whether {@link mapForClient} differs from `map`. */
export function needsClientCopy(map: ClusterMap, speaks: number): boolean {
  return speaks < map.clusterVersion || map.shared !== undefined || map.raisedFrom !== undefined;
}

/** Returns `map` without password hashes, and without the fields and cluster version that the client would refuse as unknown. */
export function mapForClient(map: ClusterMap, speaks: number): ClusterMap {
  const {
    shared,
    raisedFrom: _,
    recoveries,
    ...forClients
  } = speaks >= SINCE.shardMerges ? map : withoutMerges(map);
  const hasRules = shared !== undefined && shared.placement.size > 0 && speaks >= SINCE.placementRules;
  const ancestors = speaks >= SINCE.backupClaims ? shared?.restore.get(ANCESTORS) : undefined;
  const restore = new Map(ancestors === undefined ? [] : [[ANCESTORS, ancestors]]);
  // An older client would watch eventual keyspaces on a member that has none of their data.
  const members =
    speaks >= SINCE.membersWithoutData
      ? map.members
      : map.members.filter(({ nodeId }) => !isWithoutData(map, nodeId));
  return {
    ...(speaks >= SINCE.shardSplits ? forClients : withoutSplits(forClients)),
    ...(shared !== undefined && (hasRules || restore.size > 0)
      ? { shared: { ...settingsForClients(shared), restore } }
      : {}),
    members: speaks >= SINCE.slowMembers ? members : members.map((each) => olderMember(each, speaks)),
    ...(recoveries !== undefined && speaks >= SINCE.timelines ? { recoveries } : {}),
    clusterVersion: Math.min(speaks, map.clusterVersion),
  };
}

function olderMember(
  { worker, avoidsLeadership: _, slowness: __, ...member }: MapMember,
  speaks: number,
): MapMember {
  return worker === undefined || speaks < SINCE.workers ? member : { ...member, worker };
}
