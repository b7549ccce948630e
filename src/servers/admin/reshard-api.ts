import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";

/** The number of shards and of their replicas. */
export interface ClusterShape {
  /** Shards double or halve: a target is the present number times or divided by 1, 2, 4, and so on, up to 4,096. */
  readonly shards: number;
  /** Replicas per shard, 1 to 7. */
  readonly replicationFactor: number;
}

/** The target of {@link CremaNode.reshard}: the number of shards, the replication factor, or both. */
export interface ReshardTarget {
  /** A number as in {@link ClusterShape}, which also ends automatic splits and merges; or `"auto"`, which starts them. */
  readonly shards?: number | "auto";
  /** Replicas per shard, 1 to 7. */
  readonly replicationFactor?: number;
}

/** Options of {@link CremaNode.reshard}. */
export interface ReshardOptions {
  /** Whether to wait until the change is complete. Default true. If false, the call resolves once the change is committed. */
  readonly wait?: boolean;
  /** Limits the wait. Default: no limit. The change continues after a timeout. */
  readonly timeoutMs?: number;
  /** Ends the wait. The change continues. */
  readonly signal?: AbortSignalLike;
}

/** A number of replicas, and their accounted size. */
export interface ReplicaAmount {
  readonly replicas: number;
  readonly bytes: number;
}

/** The changes that {@link CremaNode.reshard} makes. */
export interface ReshardPlan {
  readonly from: ClusterShape;
  readonly to: ClusterShape;
  /** The replicas to copy. A split copies nothing, but rebalancing then spreads the new shards. A merge copies each child to the replicas of its parent, which is not counted. A replica that moves to keep the nodes balanced counts here and in `remove`. */
  readonly add: ReplicaAmount;
  readonly remove: ReplicaAmount;
  /** The reasons why the change is refused. Empty if it is possible. */
  readonly obstacles: readonly string[];
  /** Rebalancing is paused, so the replicas change only after it is resumed. */
  readonly paused: boolean;
  /** The version of the cluster map that the plan is based on, or, once the change is committed, that contains it. */
  readonly mapVersion: number;
}

/** A split in progress. */
export interface SplitStatus {
  /** The number of shards after the split. */
  readonly target: number;
  /**
   * `dividing`: replicas divide their keys for the next doubling. `splitting`: the number of shards has doubled, and the new ones elect
   * leaders. `paused`: no doubling begins.
   */
  readonly phase: "dividing" | "splitting" | "paused";
  /** How many of the present shards have finished this phase. */
  readonly shardsReady: number;
}

/** A merge in progress. */
export interface MergeStatus {
  /** The number of shards after the merge. */
  readonly target: number;
  /**
   * `copying`: half of the shards copy their keys to the others. `merging`: the targets have taken over, and the sources wait for
   * their last requests and readers. `waiting`: see `waitingFor`. `paused`: no halving begins.
   */
  readonly phase: "copying" | "merging" | "waiting" | "paused";
  /** How many of the present shards have finished this phase. */
  readonly shardsReady: number;
  /** Human-readable reasons why the next halving has not begun. */
  readonly waitingFor: readonly string[];
}

/** The progress of a change of the shard count or of the replication factor. */
export interface ReshardStatus {
  readonly replicationFactor: number;
  readonly shardCount: number;
  /** Whether the cluster splits and merges its shards by itself. */
  readonly autoShards: boolean;
  /** null unless a split is in progress. */
  readonly split: SplitStatus | null;
  /** Absent unless a merge is in progress. */
  readonly merge?: MergeStatus;
  /** Shards that have exactly their planned replicas. A change of the factor is complete when this equals `shardCount`. */
  readonly shardsDone: number;
  /** Members that can hold replicas. The change cannot complete while they are fewer than the factor. */
  readonly eligibleMembers: number;
  readonly paused: boolean;
  readonly mapVersion: number;
}
