import type { LeaderTable } from "../../fleet/cluster/leader-table.ts";
import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import type { BootNonce, NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { Channel } from "../../network/transport/channel.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";
import type { Replicas } from "../replica/shard-service.ts";
import type { BatchContext } from "./batches/open-batches.ts";
import type { Forwarding } from "./forwarding.ts";
import type { QuorumLoss } from "./group-quorum.ts";
import type { PendingRequest } from "./pending-request.ts";

/** What a lane needs of its node. */
export interface LaneDeps {
  readonly self: NodeId;
  readonly boot: BootNonce;
  readonly version: VersionGate;
  readonly batching: BatchContext;
  readonly shards: Replicas;
  readonly leaders: LeaderTable;
  readonly forwarding: Forwarding;
  /** The replicas the map wants for `shard`: whom to ask when no leader is known. */
  replicas(shard: ShardId): readonly NodeId[];
  /** Those of {@link replicas} that are in the zone of this node or client. */
  zoneReplicas(shard: ShardId): readonly NodeId[];
  /** Whether linearizable reads go to those replicas, too. Only clients do that, because the reads may overtake each other. */
  readonly readsLeasedInZone?: (() => boolean) | undefined;
  /** The link to `node` when it is up; asking for it makes the node dial. */
  channel(node: NodeId): Channel | null;
  /** `node` took requests of `shard` and answers none: somebody should find out whether it still leads. */
  leaderSilent(shard: ShardId, node: NodeId): void;
  /** What is missing for `shard` to decide anything, as gossip sees its voters; null while a majority may answer. */
  quorumLoss(shard: ShardId): QuorumLoss | null;
  /** `request` leaves the lane: with a reply, or with an error. */
  finish(request: PendingRequest, reply: Reply, error: CremaError | null): void;
  /** As {@link finish}, for a batched request that has succeeded without becoming an object. */
  reply(sink: ReplySink, reply: Reply): void;
  readonly counters: {
    retries: number;
    busy: number;
    sessionsOpened: number;
    replicaReads: number;
    leasedReads: number;
  };
}
