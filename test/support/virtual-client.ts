/**
 * Clients of a virtual cluster, each on a machine of its own.
 */

import type { Address } from "../../src/foundation/base/address.ts";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { ClusterClient } from "../../src/library/client/cluster-client.ts";
import type { VirtualCluster } from "./virtual-cluster.ts";

const keyHash = await loadKeyHash();

export function newClient(
  cluster: VirtualCluster,
  machine: number,
  nodes: readonly Address[],
  zone?: string,
  name?: string,
): ClusterClient {
  const streams = cluster.network.streams(cluster.address(machine));
  return new ClusterClient(
    { clock: cluster.clock.process(), random: cluster.random.fork(), streams, keyHash },
    { nodes, requestTimeoutMs: 10_000, defaultTtlMs: 0, zone, name },
  );
}

/** `nodes`: numbers of machines. */
export async function connected(
  cluster: VirtualCluster,
  machine: number,
  nodes = [1],
): Promise<ClusterClient> {
  const client = newClient(
    cluster,
    machine,
    nodes.map((node) => cluster.address(node)),
  );
  await cluster.settle(client.connect(5_000));
  return client;
}
