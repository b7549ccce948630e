import type { LeaderTable } from "../../fleet/cluster/leader-table.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import type { BootNonce, NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { Channel } from "../../network/transport/channel.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";
import type { Replicas } from "../replica/shard-service.ts";
import type { BatchContext } from "./batches/open-batches.ts";
import type { Forwarding } from "./forwarding.ts";
import type { QuorumLoss } from "./group-quorum.ts";
import type { PendingRequest } from "./pending-request.ts";

/** The parts of a node or client that a lane uses. */
export interface LaneDeps {
  readonly self: NodeId;
  readonly boot: BootNonce;
  readonly isClient?: boolean | undefined;
  readonly batching: BatchContext;
  readonly shards: Replicas;
  readonly commands: ShardCommands;
  readonly leaders: LeaderTable;
  readonly forwarding: Forwarding;
  /** Returns the replicas that the map plans for `shard`. They are asked when no leader is known. */
  replicas(shard: ShardId): readonly NodeId[];
  /** Returns those of {@link replicas} that are in the zone of this node or client. */
  zoneReplicas(shard: ShardId): readonly NodeId[];
  /** Whether linearizable reads go to {@link zoneReplicas}, too. Only clients do that, because the reads may overtake each other. */
  readonly readsLeasedInZone?: (() => boolean) | undefined;
  /** Returns the link to `node` if it is up. Otherwise starts to connect, and returns null. */
  channel(node: NodeId): Channel | null;
  /** Reports that `node` responds to no requests for `shard`, so that its leadership is checked. */
  leaderSilent(shard: ShardId, node: NodeId): void;
  /** Describes the quorum loss of `shard` as gossip sees its voters. Returns null while a majority may respond. */
  quorumLoss(shard: ShardId): QuorumLoss | null;
  /** Completes `request`, which leaves the lane, with a reply or an error. */
  finish(request: PendingRequest, reply: Reply, error: CremaError | null): void;
  /** Completes a batched request that has succeeded without becoming a `PendingRequest`. */
  reply(sink: ReplySink, reply: Reply): void;
  readonly counters: {
    retries: number;
    busy: number;
    sessionsOpened: number;
    replicaReads: number;
    leasedReads: number;
  };
}
