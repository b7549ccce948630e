// @public
import type { CapacityStatus, ExcessData } from "../../fleet/cluster/capacity/capacity-status.ts";
import type { Slowness } from "../../fleet/cluster/cluster-map.ts";
import type { RebalanceProgress } from "../../fleet/cluster/rebalancing/rebalance-progress.ts";
import type { DiscardedWrites } from "../../fleet/cluster/settings/discard-reports.ts";
import type { ClusterId, NodeId, ShardId } from "../../foundation/base/ids.ts";
import type { PlacementSuggestion } from "../../requests/contracts/placement-api.ts";
import type { QuarantinedReplica } from "../../requests/contracts/quarantine.ts";
import type { ReplicaStatus } from "../../requests/contracts/replica-api.ts";
import type { BackupStatus } from "../../streams/backup/backup-api.ts";
import type { Problem } from "./problems.ts";

/** The state of a member in gossip and in the cluster map. */
export type MemberState = "joining" | "alive" | "suspect" | "dead" | "draining" | "left";

/**
 * The problems of a live member. `waiting`: it is not a member yet. `barred`: another cluster serves its fleet.
 * `hands-over`: it declines leadership without giving a reason. `slow-`: it responds more slowly than its peers.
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
  "slow-event-loop",
  "slow-disk",
  "slow-link",
] as const);

/** The kind of problem that a live member has. */
export type MemberTroubleKind = (typeof MEMBER_TROUBLES)[number];

/** A problem that keeps a live member from serving normally. */
export interface MemberTrouble {
  readonly kind: MemberTroubleKind;
  /** A human-readable explanation. */
  readonly reason: string;
}

/** The status of one member. */
export interface MemberStatus {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly state: MemberState;
  readonly zone: string;
  /** The member's `machine` option. Absent if it has none. */
  readonly machineName?: string;
  readonly weight: number;
  /** host:port of the cluster address. */
  readonly address: string;
  /** The advertised Redis port; 0 if it is closed. */
  readonly respPort: number;
  /** The configured port of the Redis server. Present only for the responding node, and only if it advertises another port. */
  readonly boundRespPort?: number;
  readonly httpPort: number;
  readonly self: boolean;
  /** The machine's id and the worker's number, starting at 1. Present only for a worker of a node with `--workers`. */
  readonly worker?: { readonly machine: string; readonly number: number };
  /**
   * The member's release, such as "0.9.0". "0.9.0+" means that release or newer, until this node has contacted the
   * member. null if the member is down and its release unknown.
   */
  readonly release: string | null;
  /** Present if the member was started with `--avoid-leadership`. */
  readonly avoidsLeadership?: true;
  /** Present while the member leads no shards because it is or was slower than its peers. */
  readonly slowness?: Slowness;
  /** The member's current problem. Only in {@link ClusterStatus}. Absent if no problem is known. */
  readonly trouble?: MemberTrouble;
}

/** The status of a Raft group. */
export interface GroupStatus {
  readonly leader: NodeId | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly applyIndex: number;
  /** The replicas that count for acknowledged writes: the voters and the `standby`. */
  readonly voters: readonly NodeId[];
  /** In a cluster of two nodes, the node that does not decide. Writes wait for it as long as it keeps up. */
  readonly standby?: NodeId;
  /** The `voters` that cannot acknowledge a write now: silent, far behind, or without a working disk. Absent if there are none. */
  readonly unavailable?: readonly NodeId[];
  /** Replicas that are catching up. */
  readonly learners: readonly NodeId[];
  readonly joint: boolean;
  /** The replicas that the cluster map assigns. */
  readonly wanted: readonly NodeId[];
  /** Replicas that cannot apply a log entry. Absent if there are none. */
  readonly quarantined?: readonly QuarantinedReplica[];
  /** Present if the shard has no leader because the shards have just doubled, which is no problem. */
  readonly splitting?: true;
}

/** The status of a shard's Raft group. */
export interface ShardStatus extends GroupStatus {
  readonly shard: ShardId;
}

/** A setting or local user in which members differ. */
export interface SettingDifference {
  /** A parameter of `CONFIG GET`, a flag, or `user NAME`. */
  readonly name: string;
  /** The values and the nodes that have each, the most common value first. */
  readonly values: readonly { readonly value: string; readonly nodes: readonly NodeId[] }[];
}

/** The status of the cluster, as far as this node could determine it within a second. */
export interface ClusterStatus {
  readonly nodeId: NodeId;
  readonly clusterId: ClusterId | null;
  /** Determines which features of newer releases the members may use. {@link CremaNode.upgrade} raises it. */
  readonly clusterVersion: number;
  readonly mapVersion: number;
  readonly shardCount: number;
  /** Absent unless a split is in progress. {@link CremaNode.reshardStatus} has the details. */
  readonly split?: { readonly target: number; readonly paused: boolean };
  /** Absent unless a merge is in progress. `waitingFor` says what holds it up, such as a lack of memory. */
  readonly merge?: {
    readonly target: number;
    readonly paused: boolean;
    readonly waitingFor: readonly string[];
  };
  readonly replicationFactor: number;
  readonly members: readonly MemberStatus[];
  readonly system: GroupStatus;
  readonly shards: readonly ShardStatus[];
  /** The cluster's capacity. Absent before the node has joined a cluster, and from a read replica. */
  readonly capacity?: CapacityStatus;
  /** The latest forced recovery: its id, and its time in wall-clock milliseconds. Absent if there was none. */
  readonly recovery?: { readonly id: string; readonly beganAtMs: number };
  /** The writes that recoveries discarded in the last 24 hours, until acknowledged. Each is also in `problems`. Absent if there are none. */
  readonly discarded?: readonly DiscardedWrites[];
  /** All problems of the cluster, as `crema status` prints them. */
  readonly problemList: readonly Problem[];
  /** The texts of the `problemList` entries that fail `crema status --check`, except those that `members` and the groups show. Absent if there are none. */
  readonly problems?: readonly string[];
  /** The state of automatic backups. Absent without `backupTo`. */
  readonly backup?: BackupStatus;
  /** The settings in which responding members differ; absent if all agree. */
  readonly differences?: readonly SettingDifference[];
  /** Placement rules that would avoid frequent cross-shard work. Absent if there are none. */
  readonly suggestedRules?: readonly PlacementSuggestion[];
  /** Why the cluster would split if it had `--shards auto`. Absent if it has, or if more shards would not help. */
  readonly suggestedSplit?: string;
  /** The state of a read replica. Only a read replica reports it, and then lists no members and no shards. */
  readonly replica?: ReplicaStatus;
}

/** The state of rebalancing. Any node reports it for the whole cluster. */
export interface RebalanceStatus extends RebalanceProgress {
  /** The responding node. */
  readonly nodeId: NodeId;
  /** The limit of concurrent moves, or null if the leader of the system group does not report it. */
  readonly movesMax: number | null;
}

/** The counters and gauges of one node, read on demand. */
export interface NodeMetrics {
  readonly counters: Readonly<Record<string, number>>;
  readonly gauges: Readonly<Record<string, number>>;
}

/** The answer of `/safe-to-stop`. */
export interface StopVerdict {
  /** Why the node should not be stopped now; null if it may be. */
  readonly reason: string | null;
  /** The evictions or missing copies that an allowed stop would cause, or why the rest of its machine must keep running. */
  readonly warning?: string;
  /** The data that would not fit on the other machines. Absent if all would fit. */
  readonly excess?: ExcessData;
}
