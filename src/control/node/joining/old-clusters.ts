/**
 * Keeps a node out of a running cluster below the supported versions. Such a cluster would send messages that this release does not
 * know, and its older members could not read this node's log entries.
 *
 * The calls are anonymous and change nothing. A cluster's version only rises, so a cluster that passes stays acceptable.
 * @see docs/decisions/0028-cluster-version.md
 */

import { PROBE } from "../../../fleet/cluster/seeds/address-probe.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import {
  CLUSTER_VERSION_MAX,
  CLUSTER_VERSION_MIN,
  firstRelease,
} from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import { noResponse } from "../../../network/transport/call.ts";
import { unsupportedRelease } from "../../../network/transport/handshake.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { askHistory } from "../recovery/history-calls.ts";

/** The cluster and release of a node that has responded. */
interface FoundCluster {
  readonly clusterId: ClusterId | null;
  /** Whether the node runs this release, which raises an old version by itself. */
  readonly isSameRelease: boolean;
  /** Why this node cannot be a member beside that one, with the step to take; null if it can. */
  readonly obstacle: string | null;
}

/** Rejects with CREMA_PROTOCOL if the node at `address` or its cluster is too old, and with the call's error if it does not respond. */
export async function refuseOldCluster(calls: Rpc, address: Address): Promise<void> {
  const { obstacle } = await askCluster(calls, address);
  if (obstacle !== null) throw new CremaError("CREMA_PROTOCOL", obstacle);
}

/**
 * Returns why a member whose stored map is below the supported versions must not start, or null if it may. It waits while an earlier
 * release runs `clusterId` at one of the `addresses`, unless another one shows that the cluster has been upgraded since.
 */
export async function obstacleToStart(
  calls: Rpc,
  clusterId: ClusterId,
  addresses: readonly Address[],
): Promise<string | null> {
  const found = await Promise.all(addresses.map((address) => askCluster(calls, address).catch(noResponse)));
  const obstacles = found.flatMap((each) =>
    each?.clusterId === clusterId && !each.isSameRelease ? [each.obstacle] : [],
  );
  if (obstacles.length === 0 || obstacles.includes(null)) return null;
  return (
    `${obstacles[0]}. If that command names this node, start it with ${firstRelease(CLUSTER_VERSION_MIN)} first. ` +
    `Alternatively, stop all nodes and start them with ${firstRelease(CLUSTER_VERSION_MAX)}`
  );
}

async function askCluster(calls: Rpc, address: Address): Promise<FoundCluster> {
  const { remote, speaks } = await calls.greet(address, PROBE);
  const { clusterId } = remote;
  const found = { clusterId, isSameRelease: speaks === CLUSTER_VERSION_MAX, obstacle: null };
  if (speaks < CLUSTER_VERSION_MIN)
    return { ...found, obstacle: unsupportedRelease(address, speaks).message };
  if (found.isSameRelease || clusterId === null) return found;
  const history = await askHistory(calls, address, { clusterId, version: 0 });
  const map = history.type === "node" ? history.value.map : null;
  if (map === null)
    throw new CremaError("CREMA_UNREACHABLE", `${formatAddress(address)} did not send its cluster map`, {
      retryable: true,
    });
  if (map.clusterVersion >= CLUSTER_VERSION_MIN) return found;
  const obstacle =
    `the cluster of ${formatAddress(address)} is at version ${map.clusterVersion}, and release ${firstRelease(CLUSTER_VERSION_MAX)} ` +
    `needs version ${CLUSTER_VERSION_MIN}: run 'crema upgrade' there, with release ${firstRelease(CLUSTER_VERSION_MIN)} on all members`;
  return { ...found, obstacle };
}
