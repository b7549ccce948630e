/**
 * What the doors (RESP, HTTP) need of a node, without promises on the way of a request.
 */

import type { AbortSignalLike } from "../base/abort-signal.ts";
import type { Address } from "../base/address.ts";
import type { ClusterId, GroupId, NodeId, ShardId } from "../base/ids.ts";
import type { CallArguments } from "../shard/execution/shard-call.ts";
import type { Query } from "../shard/query.ts";
import type { Reply } from "../shard/reply.ts";
import type {
  KeysQuestion,
  ReplySink,
  ShardDoor,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../shard/shard-api.ts";
import type { RebalanceProgress } from "../cluster/rebalancing/rebalance-progress.ts";
import type { RecoveryPlan } from "../cluster/recovery/recovery-plan.ts";
import type { UpgradePlan } from "../cluster/upgrade.ts";
import type { Feed, FeedWishes } from "./feed.ts";
import type { QuarantinedReplica, SkipOrder, SkipPlan } from "./quarantine.ts";

/**
 * Order: the requests of one node to one shard are decided in the order they were asked, across retries and changes of
 * leaders too. A linearizable read sees every write that was asked before it, answered or not; it may also see later
 * ones, so whoever promises more (a pipeline on one connection) holds a write back until the reads before it are answered.
 */
export interface RequestDoor extends ShardDoor {
  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void;
  readWidely(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void;
  wait(shard: ShardId, call: CallArguments, forMs: number, timeoutMs: number, sink: ReplySink): WaitingCall;
  /** The answer to a `stats` query, for a backup: also from a node that answers nobody else, so that its data can be saved. */
  readStats(shard: ShardId, timeoutMs: number, sink: ReplySink): void;
}

/** The door for a program in the same process, which can be answered within its call. */
export interface EmbeddedDoor extends RequestDoor {
  /**
   * What a `local` read of `shard` would be answered by this node's replica, now; undefined when there is none that was ever filled, or it is
   * behind what callers of this node were told, so that `read` has to wait or to ask another node. Throws what `read` fails with at once, and counts as it does, except for undefined.
   */
  readHere(shard: ShardId, query: Query): Reply | undefined;
}

export type {
  Consistency,
  KeysQuestion,
  ReplySink,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../shard/shard-api.ts";
export type { RecoveryPlan, RecoveryStep } from "../cluster/recovery/recovery-plan.ts";
export type { OldMember, UpgradePlan } from "../cluster/upgrade.ts";

export type { EntryCommand, QuarantinedReplica, SkipOrder, SkipPlan } from "./quarantine.ts";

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

export { NO_TURN_NOTES, type TurnNotes } from "../scheduler/turn-watch.ts";

/** Counters and gauges of one node, read when somebody asks. Every one moves. */
export interface NodeMetrics {
  readonly counters: Readonly<Record<string, number>>;
  readonly gauges: Readonly<Record<string, number>>;
}

/** A member that is needed and does not answer. */
export interface MissingMember {
  readonly nodeId: NodeId;
  /** null: nobody remembers it. */
  readonly address: Address | null;
}

export type NodeEvent =
  | {
      readonly type: "member-joined" | "member-suspected" | "member-died" | "member-left";
      readonly nodeId: NodeId;
      readonly address: Address;
      /** It does not answer, and had handed over what it led: so does a node that stops in order. Else absent. */
      readonly handedOver?: true;
    }
  | {
      readonly type: "leader-changed";
      readonly group: GroupId;
      readonly leader: NodeId | null;
      readonly term: number;
    }
  | {
      readonly type: "configuration-changed";
      readonly group: GroupId;
      readonly voters: readonly NodeId[];
      readonly votersOutgoing: readonly NodeId[];
      readonly learners: readonly NodeId[];
    }
  | { readonly type: "map-changed"; readonly version: number }
  /** The voters of a shard have changed from one stable set to another: told once, on every node. */
  | {
      readonly type: "shard-moved";
      readonly shard: ShardId;
      readonly from: readonly NodeId[];
      readonly to: readonly NodeId[];
    }
  | { readonly type: "founded" | "joined"; readonly clusterId: ClusterId }
  /** A new, empty cluster was founded by nodes that were given seeds: where somebody may expect an older one with data. */
  | { readonly type: "cold-start"; readonly clusterId: ClusterId }
  | { readonly type: "seed-unreachable" | "seed-reachable"; readonly seed: Address; readonly reason: string }
  /** The machine of this node has another address, and the others are told. */
  | { readonly type: "address-changed"; readonly address: Address; readonly previous: Address }
  /** A firewall, perhaps: one of the two protocols of the cluster port does not pass between this node and others; or does again. */
  | {
      readonly type: "port-blocked" | "port-open";
      readonly protocol: "udp" | "tcp";
      readonly reason: string;
    }
  | { readonly type: "cluster-conflict"; readonly address: Address; readonly clusterId: ClusterId }
  /** This node holds as much as it may; or again much less. Both over all its replicas. */
  | {
      readonly type: "capacity-reached" | "capacity-left";
      readonly bytes: number;
      readonly entries: number;
    }
  /** Writes that add something will be refused before long: `usedShare` (0 .. 1) of what this node may hold is in use. */
  | {
      readonly type: "capacity-near";
      readonly bytes: number;
      readonly entries: number;
      readonly usedShare: number;
    }
  /** The disk is full or nearly so, confirms nothing, or does again what it should (`reason`, for people). */
  | { readonly type: "disk-full" | "disk-stalled" | "disk-recovered"; readonly reason: string }
  /** The replica on this node cannot apply the log entry at `index`, and serves nothing. */
  | {
      readonly type: "shard-quarantined";
      readonly shard: ShardId;
      readonly index: number;
      readonly reason: string;
    }
  /** The quarantine at `index` is over on this node. */
  | { readonly type: "shard-resumed"; readonly shard: ShardId; readonly index: number }
  /** What the store had kept of a group was damaged: a leader fills it again. */
  | { readonly type: "store-damaged"; readonly group: GroupId; readonly reason: string }
  | {
      readonly type: "checkpoint-taken";
      readonly group: GroupId;
      readonly index: number;
      readonly bytes: number;
      readonly durationMs: number;
    }
  /** Groups have had no leader for longer than an election takes: nobody can write to the keys of `shards`. Told once, and again for more of them. */
  | {
      readonly type: "outage";
      readonly shards: readonly ShardId[];
      /** The system group, too: nobody can join, leave or be replaced. */
      readonly system: boolean;
      /** Of the wall clock, in milliseconds. */
      readonly sinceWallMs: number;
      /** Members without whom there is no majority. Empty: enough of them answer. */
      readonly missing: readonly MissingMember[];
      /** What to do, for people. */
      readonly advice: string;
    }
  /** All of them have had leaders again for a while. */
  | {
      readonly type: "outage-over";
      readonly shards: readonly ShardId[];
      readonly system: boolean;
      readonly lastedMs: number;
      /** Of this node's clients, because nobody led the shard. */
      readonly requestsFailed: number;
    }
  /** `reason`: for people. Absent from a node of release 0.1. */
  | { readonly type: "not-ready"; readonly reason?: string }
  | { readonly type: "leaving" | "stopping" | "ready" };

/** What may be changed of a node while it runs. It holds until the process ends. */
export interface TuningDoor {
  /** Accounted bytes of all replicas that the node may hold; 0: as many as come. */
  maxMemoryBytes: number;
  /** What gives way at its limits. */
  evictionPolicy: "lru" | "lfu" | "none";
  /** Settles when the nodes that lead its shards obey both, too, or do not answer. */
  readonly limitKnown: Promise<void>;
  /** The limit leaves no room for even the smallest key. */
  readonly isFull: boolean;
}

/** Where the bytes of a shard's backup go. */
export interface BackupSink {
  /** `chunk` is valid during the call only. A promise delays what comes next; a throw or rejection ends the backup. */
  write(chunk: Uint8Array): void | Promise<void>;
}

/** What the operator's doors (HTTP, CLI) need beyond requests. Orders go to the log with who gave them (`by`): "over HTTP from 10.0.0.9:51234". */
export interface AdminDoor {
  readonly nodeId: NodeId;
  /** null until the node belongs to a cluster. */
  readonly clusterId: ClusterId | null;
  /** Why the node is not ready to serve, for people; null when it is. */
  notReadyReason(): string | null;
  /** What is wrong with this node's address and network although it may be ready, for people. */
  problems(): readonly string[];
  /** Why stopping this node now would put some group below full tolerance; null when it is safe. */
  unsafeToStopReason(): Promise<string | null>;
  clusterStatus(): Promise<ClusterStatus>;
  /** As far as this node knows, at once. */
  members(): readonly MemberStatus[];
  /** By shard: who leads it, as far as this node knows. */
  leaders(): readonly (NodeId | null)[];
  metrics(): NodeMetrics;
  /** What the HTTP door of `member` answers to `question` about its figures; null: it has none. @see MemberFigures.ask */
  figuresOf(member: NodeId, question: unknown): Promise<unknown>;
  /** Calls `listener` for every event from now on; returns how to stop. */
  onEvent(listener: (event: NodeEvent) => void): () => void;
  /** Refused where what this node holds would be lost, unless `force` accepts that. */
  join(seeds: readonly Address[], force: boolean, by: string): Promise<void>;
  /**
   * Drains `node`; resolves when the cluster map no longer lists it. Of this one (null): when the map says that it leaves. Refused where
   * data or a majority would be lost with it, unless `force` accepts that.
   */
  leave(node: NodeId | null, force: boolean, by: string): Promise<void>;
  /** What {@link recover} would do now. */
  recoveryPlan(): Promise<RecoveryPlan>;
  /** Lets groups that lost their majority for good go on with what is left. @see Recovery.run */
  recover(lost: readonly NodeId[], by: string): Promise<RecoveryPlan>;
  /** What {@link skipEntry} would do to each quarantined shard. */
  skipPlan(): Promise<readonly SkipPlan[]>;
  /** Skips what keeps a shard in quarantine. @see Quarantines.skip */
  skipEntry(order: SkipOrder, by: string): Promise<SkipPlan>;
  /** What {@link upgrade} would do now. */
  upgradePlan(): Promise<UpgradePlan>;
  /** Has the cluster use what the newer release brought, for good. @see Upgrade.run */
  upgrade(by: string): Promise<UpgradePlan>;
  /** Writes the section of one shard, as `wire/backup/backup-codec.ts` describes it. @see Backups.send */
  backupShard(shard: ShardId, sink: BackupSink, signal: AbortSignalLike): Promise<void>;
  /** All keys and their changes, for a replica of Redis. @see Feeds.open */
  openFeed(wishes: FeedWishes): Feed;
  /**
   * Stops or resumes moving replicas for the sake of balance; resolves once it is committed. What has begun is finished, and what
   * died is replaced all the same.
   */
  setRebalancePaused(paused: boolean, by: string): Promise<void>;
  rebalanceStatus(): Promise<RebalanceStatus>;
  /** Whether shards remove expired keys before somebody asks for them. @see switchExpiry */
  setExpiring(isOn: boolean): Promise<void>;
  /** Has a node with a disk write its replicas there, so that a restart begins with them; false: it has none. */
  takeCheckpoints(): boolean;
  /** Writes the replicas on this node and reads them again. Answers why not; null: it is done. @see debugging.ts */
  reloadReplicas(): Promise<string | null>;
}

/** How much a line for people matters. */
export type LogLevel = "debug" | "info" | "warn" | "error";

export interface JoinOptions {
  /** Accept that what this node holds is lost, if it is alone in its cluster. Default false: then it is refused. */
  readonly force?: boolean;
}

export interface LeaveOptions {
  /** Accept that data or a majority is lost with the node. Default false: then it is refused. */
  readonly force?: boolean;
}
