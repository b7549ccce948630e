import type { AbortSignalLike } from "../base/abort-signal.ts";

/** The layout that {@link CremaNode.reshard} changes the cluster to. */
export interface ReshardTarget {
  /** Replicas per shard, 1 to 7. */
  readonly replicationFactor: number;
}

/** Options of {@link CremaNode.reshard}. */
export interface ReshardOptions {
  /** Whether to wait until every shard has its replicas. Default true. If false, the call resolves once the change is committed. */
  readonly wait?: boolean;
  /** Limits the wait for the replicas. Default: no limit. The change continues after a timeout. */
  readonly timeoutMs?: number;
  /** Ends the wait for the replicas. The change continues. */
  readonly signal?: AbortSignalLike;
}

/** A number of replicas, and their accounted size. */
export interface ReplicaAmount {
  readonly replicas: number;
  readonly bytes: number;
}

/** What {@link CremaNode.reshard} changes. */
export interface ReshardPlan {
  readonly from: ReshardTarget;
  readonly to: ReshardTarget;
  /** The replicas to copy. A replica that moves to keep the nodes balanced counts here and in `remove`. */
  readonly add: ReplicaAmount;
  readonly remove: ReplicaAmount;
  /** The reasons why the change is refused. Empty if it is possible. */
  readonly obstacles: readonly string[];
  /** Rebalancing is paused, so the replicas change only after it is resumed. */
  readonly paused: boolean;
  /** The version of the cluster map that the plan is based on, or, once the change is committed, that contains it. */
  readonly mapVersion: number;
}

/** How far the shards are from the cluster's replication factor. */
export interface ReshardStatus {
  readonly replicationFactor: number;
  readonly shardCount: number;
  /** Shards that have exactly their planned replicas. The change is complete when this equals `shardCount`. */
  readonly shardsDone: number;
  /** Members that can hold replicas. The change cannot complete while they are fewer than the factor. */
  readonly eligibleMembers: number;
  readonly paused: boolean;
  readonly mapVersion: number;
}
