/** A node's replication state, in Redis' terms. Every node accepts writes for all shards, so each is a master. */
import { type Address, parseAddress } from "../../../foundation/base/address.ts";
import type { ReplicaStatus } from "../../../requests/contracts/replica-api.ts";
import type { ClientServices } from "../client.ts";

/** A Redis replica that is connected to this node. */
export interface AttachedReplica {
  readonly host: string;
  readonly port: number;
  /** Whether the replica has all keys and follows the changes. */
  readonly isOnline: boolean;
  /** The offset that the replica acknowledged last. */
  readonly offset: number;
  readonly lagSeconds: number;
}

export function attachedReplicas({ clients }: ClientServices): readonly AttachedReplica[] {
  const attached: AttachedReplica[] = [];
  for (const { replica, replicaWishes, connection } of clients.values()) {
    if (replica === null) continue;
    attached.push({
      host: replicaWishes.host ?? connection.remoteAddress.replace(/:\d+$/, ""),
      port: replicaWishes.port,
      isOnline: replica.state === "online",
      offset: replica.offset,
      lagSeconds: Math.floor((performance.now() - replica.heardAtMs) / 1_000),
    });
  }
  return attached;
}

/** The number of commands that the shard replicas on this node have applied. */
export function replicationOffset({ admin }: ClientServices): number {
  return admin.metrics().counters.cache_commands_applied_total ?? 0;
}

/** The first known address of a read replica's source, which Redis calls its master. */
export function sourceOf({ sourceAddresses: [first = ""] }: ReplicaStatus): Address {
  return parseAddress(first) ?? { host: "?", port: 0 };
}
