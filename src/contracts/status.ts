import type { ClusterId, NodeId, ShardId } from "../base/ids.ts";
import type { RebalanceProgress } from "../cluster/rebalancing/rebalance-progress.ts";
import type { QuarantinedReplica } from "./quarantine.ts";

export type MemberState = "joining" | "alive" | "suspect" | "dead" | "draining" | "left";

/**
 * What keeps a living member from doing its part. `waiting`: it is no member yet; `barred`: another cluster has its place;
 * `hands-over`: it leads nothing, and does not say why.
 */
export const MEMBER_TROUBLES = Object.freeze([
  "disk-full",
  "disk-stalled",
  "store-failed",
  "groups-failed",
  "waiting",
  "barred",
  "removed",
  "stopping",
  "hands-over",
] as const);

export type MemberTroubleKind = (typeof MEMBER_TROUBLES)[number];

export interface MemberTrouble {
  readonly kind: MemberTroubleKind;
  /** For people. */
  readonly reason: string;
}

export interface MemberStatus {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly state: MemberState;
  readonly zone: string;
  readonly weight: number;
  /** host:port of the cluster address. */
  readonly address: string;
  /** 0 when the door is closed. */
  readonly respPort: number;
  readonly httpPort: number;
  readonly self: boolean;
  /**
   * What it runs: "0.2.0". "0.2.0+": that or a newer one, while this node has not spoken to it. null: it is down, and nobody remembers.
   */
  readonly release: string | null;
  /** Only in {@link ClusterStatus}. Absent: it does its part, as far as the node that answers could find out. */
  readonly trouble?: MemberTrouble;
}

export interface GroupStatus {
  readonly leader: NodeId | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly applyIndex: number;
  /** Who holds what is acknowledged and counts for it: those that vote, and the {@link standby}. */
  readonly voters: readonly NodeId[];
  /** Of two machines one decides alone; this is the other one, which every write waits for as long as it keeps up. */
  readonly standby?: NodeId;
  /** Replicas that are being filled, or fell behind. */
  readonly learners: readonly NodeId[];
  readonly joint: boolean;
  /** The replicas that the cluster map wants. */
  readonly wanted: readonly NodeId[];
  /** Replicas that cannot apply a log entry. Absent: none. */
  readonly quarantined?: readonly QuarantinedReplica[];
}

export interface ShardStatus extends GroupStatus {
  readonly shard: ShardId;
}

/** The whole cluster as far as this node could find out within a second. */
export interface ClusterStatus {
  readonly nodeId: NodeId;
  readonly clusterId: ClusterId | null;
  /** What all members may use of what newer releases brought. @see CremaNode.upgrade */
  readonly clusterVersion: number;
  readonly mapVersion: number;
  readonly shardCount: number;
  readonly replicationFactor: number;
  readonly members: readonly MemberStatus[];
  readonly system: GroupStatus;
  readonly shards: readonly ShardStatus[];
  /** What the node that answers finds wrong with its address and its network, for people. Absent: nothing. */
  readonly problems?: readonly string[];
}

/** Whether replicas move for the sake of balance, and how far they are. Any node answers for the whole cluster. */
export interface RebalanceStatus extends RebalanceProgress {
  /** Who answers. */
  readonly nodeId: NodeId;
  /** Shards that may move at once; null when the leader of the system group does not say. */
  readonly movesMax: number | null;
}

/** Counters and gauges of one node, read when somebody asks. Every one moves. */
export interface NodeMetrics {
  readonly counters: Readonly<Record<string, number>>;
  readonly gauges: Readonly<Record<string, number>>;
}
