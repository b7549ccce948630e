/** Members and maps for the tests of this room. */

import type { ClusterMap, MemberIdentity } from "../../../src/fleet/cluster/cluster-map.ts";
import { foundingMap } from "../../../src/fleet/cluster/founding/initial-map.ts";
import { CLUSTER_VERSION_MAX } from "../../../src/foundation/base/cluster-version.ts";
import { bootNonce, clusterId, type NodeId, nodeId } from "../../../src/foundation/base/ids.ts";

export const CLUSTER = clusterId("c1c1c1c1c1c1c1c1");

/** The node id of member number `number`. */
export function idOf(number: number): NodeId {
  return nodeId(number.toString(16).padStart(16, "0"));
}

/** Member number `number`, at an address of its own. */
export function identityOf(number: number, changes: Partial<MemberIdentity> = {}): MemberIdentity {
  return {
    nodeId: idOf(number),
    boot: bootNonce(`b${number.toString(16).padStart(15, "0")}`),
    address: { host: `10.0.${number >> 8}.${number & 255}`, port: 7946 },
    name: `node-${number}`,
    zone: "",
    weight: 1,
    respPort: 6380,
    httpPort: 7980,
    ...changes,
  };
}

/** The map of a cluster founded by members 1 .. `founders`. */
export function mapOf(
  founders: number,
  shardCount = 4,
  replicationFactor = 3,
  clusterVersion = CLUSTER_VERSION_MAX,
): ClusterMap {
  const identities = Array.from({ length: founders }, (_, at) => identityOf(at + 1));
  return foundingMap({
    clusterId: CLUSTER,
    clusterVersion,
    founders: identities,
    shardCount,
    replicationFactor,
  });
}
