/**
 * A cluster member embedded in your process, and the types of the data API.
 */

export { describeEvent } from "./control/status/events/event-text.ts";
export { CremaNode, type OpenHooks } from "./crema-node.ts";
export { CremaReplica, type ReplicaHooks } from "./crema-replica.ts";
export type {
  CapacityStatus,
  ExcessData,
  LossOutcome,
  MachineUsage,
} from "./fleet/cluster/capacity/capacity-status.ts";
export type { SlowCause, Slowness } from "./fleet/cluster/cluster-map.ts";
export type { MissingCopies } from "./fleet/cluster/fleet-snapshot.ts";
export type {
  GroupMove,
  MovePhase,
  MoveState,
  NodeShare,
  RebalanceProgress,
} from "./fleet/cluster/rebalancing/rebalance-progress.ts";
export type { RecoveryPlan, RecoveryStep } from "./fleet/cluster/recovery/recovery-plan.ts";
export type { DiscardedWrites } from "./fleet/cluster/settings/discard-reports.ts";
export type { OldMember, UpgradePlan } from "./fleet/cluster/upgrade.ts";
export type { EventMachine, LogEntry, NodeEvent } from "./fleet/member/node-events.ts";
export type { Address } from "./foundation/base/address.ts";
export { formatAddress, parseAddress } from "./foundation/base/address.ts";
export { CremaError, type CremaErrorCode } from "./foundation/base/errors.ts";
export { parseFsync } from "./foundation/base/fsync-policy.ts";
export type { ClusterId, NodeId, ShardId } from "./foundation/base/ids.ts";
export {
  DEFAULT_CLUSTER_PORT,
  DEFAULT_HTTP_PORT,
  DEFAULT_NODE_OPTIONS,
  DEFAULT_RESP_PORT,
  type GivenNodeOptions,
  IDLE_TTL_MS_MAX,
  IDLE_TTL_MS_MIN,
  MEMORY_BYTES_MIN,
  type NodeOptions,
} from "./foundation/config/options.ts";
export type { GivenReplicaOptions } from "./foundation/config/replica-options.ts";
export type { SeedProvider, SeedRequest } from "./foundation/config/seed-provider.ts";
export { type Consistency, TooFewAnswersError } from "./keyspaces/eventual/consistency.ts";
export type { KeyspaceSettings } from "./keyspaces/eventual/settings.ts";
export type { EventualStorage, StoredChange } from "./keyspaces/eventual/storage.ts";
export type { CacheStats, Codec } from "./library/api/cache-api.ts";
export type { CacheValue, Versioned } from "./library/api/cache-values.ts";
export type {
  ClusterConfiguration,
  ClusterUsers,
  PlacementRules,
} from "./library/api/cluster-administration.ts";
export type { CollectionOptions, TakeOptions } from "./library/api/collections/collection.ts";
export type { FieldOptions, Hash, HashOperations } from "./library/api/collections/hash.ts";
export type { List, ListOperations } from "./library/api/collections/list.ts";
export type {
  RangeOptions,
  Scored,
  ScoreRange,
  SortedSet,
  SortedSetOperations,
} from "./library/api/collections/sorted-set.ts";
export type { AddOptions, ReadOptions, Stream, StreamOperations } from "./library/api/collections/stream.ts";
export type { StreamEntry, StreamOptions } from "./library/api/collections/stream-entry.ts";
export type {
  GroupCounts,
  GroupEntry,
  GroupOptions,
  RetryOptions,
  RunOptions,
  StreamGroup,
} from "./library/api/collections/stream-group.ts";
export type { ValueSet, ValueSetOperations } from "./library/api/collections/value-set.ts";
export type {
  GetOrSetOptions,
  LoadContext,
  LoadedValues,
  LoadMany,
  LoadManyContext,
} from "./library/api/computed/computed-options.ts";
export type { Load } from "./library/api/computed/computed-values.ts";
export type { CremaCache } from "./library/api/crema-cache.ts";
export type { KeyRangeEntry, KeyRangeOptions, KeyRangePage } from "./library/api/key-ranges.ts";
export type { UpdateOptions, Updater } from "./library/api/key-updates.ts";
export type { Listening } from "./library/api/listening.ts";
export type { LiveMap, LiveMapEvents, LiveMapOptions } from "./library/api/live-map.ts";
export type {
  Election,
  ElectionEvents,
  ElectionOptions,
  Leader,
  Leadership,
} from "./library/api/locks/election.ts";
export type { LeaseOptions } from "./library/api/locks/held-lease.ts";
export type { LeaderWatchOptions } from "./library/api/locks/leader-watch.ts";
export type { Lock, LockOptions, TryLockOptions } from "./library/api/locks/lock.ts";
export type { SubscribeTarget } from "./library/api/message-api.ts";
export type {
  Namespace,
  NamespaceKey,
  NamespaceOperations,
  NamespaceOptions,
  TypedValue,
} from "./library/api/namespace.ts";
export type { NearOptions, NearStats } from "./library/api/near/near-cache.ts";
export type { RateLimit, RateLimitOptions, RateLimitResult } from "./library/api/rate-limit.ts";
export type { ReceivedMessage, SubscribeOptions, Subscription } from "./library/api/subscription.ts";
export type {
  CollectionOperation,
  IncrementOperation,
  LockGuard,
  Operation,
  ResultOf,
  ResultsOf,
  TypedRead,
  VersionGuard,
} from "./library/api/transaction-operations.ts";
export type { TypedChange } from "./library/api/typed-watch.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "./library/api/value-schema.ts";
export type { EventualCounter } from "./library/eventual-api/eventual-counter.ts";
export type {
  EventualChange,
  EventualKeyspace,
  EventualPutOptions,
} from "./library/eventual-api/eventual-keyspace.ts";
export type { EventualSet } from "./library/eventual-api/eventual-set.ts";
export type { EventualOptions, KeyspaceStatus } from "./library/eventual-api/keyspace-api.ts";
export type { Keyspaces } from "./library/eventual-api/keyspaces.ts";
export type { Service } from "./library/services/service.ts";
export {
  type MemberAnswer,
  type ServiceCall,
  ServiceError,
  type ServiceHandlers,
  type ServiceOptions,
  type ServiceTarget,
} from "./library/services/service-types.ts";
export type {
  CallOptions,
  CasOptions,
  GetOptions,
  IncrementOptions,
  PutOptions,
  TransactionOptions,
} from "./requests/contracts/call-options.ts";
export type { Lease } from "./requests/contracts/lease.ts";
export type { PlacementSuggestion } from "./requests/contracts/placement-api.ts";
export type {
  EntryCommand,
  QuarantinedReplica,
  SkipOrder,
  SkipPlan,
} from "./requests/contracts/quarantine.ts";
export type {
  Promoted,
  PromoteOptions,
  ReplicaState,
  ReplicaStatus,
} from "./requests/contracts/replica-api.ts";
export type {
  ClusterUser,
  ConfigValue,
  SettingsChange,
  UserDeletion,
} from "./requests/contracts/settings-api.ts";
export type { JoinOptions, LeaveOptions } from "./servers/admin/admin-api.ts";
export type { Problem, ProblemSeverity } from "./servers/admin/problems.ts";
export type {
  ClusterShape,
  MergeStatus,
  ReplicaAmount,
  ReshardOptions,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
  SplitStatus,
} from "./servers/admin/reshard-api.ts";
export type {
  ClusterStatus,
  GroupStatus,
  MemberState,
  MemberStatus,
  MemberTrouble,
  MemberTroubleKind,
  NodeMetrics,
  RebalanceStatus,
  SettingDifference,
  ShardStatus,
} from "./servers/admin/status.ts";
export type { BackupStatus } from "./streams/backup/backup-api.ts";
export type {
  Change,
  ChangeBatch,
  ChangedKey,
  ChangedKeyState,
  ChangeFeed,
  ChangeOptions,
  ChangeOrigin,
  ChangeValue,
  DataChange,
  ShardMerge,
  ShardNotice,
  ShardSplit,
} from "./streams/changes/change-feed.ts";
export type { WatchChange } from "./streams/changes/watch-feed.ts";
export type { Watch, WatchOptions, WatchPosition } from "./streams/changes/watch-reader.ts";
