/**
 * The cluster version decides which features of newer releases the members of a cluster may use. It is stored in the cluster map, and
 * only rises. A release speaks its own version and the previous one, and rises to its own only on an operator's order.
 *
 * A message that the previous release does not know gets a name in {@link SINCE}. The rules of stored data are in `stored-versions.ts`.
 * @see docs/decisions/0028-cluster-version.md
 */

/** Oldest and newest cluster version that this program speaks. */
export const CLUSTER_VERSION_MIN = 8;
export const CLUSTER_VERSION_MAX = 9;

/** The version of release 0.1.0. The handshake and the founding probe work with every release from there. */
export const CLUSTER_VERSION_FIRST = 1;

/** The cluster version that each of these needs. */
export const SINCE = Object.freeze({
  /** Map commands that tell what the program of a new member speaks. */
  provenMembers: 2,
  /** The condition "if-some-earlier" of the command `expire`. */
  expireIfSomeEarlier: 2,
  /** The command `set-bit`. */
  bits: 2,
  /** The command `clear-all`. */
  clearAll: 2,
  /** Transactions: several commands at one moment. */
  transactions: 2,
  /** Frames that carry messages of clients to each other, and tell who listens to what. */
  messages: 2,
  /** Values that are no strings: the command and the query `call`, and what snapshots and backups hold of them. */
  collections: 2,
  /** Databases above 0: the commands `clear-database` and `swap-databases`, the queries `of-database` and `key-counts`, and keys that bear a mark. */
  databases: 2,
  /** Scripts: the commands `run-script`, `load-script` and `forget-scripts`, and what snapshots hold of them. */
  scripts: 2,
  /** Libraries of functions: the commands `change-libraries` and `call-function`, the query `libraries`, and what snapshots hold of them. */
  functions: 2,
  /** A founding and a cluster map that name how keys find their shards. */
  slots: 2,
  /** Calls that wait until somebody writes: the commands `wait`, `end-waits` and `drop-waits`, the query `wait-news`, and what snapshots hold of them. */
  blocking: 2,
  /** Frames that carry the writes of eventual keyspaces to every member. */
  eventual: 2,
  /** Calls of services that programs offer each other. */
  services: 2,
  /** Connections of clients that are no members, and the command `close-session`. */
  clients: 2,
  /** The command `take-tokens`. */
  rateLimits: 2,
  /** Requests that say to which trace they belong. */
  tracing: 2,
  /** Calls by which a node gathers keys and changes for a replica of Redis. */
  feeds: 2,
  /** The call that has a member stop or go on removing expired keys by itself. */
  expirySwitch: 2,
  /** Log entries that carry their limits, and are applied with the prices of the entry meter. */
  meteredEntries: 3,
  /** Key locks are exact: a held key does not expire, a lock on the whole shard covers every key, and a queued lock covers none. */
  exactKeyLocks: 3,
  /** `OBJECT ENCODING` in a script reports by the current members of a collection. */
  encodingByMembers: 3,
  /** The commands and options of Redis 7.2 to 8.4 that execute in the shard. */
  commandsOfVersion3: 3,
  /** Skip records in the log of a shard, copies for quarantined replicas, and the failure `quarantined` of a request. */
  skippedEntries: 3,
  /** Clock marks in log entries and snapshots, expiry times since 1970 in commands and snapshots, and the query `expiry`. */
  wallClockExpiry: 3,
  /** Hashes with field expiries in commands, snapshots and the change stream, and the removal of expired fields. */
  fieldExpiry: 3,
  /** The commands in `shard/locks`, the query `lock-news`, and the locks and tokens in snapshots. */
  lockTable: 3,
  /** The log operation `record-changes`, its record in snapshots, and the calls of consumers. */
  changeStream: 3,
  /** Founding with a pending restore, the log operation `fenced`, and the call for the age of the backup. */
  restoreAtFounding: 3,
  /** Commands and scripts across shards: replayed steps, `hold`, `put-value`, the queries for copies of keys, and `await-ready`. */
  crossShardExecution: 3,
  /** Key blocks in snapshots and checkpoints. */
  keyBlocks: 3,
  /** Rights of a script's caller that name subcommands and turn on the check of key patterns. */
  exactScriptRights: 3,
  /** A write or deletion of a key removes its load guard; the query `tag-age`. */
  loadGuards: 3,
  /** Eventual keyspaces: confirmed hand-off, and client writes with a reserved timestamp. Used per connection, once both ends speak it. */
  eventualConfirmations: 3,
  /** Forwarded requests that come in batches or name the round of their lane, and the responses to them. */
  batchedRequests: 3,
  /** Users and configuration values in the cluster map, the map command `change-shared`, and the call that reports a member's settings. */
  sharedSettings: 3,
  /** Placement rules in the cluster map, in snapshots and in the change stream; the log operation `set-placement`; the query `foreign-key`. */
  placementRules: 3,
  /** The query `expiry-counts`. */
  expiryCounts: 3,
  /** Evictions that spare keys without an expiry, and requests for them. */
  volatileEviction: 3,
  /** The call for a member's named Redis clients. Used per connection, once both ends speak it. */
  namedClients: 3,
  /** The map command `begin-recovery`, and forcing a replica under its ballot. */
  automaticRecovery: 3,
  /** The map command `set-replication-factor`, `raisedFrom` in the map, and the call for a member's memory usage. */
  replicationFactorChanges: 3,
  /** Members that name their machine, in the map, in map commands and in the call to join. */
  workers: 3,
  /** Splits in the cluster map, in logs, snapshots and the change stream; sessions and responses that name a number of shards. */
  shardSplits: 3,
  /** The call by which a member invites a node without a cluster. Used per connection, once both ends speak it. */
  invitations: 3,
  /** Clients that log in as users, the fault `denied`, and the query `session-owner`. */
  userLogins: 3,
  /** The gossip broadcast by which a former leader says that its group has no leader. */
  resignations: 3,
  /** RESTORE reads the formats of Redis 7.4 to 8.8 and of Valkey. In a script it runs on every replica. */
  newerDumps: 3,
  /** The queries `uncounted` and `key-sample`. */
  inspectionQueries: 3,
  /** The call for a member's event history. Used per connection, once both ends speak it. */
  eventHistory: 3,
  /** Released claims in a backup location. Per connection: the calls for backup status and final backups, and a client's list of ancestors. */
  backupClaims: 4,
  /** Accounted bytes follow the memory of the storage engine. */
  engineCosts: 4,
  /** `AGGREGATE COUNT` in unions and intersections of sorted sets. */
  aggregateCount: 4,
  /** The call by which a draining member gives up its votes. Used per connection, once both ends speak it. */
  exitNotices: 4,
  /** The call for a vote on a recovery of the system group. Used per connection, once both ends speak it. */
  recoveryVotes: 4,
  /** Connections of purpose `relay`, and the calls that find a relay. Per connection: the call for a member's health. */
  relays: 4,
  /** Rules of cluster users and of scripts with bytes that are white space in Latin-1, such as the A0 of `à`. */
  utf8Rules: 4,
  /** A script, or a transaction on one shard, that exceeds a limit is rolled back. */
  atomicLimits: 4,
  /** Scripts have three times the steps, and no separate limit on the members of one command. */
  largerScripts: 4,
  /** Scripts that run on condition that their predecessor in a pipeline has run. */
  chainedScripts: 4,
  /** Options of `prepare` and `commit`, parts that are staged in pieces, and collections that are read in pieces. */
  largeTransactions: 4,
  /** `end-waits` returns the resolved positions of an XREAD on several streams that a split has ended or moved. */
  resumedStreamReads: 4,
  /** After a forced recovery: shards that stay closed until they are refilled, a pause in granting locks, and the tag indexes. */
  recoveryRepair: 4,
  /** The call by which a member reports its Sentinel port and state. Used per connection, once both ends speak it. */
  sentinels: 4,
  /** In scripts: `MEMORY USAGE`, `PUBSUB`, `INFO`, the reply of `PUBLISH`, and the `REDIS_VERSION` that clients see. */
  scriptInspection: 4,
  /** The empty string as a key of Redis clients. */
  emptyKey: 4,
  /** Frames by which a client publishes and subscribes. */
  clientMessages: 4,
  /** Frames that confirm a linearizable read at a local replica. */
  replicaReads: 4,
  /** The flag of a forwarded write that was sent before. Used per connection, once both ends speak it. */
  resentWrites: 5,
  /** Recoveries in the cluster map and in map commands. Per connection: the call for a node's history. */
  timelines: 5,
  /** The call for a node's state before a join, and invitations of nodes that have an empty cluster. Used per connection. */
  checkedJoins: 5,
  /** The shared setting that turns automatic splits on or off. */
  shardMode: 5,
  /** Log entries that carry the scale of their shard's limits; the larger window of a session. */
  scaledLimits: 5,
  /** The calls that find a Redis client by its id, and act on it. Used per connection, once both ends speak it. */
  clusterClientIds: 5,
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
  /** Per connection: local reads that name the index and the layout which the replica must have reached. */
  zoneReads: 5,
  /** Members in the map that are slow or avoid leadership, and the call that compares delays. Per connection: timed pings. */
  slowMembers: 5,
  /** Members of weight 0, and their calls for eventual records. Per connection: the call that asks whether such a member has outlived its cluster. */
  membersWithoutData: 5,
  /** Messages of scripts and transactions in the log; the log operation `publish`. Per connection: the frames that read and confirm them. */
  loggedMessages: 6,
  /** The log operation `wait` for several equal calls. */
  groupedWaits: 6,
  /** The shared setting with the options of `--shards auto`. */
  shardLimits: 6,
  /** Read leases: their Raft messages, their mark in a configuration, the leased reads of clients, and the setting `read-leases`. */
  readLeases: 6,
  /** The Raft message with which a leader lets a follower commit by itself. */
  followerCommit: 6,
  /** Watches that share a subscription through a set of prefixes. Per connection: progress notifications, and the reason of a refusal. */
  sharedWatches: 6,
  /** The excess in log entries, and the reserve of scripts on a full shard; a renewed expiry is no growth; deleting a tag mark counts as an invalidation. */
  removalsAtLimit: 6,
  /** Per connection: the call by which a client reports its requests. A node does not count the requests of such a client itself. */
  clientReports: 6,
  /** The shared setting of `CLIENT PAUSE`, and the call that waits for the running writes of a member. */
  clientPause: 6,
  /** ACL selectors in cluster users, and in the rights of scripts. */
  aclSelectors: 6,
  /** The call for the clients, hot keys and locks of a member. Used per connection. */
  activityReports: 6,
  /** The cluster setting `cluster-enabled`, which older members would not obey. */
  clusterEnabled: 6,
  /** Strings of more than 16 MiB in requests and replies: staged values, references, and the queries `string-piece` and `get-versioned-range`. */
  wholeLongStrings: 6,
  /** Eventual keyspaces: the question for the stamps that a member holds, and clocks and latest stamps in surveys. Used per connection. */
  stampInquiries: 6,
  /** The wall clock in the pongs of a link. Used per connection. */
  clockReadings: 6,
  /** Machine names in the cluster map, in map commands and in the call to join; owners of eventual keyspaces on different machines. */
  machineNames: 7,
  /** The cluster setting `preset`, which older members would not obey. */
  presets: 7,
  /** Eventual keyspaces: writes without an inquiry, whose confirmations report later values. Only release 0.7.0 sends them. */
  optimisticWrites: 7,
  /** The parts of large entries in the segments of automatic backups, which older members would take for damage. */
  backupParts: 7,
  /** The call by which a client tells its name. Used per connection. */
  clientNames: 7,
  /** The call by which stopping members ask each other whether a new node is starting. Used per connection. */
  startingNodes: 7,
  /** The calls that confirm the heads of logs, and the query `keys-under`. Per connection: the sequence of each logged message. */
  logHeads: 7,
  /** A SET that is applied from its bytes is refused by a closed fence even if its key exists. */
  fencedOverwrites: 7,
  /** The size of a snapshot in its header, and the call that sends entries beside it. Used per connection. */
  snapshotBacklogs: 8,
  /** The failure `paced` of a forwarded write. Used per connection. */
  pacedWrites: 8,
  /** The log operation `take-digest`, the digest itself, and the calls that compare replicas and repair one that differs. */
  replicaChecks: 8,
  /** The response that a long read is queued, and the request frame with its remaining time. Used per connection. */
  acceptedReads: 8,
  /** A follower whose evictions lag asks leaders to pace its shards, and no longer to refuse their writes. */
  pacedEviction: 8,
  /** Eventual keyspaces: the member's clock in the responses of a watch. Used per connection. */
  keyspaceWatchTimes: 8,
  /** Eventual keyspaces: the request for one record of a set or counter. */
  recordReads: 8,
  /** The shard mode and its limits among the settings of automatic backups, and the cluster setting `backups-expected`. */
  lastingChoices: 8,
  /** Marks on missing keys for WATCH: their operation, query and condition, and their records in snapshots and merges. */
  absenceMarks: 8,
  /** Batches of local reads, and rate limits and the operations of locks in batches of writes. */
  batchedCalls: 8,
  /** The price of a semaphore's operation counts the keys of its permits only if the shard has such keys. */
  indexedPermitKeys: 8,
  /** Every member takes the load guard on behalf of a client of release 0.2.0, so other loads need no lease key. */
  loadsWithoutLeases: 8,
  /** A sender repeats the first piece of a long string while the leader is busy with other uploads. Used per connection. */
  uploadTurns: 8,
  /** An MGET in a script or transaction is refused before it copies more long strings than a script may hold. */
  countedLongReads: 8,
  /** A transaction does not run the queries whose replies it drops for their total size. */
  skippedQueries: 8,
});

/** Cluster versions that a program speaks, both ends included. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

export const SPOKEN_VERSIONS: VersionRange = Object.freeze({
  min: CLUSTER_VERSION_MIN,
  max: CLUSTER_VERSION_MAX,
});

/** Answers "may I use this now?": `gate.allows(SINCE.provenMembers)`. One comparison, for the hottest path. */
export interface VersionGate {
  /** A node's gate never turns from true to false. Before the node belongs to a cluster, it allows only version 1. */
  allows(needed: number): boolean;
}

/** The oldest release that speaks `version`, such as "0.2.0", or "newer than 0.9.0" if this program does not know the version. */
export function firstRelease(version: number): string {
  return version <= CLUSTER_VERSION_MAX
    ? `0.${version}.0`
    : `newer than ${firstRelease(CLUSTER_VERSION_MAX)}`;
}

/** What one node knows of the version in force. */
export class ClusterVersion implements VersionGate {
  /** What this program speaks. */
  readonly speaks: VersionRange;
  #current = CLUSTER_VERSION_MIN;
  #isOutdated = false;

  constructor(speaks: VersionRange = SPOKEN_VERSIONS) {
    this.speaks = speaks;
  }

  /** The version that every member must speak. It is never below {@link CLUSTER_VERSION_MIN}. */
  get current(): number {
    return this.#current;
  }

  /** Whether the cluster map is still below {@link CLUSTER_VERSION_MIN}, as it is after a start on the data of an old release. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** Whether a feature of version `needed` may be used: `version.allows(SINCE.feature)`. */
  allows(needed: number): boolean {
    return needed <= this.#current;
  }

  /** Records the version of a new cluster map. Returns whether {@link current} has risen. */
  learn(version: number): boolean {
    this.#isOutdated = version < CLUSTER_VERSION_MIN;
    if (version <= this.#current) return false;
    this.#current = version;
    return true;
  }
}
