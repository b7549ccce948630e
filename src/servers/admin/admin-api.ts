/**
 * What the HTTP and Redis servers need of a node beyond data requests: status, administration and runtime
 * configuration.
 */

import type { RecoveryPlan } from "../../fleet/cluster/recovery/recovery-plan.ts";
import type { DiscardedWrites } from "../../fleet/cluster/settings/discard-reports.ts";
import type { UpgradePlan } from "../../fleet/cluster/upgrade.ts";
import type { NodeEvent } from "../../fleet/member/node-events.ts";
import type { Address } from "../../foundation/base/address.ts";
import type { EvictionPolicy } from "../../foundation/base/eviction-policy.ts";
import type { ClusterId, NodeId } from "../../foundation/base/ids.ts";
import type { PlacementApi } from "../../requests/contracts/placement-api.ts";
import type { SkipOrder, SkipPlan } from "../../requests/contracts/quarantine.ts";
import type { ReplicaAdmin } from "../../requests/contracts/replica-api.ts";
import type { SettingsApi } from "../../requests/contracts/settings-api.ts";
import type { ActivityApi } from "../../requests/traffic/activity.ts";
import type { BackupApi } from "../../streams/backup/backup-api.ts";
import type { RestoreApi } from "../../streams/backup/restore/restore-api.ts";
import type { ChangeOptions, ExportFeed, ReadRights } from "../../streams/changes/change-feed.ts";
import type { Feed, FeedOptions } from "../../streams/changes/redis-feed/feed.ts";
import type { MemberClientsApi } from "./member-clients-api.ts";
import type { Finding, Problem } from "./problems.ts";
import type { RecentEvents } from "./recorded-event.ts";
import type { ReplicaCheckReport } from "./replica-check.ts";
import type { ReshardOptions, ReshardPlan, ReshardStatus, ReshardTarget } from "./reshard-api.ts";
import type { ClusterStatus, MemberStatus, NodeMetrics, RebalanceStatus, StopVerdict } from "./status.ts";

/** The settings that can change while a node runs. Changes last until the process ends. */
export interface RuntimeConfig {
  /** Accounted bytes of all replicas that the node may hold; 0: no limit. */
  maxMemoryBytes: number;
  /** Keys of all replicas that the node may hold; 0: no limit. */
  maxEntries: number;
  /** What is evicted at the limit. */
  evictionPolicy: EvictionPolicy;
  /** Settles when the leaders of this node's shards have these settings, or have timed out. */
  readonly limitKnown: Promise<void>;
  /** The limit leaves no room for even the smallest key. */
  readonly isFull: boolean;
}

/** The checkpoints of all replicas on this node that `BGSAVE` asks for. */
export interface Saves {
  /** Begins one, unless one is running. */
  begin(): void;
  readonly isRunning: boolean;
  /** When the last successful one ended, in milliseconds since 1970; null: there was none. */
  readonly succeededAtMs: number | null;
  readonly hasFailed: boolean;
  /** The node's count of changing commands when that one began. */
  readonly savedChanges: number;
}

/** A shard's log on its leader, and how far each other replica has it. */
export interface ShardProgress {
  readonly lastIndex: number;
  readonly matches: readonly number[];
}

/** Status and administration. Each change is logged with its origin (`by`): "over HTTP from 10.0.0.9:51234". */
export interface AdminApi {
  readonly nodeId: NodeId;
  /** null until the node belongs to a cluster. */
  readonly clusterId: ClusterId | null;
  /** The cluster version in force, as far as this node knows. */
  readonly clusterVersion: number;
  readonly settings: SettingsApi;
  readonly placement: PlacementApi;
  /** Set if this process is a read replica, and no member. */
  readonly replica: ReplicaAdmin | undefined;
  /** @see CremaCache.position */
  position(timeoutMs: number): Promise<string>;
  readonly backups: BackupApi;
  readonly restores: RestoreApi;
  /** Why the node is not ready to serve, for people; null when it is. */
  notReadyReason(): string | null;
  /** Returns why the node should not be sent requests, or null. It serves even while some shards are down. */
  notServingReason(): string | null;
  /** The problems that this node has detected in itself. It may be ready with them. */
  problems(): readonly Finding[];
  /** The `problemList` of the status, at most five seconds old. */
  clusterProblems(): Promise<readonly Problem[]>;
  /** Whether this node may be stopped now, and what that would cost. */
  safeToStop(): Promise<StopVerdict>;
  clusterStatus(): Promise<ClusterStatus>;
  /** By shard; null where no current leader has responded. */
  replicaProgress(): Promise<readonly (ShardProgress | null)[]>;
  /** As far as this node knows, at once. */
  members(): readonly MemberStatus[];
  /** By shard: who leads it, as far as this node knows. */
  leaders(): readonly (NodeId | null)[];
  metrics(): NodeMetrics;
  /** The response of the HTTP server of `member` to a query for its metrics; null if it has none. @see MemberMetrics.ask */
  metricsOf(member: NodeId, question: unknown): Promise<unknown>;
  /** The Redis connections of the other members. */
  readonly clients: MemberClientsApi;
  readonly activity: ActivityApi;
  /** Calls `listener` for every event from now on; returns how to stop. */
  onEvent(listener: (event: NodeEvent) => void): () => void;
  /** The event history of the whole cluster. */
  recentEvents(): Promise<RecentEvents>;
  /** Refused where what this node holds would be lost, unless `force` accepts that. */
  join(seeds: readonly Address[], force: boolean, by: string): Promise<void>;
  /**
   * Drains `node`; resolves when the cluster map no longer lists it. Of this one (null): when the map says that it leaves. Refused where
   * data or a majority would be lost with it, unless `force` accepts that.
   */
  leave(node: NodeId | null, force: boolean, by: string): Promise<void>;
  /** The copies or keys that the cluster would give up if `node` left now; null if none. */
  leaveCost(node: NodeId): Promise<string | null>;
  /** What {@link recover} would do now. */
  recoveryPlan(): Promise<RecoveryPlan>;
  /** Lets groups that lost their majority for good go on with what is left. @see Recovery.run */
  recover(lost: readonly NodeId[], by: string): Promise<RecoveryPlan>;
  /** Removes the reports of discarded writes from the status, and returns them. */
  acknowledgeDiscarded(by: string): Promise<readonly DiscardedWrites[]>;
  /** Returns the report of the comparison of replicas `id`. Begins a new one if `id` is null or unknown. */
  checkReplicas(id: string | null, by: string): Promise<ReplicaCheckReport>;
  /** What {@link skipEntry} would do to each quarantined shard. */
  skipPlan(): Promise<readonly SkipPlan[]>;
  /** Skips what keeps a shard in quarantine. @see Quarantines.skip */
  skipEntry(order: SkipOrder, by: string): Promise<SkipPlan>;
  /** What {@link upgrade} would do now. */
  upgradePlan(): Promise<UpgradePlan>;
  /** Has the cluster use what the newer release brought, for good. @see Upgrade.run */
  upgrade(by: string): Promise<UpgradePlan>;
  /** All keys and their changes, for a replica of Redis. @see Feeds.open */
  openFeed(options: FeedOptions): Feed;
  /** The change stream, as far as `rights` allow; null: all of it. Throws as `CremaCache.changes` does. */
  openChanges(options: ChangeOptions, rights: ReadRights | null): ExportFeed;
  /**
   * Stops or resumes moving replicas for the sake of balance; resolves once it is committed. What has begun is finished, and what
   * died is replaced all the same.
   */
  setRebalancePaused(paused: boolean, by: string): Promise<void>;
  rebalanceStatus(): Promise<RebalanceStatus>;
  /** @see CremaNode.reshardPlan */
  reshardPlan(target: ReshardTarget): Promise<ReshardPlan>;
  /** @see CremaNode.reshard */
  reshard(target: ReshardTarget, options: ReshardOptions, by: string): Promise<ReshardPlan>;
  reshardStatus(): Promise<ReshardStatus>;
  /** @see CremaNode.pauseSplit */
  setSplitPaused(paused: boolean, by: string): Promise<void>;
  /** Whether shards remove expired keys before somebody asks for them. @see switchExpiry */
  setExpiring(isOn: boolean): Promise<void>;
  /** Has a node with a disk write its replicas there, so that a restart begins with them; false: it has none. */
  takeCheckpoints(): boolean;
  /** null on a node without a disk. */
  readonly saves: Saves | null;
  /** Writes the replicas on this node and reads them again. Resolves with the reason for a failure, or null. @see replica/reload.ts */
  reloadReplicas(): Promise<string | null>;
}

/** Options of {@link CremaNode.join}. */
export interface JoinOptions {
  /** Discards the data of a node that is alone in its cluster. Default false: the join is refused. */
  readonly force?: boolean;
}

/** Options of {@link CremaNode.leave} and {@link CremaNode.drain}. */
export interface LeaveOptions {
  /** Accepts the loss of data or of a majority. Default false: the call is refused. */
  readonly force?: boolean;
}
