/**
 * A client for programs that use a cluster without being a member.
 */

export type { CacheStats, Codec } from "./api/cache-api.ts";
export type { CacheValue, Versioned } from "./api/cache-values.ts";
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
export { CremaError, type CremaErrorCode } from "./base/errors.ts";
export type { WatchChange } from "./changes/watch-feed.ts";
export type { Watch, WatchOptions } from "./changes/watch-reader.ts";
export type { GivenClientOptions } from "./client/client-options.ts";
export type {
  ClientEvents,
  ConnectedEvent,
  DisconnectedEvent,
  RejoinedEvent,
} from "./client/rejoining-client.ts";
export type { SeedProvider, SeedRequest } from "./cluster/seeds/seed-provider.ts";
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
  ShardNotice,
} from "./contracts/change-feed.ts";
export type { CremaCache } from "./crema-cache.ts";
export { CremaClient } from "./crema-client.ts";
export { type Consistency, TooFewAnswersError } from "./eventual/consistency.ts";
export type { KeyspaceSettings } from "./eventual/settings.ts";
export type { EventualCounter } from "./eventual-api/eventual-counter.ts";
export type {
  EventualChange,
  EventualKeyspace,
  EventualPutOptions,
} from "./eventual-api/eventual-keyspace.ts";
export type { EventualSet } from "./eventual-api/eventual-set.ts";
export type { EventualOptions, KeyspaceStatus } from "./eventual-api/keyspace-api.ts";
export type { Keyspaces } from "./eventual-api/keyspaces.ts";
