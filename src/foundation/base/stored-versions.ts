/**
 * The rules of stored data, by the cluster version that introduced them.
 *
 * A log can hold entries of any version, and each is applied by the rules of its own. A name in this table therefore stays for ever.
 * Only code that applies entries or reads stored formats may use it, which test/architecture/versions.test.ts checks.
 * @see docs/decisions/0028-cluster-version.md
 */

/** The first cluster version whose log entries and formats have each of these. */
export const STORED_SINCE = Object.freeze({
  /** Map commands that tell what the program of a new member speaks. */
  provenMembers: 2,
  /** Log entries that carry their limits, and are applied with the prices of the entry meter. */
  meteredEntries: 3,
  /** Key locks are exact: a held key does not expire, a lock on the whole shard covers every key, and a queued lock covers none. */
  exactKeyLocks: 3,
  /** `OBJECT ENCODING` in a script reports by the current members of a collection. */
  encodingByMembers: 3,
  /** The commands and options of Redis 7.2 to 8.4 that execute in the shard. */
  commandsOfVersion3: 3,
  /** Clock marks in log entries and snapshots, expiry times since 1970 in commands and snapshots, and the query `expiry`. */
  wallClockExpiry: 3,
  /** Hashes with field expiries in commands, snapshots and the change stream, and the removal of expired fields. */
  fieldExpiry: 3,
  /** Commands and scripts across shards: replayed steps, `hold`, `put-value`, the queries for copies of keys, and `await-ready`. */
  crossShardExecution: 3,
  /** A write or deletion of a key removes its load guard; the query `tag-age`. */
  loadGuards: 3,
  /** Users and configuration values in the cluster map, the map command `change-shared`, and the call that reports a member's settings. */
  sharedSettings: 3,
  /** The map command `begin-recovery`, and forcing a replica under its ballot. */
  automaticRecovery: 3,
  /** The map command `set-replication-factor`, `raisedFrom` in the map, and the call for a member's memory usage. */
  replicationFactorChanges: 3,
  /** Members that name their machine, in the map, in map commands and in the call to join. */
  workers: 3,
  /** Splits in the cluster map, in logs, snapshots and the change stream; sessions and responses that name a number of shards. */
  shardSplits: 3,
  /** RESTORE reads the formats of Redis 7.4 to 8.8 and of Valkey. In a script it runs on every replica. */
  newerDumps: 3,
  /** Accounted bytes follow the memory of the storage engine. */
  engineCosts: 4,
  /** `AGGREGATE COUNT` in unions and intersections of sorted sets. */
  aggregateCount: 4,
  /** A script, or a transaction on one shard, that exceeds a limit is rolled back. */
  atomicLimits: 4,
  /** Scripts have three times the steps, and no separate limit on the members of one command. */
  largerScripts: 4,
  /** `end-waits` returns the resolved positions of an XREAD on several streams that a split has ended or moved. */
  resumedStreamReads: 4,
  /** After a forced recovery: shards that stay closed until they are refilled, a pause in granting locks, and the tag indexes. */
  recoveryRepair: 4,
  /** In scripts: `MEMORY USAGE`, `PUBSUB`, `INFO`, the reply of `PUBLISH`, and the `REDIS_VERSION` that clients see. */
  scriptInspection: 4,
  /** The empty string as a key of Redis clients. */
  emptyKey: 4,
  /** Recoveries in the cluster map and in map commands. Per connection: the call for a node's history. */
  timelines: 5,
  /** Log entries that carry the scale of their shard's limits; the larger window of a session. */
  scaledLimits: 5,
  /** Doublings while a cluster restores its backup. */
  splitsInRestore: 5,
  /** Merges of shards: their map commands, log operations and change record, and layout versions. Per connection: following them. */
  shardMerges: 5,
  /** Every limit rolls back its script or transaction, and the parts of a cross-shard transaction are checked by a dry run on their shards. */
  completeRollback: 5,
  /** Scripts, and operations that name no key, wait only for the key locks that concern them. Snapshots record the keys of such locks. */
  narrowKeyLocks: 5,
  /** Strings of more than 16 MiB, their encoding in pages, and the prices of changes in place. */
  longStrings: 5,
  /** Members in the map that are slow or avoid leadership, and the call that compares delays. Per connection: timed pings. */
  slowMembers: 5,
  /** Messages of scripts and transactions in the log; the log operation `publish`. Per connection: the frames that read and confirm them. */
  loggedMessages: 6,
  /** The excess in log entries, and the reserve of scripts on a full shard; a renewed expiry is no growth; deleting a tag mark counts as an invalidation. */
  removalsAtLimit: 6,
  /** Strings of more than 16 MiB in requests and replies: staged values, references, and the queries `string-piece` and `get-versioned-range`. */
  wholeLongStrings: 6,
  /** Machine names in the cluster map, in map commands and in the call to join; owners of eventual keyspaces on different machines. */
  machineNames: 7,
  /** A SET that is applied from its bytes is refused by a closed fence even if its key exists. */
  fencedOverwrites: 7,
  /** The price of a semaphore's operation counts the keys of its permits only if the shard has such keys. */
  indexedPermitKeys: 8,
  /** An MGET in a script or transaction is refused before it copies more long strings than a script may hold. */
  countedLongReads: 8,
  /** A transaction does not run the queries whose replies it drops for their total size. */
  skippedQueries: 8,
  /** The log store keeps large records in payload files. The format of the data directory decides. */
  payloadFiles: 9,
  /** XREAD and XREADGROUP of Redis clients return all entries that were asked for, or fail. */
  wholeStreamReads: 9,
  /** A script's step limit does not scale those of commands and entries, and its commands earn it memory. */
  longScripts: 9,
  /** A function that changes a variable of its library is rolled back. */
  constantLibraries: 9,
  /** A script that needs the reply of `PUBLISH` and cannot leave its shard for it is rolled back. */
  exactPublishReplies: 9,
  /** Small sets of integers are returned in ascending order. */
  sortedIntegerSets: 9,
  /** A prepared part with conditions runs at the machine time of its vote, so no key of a condition has expired. */
  conditionsAtVote: 9,
  /** An increment adds to an integer of the `packed` codec, and keeps that form. */
  packedCounters: 9,
  /** Rate limits and load guards leave a key alone whose value they have not written. */
  foreignKeysKept: 9,
  /** No key counts as the holder of a lock or semaphore. */
  plainLockKeys: 10,
  /** Every prepared part runs at the machine time of its vote, so its TTLs do not wait for its `end`. */
  partsAtVote: 10,
  /** A shard takes more than {@link FORMER_KEYS_MAX} keys. */
  unlimitedKeys: 10,
  /** A write that keeps the expiry of a key keeps its lease, and a lease forgets a key in the entry that detaches it. */
  keptLeases: 10,
});

/** The keys of one shard before `STORED_SINCE.unlimitedKeys`. */
export const FORMER_KEYS_MAX = 8_000_000;
