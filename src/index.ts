/**
 * A cluster member embedded in your process, and the types of the data API.
 */

export type { CacheStats, Codec } from "./api/cache-api.ts";
export type { CacheValue, Versioned } from "./api/cache-values.ts";
export type { ClusterConfiguration, ClusterUsers, PlacementRules } from "./api/cluster-administration.ts";
export type { CollectionOptions, TakeOptions } from "./api/collections/collection.ts";
export type { FieldOptions, Hash } from "./api/collections/hash.ts";
export type { List } from "./api/collections/list.ts";
export type { RangeOptions, Scored, ScoreRange, SortedSet } from "./api/collections/sorted-set.ts";
export type { AddOptions, ReadOptions, Stream } from "./api/collections/stream.ts";
export type { StreamEntry } from "./api/collections/stream-entry.ts";
export type { GroupEntry, GroupOptions, StreamGroup } from "./api/collections/stream-group.ts";
export type { ValueSet } from "./api/collections/value-set.ts";
export type {
  GetOrSetOptions,
  LoadContext,
  LoadedValues,
  LoadMany,
  LoadManyContext,
} from "./api/computed/computed-options.ts";
export type { Load } from "./api/computed/computed-values.ts";
export type { LiveMap, LiveMapEvents, LiveMapOptions } from "./api/live-map.ts";
export type { Election, ElectionEvents, ElectionOptions, Leadership } from "./api/locks/election.ts";
export type { Lock, LockOptions, TryLockOptions } from "./api/locks/lock.ts";
export type { Namespace, NamespaceOperations, NamespaceOptions, TypedValue } from "./api/namespace.ts";
export type { NearOptions, NearStats } from "./api/near/near-cache.ts";
export type { RateLimit, RateLimitOptions, RateLimitResult } from "./api/rate-limit.ts";
export type { ReceivedMessage, SubscribeOptions, Subscription } from "./api/subscription.ts";
export type { Operation, ResultOf, ResultsOf, TypedRead } from "./api/transaction-operations.ts";
export type { TypedChange } from "./api/typed-watch.ts";
export type { Address } from "./base/address.ts";
export { formatAddress, parseAddress } from "./base/address.ts";
export { CremaError, type CremaErrorCode } from "./base/errors.ts";
export { parseFsync } from "./base/fsync-policy.ts";
export type { ClusterId, NodeId, ShardId } from "./base/ids.ts";
export type { WatchChange } from "./changes/watch-feed.ts";
export type { Watch, WatchOptions } from "./changes/watch-reader.ts";
export type {
  CapacityStatus,
  ExcessData,
  LossOutcome,
  MachineUsage,
} from "./cluster/capacity/capacity-status.ts";
export type { SlowCause, Slowness } from "./cluster/cluster-map.ts";
export type {
  GroupMove,
  MovePhase,
  MoveState,
  NodeShare,
  RebalanceProgress,
} from "./cluster/rebalancing/rebalance-progress.ts";
export type { RecoveryPlan, RecoveryStep } from "./cluster/recovery/recovery-plan.ts";
export type { SeedProvider, SeedRequest } from "./cluster/seeds/seed-provider.ts";
export type { DiscardedWrites } from "./cluster/settings/discard-reports.ts";
export type { OldMember, UpgradePlan } from "./cluster/upgrade.ts";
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
} from "./config/options.ts";
export type { GivenReplicaOptions } from "./config/replica-options.ts";
export type { JoinOptions, LeaveOptions } from "./contracts/admin-api.ts";
export type { CallOptions, PutOptions, TransactionOptions } from "./contracts/call-options.ts";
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
} from "./contracts/change-feed.ts";
export type { EventMachine, LogEntry, NodeEvent } from "./contracts/node-events.ts";
export type { PlacementSuggestion } from "./contracts/placement-api.ts";
export type { Problem, ProblemSeverity } from "./contracts/problems.ts";
export type { EntryCommand, QuarantinedReplica, SkipOrder, SkipPlan } from "./contracts/quarantine.ts";
export type { Promoted, PromoteOptions, ReplicaState, ReplicaStatus } from "./contracts/replica-api.ts";
export type {
  ClusterShape,
  MergeStatus,
  ReplicaAmount,
  ReshardOptions,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
  SplitStatus,
} from "./contracts/reshard-api.ts";
export type { ClusterUser, ConfigValue, SettingsChange, UserDeletion } from "./contracts/settings-api.ts";
export type {
  BackupStatus,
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
} from "./contracts/status.ts";
export type { CremaCache } from "./crema-cache.ts";
export { CremaNode, type OpenHooks } from "./crema-node.ts";
export { CremaReplica, type ReplicaHooks } from "./crema-replica.ts";
export { type Consistency, TooFewAnswersError } from "./eventual/consistency.ts";
export type { KeyspaceSettings } from "./eventual/settings.ts";
export type { EventualStorage, StoredChange } from "./eventual/storage.ts";
export type { EventualCounter } from "./eventual-api/eventual-counter.ts";
export type {
  EventualChange,
  EventualKeyspace,
  EventualPutOptions,
} from "./eventual-api/eventual-keyspace.ts";
export type { EventualSet } from "./eventual-api/eventual-set.ts";
export type { EventualOptions, KeyspaceStatus } from "./eventual-api/keyspace-api.ts";
export type { Keyspaces } from "./eventual-api/keyspaces.ts";
export type { Service } from "./services/service.ts";
export {
  type MemberAnswer,
  type ServiceCall,
  ServiceError,
  type ServiceHandlers,
  type ServiceOptions,
  type ServiceTarget,
} from "./services/service-types.ts";
export { describeEvent } from "./status/events/event-text.ts";
