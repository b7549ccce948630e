/**
 * The start of a node that founds its cluster from a read replica's copy. The node answers no client until every shard has committed an
 * entry on top of the copy. Only then does the directory become a member's, in one rename: a crash before that leaves a replica.
 */

import type { DataDirectory } from "../../consensus/disk/data-directory.ts";
import type { KeptCheckpoint, LogStore } from "../../consensus/log-store/log-store.ts";
import type { ClusterNode } from "../../control/node/cluster-node.ts";
import type { InitialShard } from "../../control/node/node-ports.ts";
import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type ClusterId, groupOfShard, type ShardId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { foundingSnapshot, revisionFloor } from "../../library/read-replica/promotion.ts";
import type { ReplicaCopy } from "../../library/read-replica/replica-copy.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";

const COMMIT_TIMEOUT_MS = 60_000;

export interface Promotion {
  /** The open data directory, which still has the role of a replica. */
  readonly directory: DataDirectory | null;
  /** Returns the states that the shards are founded with. */
  prepare(store: LogStore): Promise<Map<ShardId, InitialShard>>;
  /** Resolves when the node may open its servers. Calls `onDurable` before anybody is told of the new cluster. */
  commit(node: ClusterNode, onDurable: () => void): Promise<void>;
}

export function promotionOf(
  copy: ReplicaCopy,
  directory: DataDirectory | null,
  clock: Clock,
  handOver: (founded: { readonly clusterId: ClusterId; readonly address: Address }) => Promise<void>,
): Promotion {
  const startMs = Math.floor(clock.wallMs());
  const shards = shardsOf(copy.layout).ids;
  return {
    directory,
    async prepare(store) {
      const initial = new Map<ShardId, InitialShard>();
      for (const shard of shards) {
        const slices = (): Iterable<Uint8Array> => foundingSnapshot(copy, shard, startMs);
        initial.set(shard, {
          slices: slices(),
          checkpoint: store.durable ? await keep(store, shard, slices()) : null,
        });
      }
      return initial;
    },
    async commit(node, onDurable) {
      // Fencing tokens are times in microseconds, and the source's clock may have been ahead of this one.
      const wallMs = Math.ceil(Math.max(clock.wallMs(), copy.timeMsMax + 1));
      const raise = { type: "raise-counters", revision: revisionFloor(copy), wallMs } as const;
      await node.waitFor(() => node.notReadyReason() === null, COMMIT_TIMEOUT_MS);
      await Promise.all(
        shards.map((shard) =>
          promisedReply((sink) => node.router.write(shard, raise, COMMIT_TIMEOUT_MS, sink)),
        ),
      );
      await directory?.becomeMember();
      onDurable();
      await handOver({ clusterId: node.clusterId as ClusterId, address: node.address });
    },
  };
}

async function keep(store: LogStore, shard: ShardId, slices: Iterable<Uint8Array>): Promise<KeptCheckpoint> {
  const writer = store.beginCheckpoint(groupOfShard(shard));
  try {
    for (const slice of slices) await writer.write(slice);
  } catch (error) {
    writer.abandon();
    throw error;
  }
  return new Promise((resolve, reject) =>
    writer.finish((error, kept) =>
      kept === null
        ? reject(error ?? new CremaError("CREMA_STORE_UNWRITABLE", "a checkpoint was not written"))
        : resolve(kept),
    ),
  );
}
