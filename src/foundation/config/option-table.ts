/**
 * Every option of a node, once. Types, defaults, limits and checks of the TypeScript API, the flags of `crema-node`, their
 * environment names, `--help` and docs/reference/options.md all derive from this table.
 * An option that the node does not obey must not stand here.
 */

import { SHARDS_MAX } from "../../foundation/base/ids.ts";
import { IDLE_MS_MAX, REPLICATION_FACTOR_MAX, SLOW_REQUESTS_KEPT_MAX } from "../../foundation/base/limits.ts";
import { MACHINE_NAME_LENGTH_MAX } from "../base/limits.ts";
import { ADVERTISED_PORT_OPTIONS } from "./advertised-ports.ts";
import { BACKUP_OPTIONS } from "./backup-options.ts";
import { EXPORT_OPTIONS } from "./export-options.ts";
import {
  address,
  addresses,
  bindings,
  bytes,
  choice,
  doorPort,
  duration,
  eventClasses,
  file,
  folder,
  fsync,
  host,
  integer,
  label,
  names,
  number,
  port,
  text,
  toggle,
} from "./option-kinds.ts";
import { RECOVERY_OPTIONS } from "./recovery-options.ts";
import { REPLICA_OPTIONS } from "./replica-option-table.ts";
import { SENTINEL_OPTIONS } from "./sentinel-options.ts";
import { SHARD_OPTIONS } from "./shard-options.ts";

/** The smallest memory limit, in bytes. A lower value is probably a mistake of units. */
export const MEMORY_BYTES_MIN = 1024 * 1024;
/** The shortest idle time, in milliseconds. Use is tracked in tenths of a second and checked by periodic sweeps. */
export const IDLE_TTL_MS_MIN = 1_000;
/** The longest idle time, in milliseconds: 30 days. */
export const IDLE_TTL_MS_MAX = IDLE_MS_MAX;
/** The default port for gossip and links between nodes. */
export const DEFAULT_CLUSTER_PORT = 7946;

const MIB = 1024 * 1024;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** In the order of `--help` and the reference. */
export const NODE_OPTIONS = Object.freeze({
  /**
   * Defaults for a `cache`, which evicts by `lfu`, or for a `store`, which never evicts and keeps its data on disk. Both derive each
   * node's memory limit. The founder's preset becomes the cluster's, so nodes that join need none.
   * @see docs/guides/cluster-settings.md
   */
  preset: choice(["none", "cache", "store"], {
    flag: "preset",
    group: "cluster",
    scope: "cluster",
    meaning: "a cache evicts, a store never does; joiners inherit it",
    defaultText: "the cluster's",
    placeholder: "cache|store",
  }),
  /**
   * `host:port` of nodes to join, or providers of such addresses: `file:PATH`, `exec:COMMAND`, `aws:tag=KEY=VALUE`,
   * `k8s:SELECTOR`, `mdns:NAME`. If empty, the node founds a new cluster, unless an existing cluster had a member at this
   * address.
   */
  seeds: addresses({
    flag: "seed",
    group: "finding",
    scope: "machine",
    meaning: "node to join, or file:, exec:, aws:, k8s:, mdns:; repeatable",
  }),
  /**
   * `auto`: found a cluster when the seeds agree; `never`: only join; `force`: found a cluster alone and immediately, even
   * with seeds.
   */
  bootstrap: choice(["auto", "never", "force"], {
    flag: "bootstrap",
    group: "finding",
    scope: "machine",
    meaning: "when to create a cluster: once seeds agree, never, or at once",
  }),
  /**
   * Number of seeds that must respond before a cluster is founded; 0 = a majority of the seed list, or with a seed
   * provider that the node only joins.
   */
  bootstrapExpect: integer(0, [0, 1_000], {
    flag: "bootstrap-expect",
    group: "finding",
    scope: "machine",
    meaning: "seeds that must respond before founding; 0 = a majority",
  }),
  /** How long to wait for unreachable seeds before founding a cluster without them, in milliseconds. */
  foundingDelayMs: duration(3_000, [0, 600_000], {
    flag: null,
    group: "finding",
    scope: "machine",
    meaning: "time to wait for unreachable seeds before founding without them",
  }),

  ...REPLICA_OPTIONS,

  /** Address that all ports listen on. A non-loopback address needs a secret, or `insecure`. */
  host: host("127.0.0.1", {
    flag: "host",
    group: "listening",
    scope: "machine",
    meaning: "address to listen on, for all ports",
  }),
  /**
   * Cluster port: gossip over UDP, peer links over TCP. 0 = any free port. With 0 the node also skips the one-second check for
   * an existing cluster that expects a member at this address.
   */
  port: port(DEFAULT_CLUSTER_PORT, {
    flag: "port",
    group: "listening",
    scope: "machine",
    meaning: "cluster port: UDP gossip and TCP peer links; 0 = any free port",
  }),
  /**
   * Address that other nodes connect to, as `host` or `host:port`. null: the bound address, or the machine's only address if
   * the node listens on all interfaces.
   */
  advertise: address({
    flag: "advertise",
    group: "listening",
    scope: "machine",
    meaning: "address for other nodes",
    placeholder: "host[:port]",
    defaultText: "the bound address; for 0.0.0.0 the only one",
  }),
  /** Port of the Redis server: 0 = any free port, null = disabled. `crema-node` uses 6380 by default. */
  respPort: doorPort({
    flag: "resp-port",
    group: "listening",
    scope: "machine",
    meaning: "port for Redis clients; 0 = any free port",
  }),
  ...SENTINEL_OPTIONS,
  /** Port of the HTTP server: 0 = any free port, null = disabled. `crema-node` uses 7980 by default. */
  httpPort: doorPort({
    flag: "http-port",
    group: "listening",
    scope: "machine",
    meaning: "port for the HTTP API, health and metrics; 0 = any free port",
  }),
  ...ADVERTISED_PORT_OPTIONS,
  /**
   * Host names that the HTTP server accepts besides the node's own; `*` = any. If empty, the host name is checked only for
   * requests from this machine, which protects against DNS rebinding from a local browser.
   * @see docs/guides/security.md
   */
  httpNames: names({
    flag: "http-name",
    group: "listening",
    scope: "machine",
    meaning: "extra HTTP host names, such as a proxy's; * = any",
    placeholder: "name",
    defaultText: "the node's own",
  }),
  /** Allows a non-loopback cluster address without a secret. */
  insecure: toggle({
    flag: "insecure",
    group: "listening",
    scope: "machine",
    meaning: "allow a non-loopback --host without a secret",
  }),

  /**
   * File with the cluster's keys, one per line, as generated by `crema secret`. Nodes encrypt their traffic with them and
   * reject peers without one.
   */
  secretFile: file({
    flag: "secret-file",
    group: "security",
    scope: "machine",
    meaning: "file with the cluster secret, which encrypts traffic between nodes",
  }),
  /** The contents of `secretFile` as a string. */
  secret: text(4_096, {
    flag: "secret",
    group: "security",
    scope: "machine",
    meaning: "the cluster secret as a string, instead of a file",
    placeholder: "text",
    isSecret: true,
  }),
  /**
   * This node's PEM certificate, from a CA used only for this cluster. It secures the links between nodes; gossip uses the
   * secret.
   */
  tlsCert: file({
    flag: "tls-cert",
    group: "security",
    scope: "machine",
    meaning: "TLS certificate for links between nodes; also needs a secret",
  }),
  /** PEM private key of `tlsCert`. */
  tlsKey: file({
    flag: "tls-key",
    group: "security",
    scope: "machine",
    meaning: "private key of that certificate",
  }),
  /** PEM certificate of the CA that signed the certificates of all nodes. */
  tlsCa: file({
    flag: "tls-ca",
    group: "security",
    scope: "machine",
    meaning: "CA that signed the certificates of all nodes, and no others",
  }),
  /** Password of the default user on the Redis and HTTP ports. If empty, none is required unless an ACL file or a secret is set. */
  password: text(1_024, {
    flag: "password",
    group: "security",
    scope: "machine",
    meaning: "password for clients",
    placeholder: "text",
    isSecret: true,
  }),
  /** File with passwords of the default user, reloaded when it changes. Every line except `#` comments is an accepted password. */
  passwordFile: file({
    flag: "password-file",
    group: "security",
    scope: "machine",
    meaning: "file with client passwords, one per line; each is accepted",
  }),
  /** File with users and their permissions, one per line, in Redis ACL syntax. */
  aclFile: file({
    flag: "acl-file",
    group: "security",
    scope: "machine",
    meaning: "users and permissions in Redis ACL syntax: user app on >secret ~app:* +@read",
  }),
  /**
   * PEM certificate chain that the node shows to clients, reloaded when it changes. If set, the HTTP port accepts only HTTPS, and
   * `CremaClient` can log in with a user and password.
   */
  serverCert: file({
    flag: "server-cert",
    group: "security",
    scope: "machine",
    meaning: "certificate that enables HTTPS, and user logins of CremaClient",
  }),
  /** PEM private key of `serverCert`. */
  serverKey: file({
    flag: "server-key",
    group: "security",
    scope: "machine",
    meaning: "private key of that certificate",
  }),
  /** PEM certificate chain of the Redis port. If set, all connections to that port use TLS. */
  respTlsCert: file({
    flag: "resp-tls-cert",
    group: "security",
    scope: "machine",
    meaning: "certificate that enables TLS on the Redis port (rediss://)",
  }),
  /** PEM private key of `respTlsCert`. */
  respTlsKey: file({
    flag: "resp-tls-key",
    group: "security",
    scope: "machine",
    meaning: "private key of that certificate",
  }),
  /** PEM certificates of CAs. Redis clients must present a certificate signed by one of them. */
  respTlsCa: file({
    flag: "resp-tls-ca",
    group: "security",
    scope: "machine",
    meaning: "require Redis client certificates signed by these CAs",
  }),
  ...EXPORT_OPTIONS,

  ...SHARD_OPTIONS,
  /** Hash function that maps keys to shards, fixed when the cluster is founded. */
  keyHash: choice(["xxhash64", "crc16"], {
    flag: "key-hash",
    group: "cluster",
    scope: "founding",
    meaning: "key hash, crc16 as in Redis Cluster; fixed at founding",
  }),
  /** Voters per shard once there are enough members. Applies when the cluster is founded; `reshard` changes it later. */
  replicationFactor: integer(3, [1, REPLICATION_FACTOR_MAX], {
    flag: "replication-factor",
    group: "cluster",
    scope: "founding",
    meaning: "replicas per shard at founding; see crema reshard",
  }),
  /** Failure domain of this node. Replicas of a shard are placed in different zones where possible. */
  zone: label({
    flag: "zone",
    group: "cluster",
    scope: "machine",
    meaning: "failure domain, such as a rack; replicas are spread over zones",
    placeholder: "zone",
  }),
  /** The machine that runs this node. Replicas are placed on different machines where possible. */
  machine: label(
    {
      flag: "machine",
      group: "cluster",
      scope: "machine",
      meaning: "machine of this node; replicas are spread over machines",
      placeholder: "name",
      defaultText: "its host",
    },
    MACHINE_NAME_LENGTH_MAX,
  ),
  /** Display name of this node. */
  name: label({
    flag: "name",
    group: "cluster",
    scope: "machine",
    meaning: "display name of this node",
    placeholder: "name",
    defaultText: "its address",
  }),
  /** The node succeeds any dead member with the same `name`, whose replicas are then replaced without waiting for `deadGraceMs`. */
  replaceNamesake: toggle({
    flag: "replace-namesake",
    group: "cluster",
    scope: "machine",
    meaning: "replace a dead member with the same --name at once",
  }),
  /** This node's share of replicas relative to other nodes. With 0 it serves all requests, but holds no data and has no vote. */
  weight: number(1, [0.1, 100], {
    zeroIsNone: true,
    flag: "weight",
    group: "cluster",
    scope: "machine",
    meaning: "share of replicas relative to other nodes; 0: no data and no vote",
  }),
  /** The node holds replicas and votes, but leads a group only while no other voter can. */
  avoidLeadership: toggle({
    flag: "avoid-leadership",
    group: "cluster",
    scope: "machine",
    meaning: "hold replicas and vote, but lead only where no other voter can",
  }),
  /** How long a member must be dead before its replicas are replaced, in milliseconds. */
  deadGraceMs: duration(10_000, [0, DAY_MS], {
    flag: "dead-grace",
    group: "cluster",
    scope: "cluster",
    meaning: "time a member must be dead before its replicas are replaced",
  }),
  ...RECOVERY_OPTIONS,
  /**
   * Total bandwidth for snapshots that this node sends, in bytes per second; 0 = no limit. The default leaves half of a 1
   * Gbit/s network to the embedding program and moves a 1 GiB shard in 16 s. `crema-node` has no limit by default.
   */
  snapshotBytesPerSecondMax: bytes(64 * MIB, [65_536, 2 ** 40], {
    flag: "snapshot-bandwidth",
    group: "cluster",
    scope: "machine",
    meaning: "bytes per second for sending snapshots; 0 = no limit",
    zeroIsNone: true,
  }),
  /**
   * Maximum number of shards that move at the same time. The value of the system group's leader applies, so set the same on
   * all nodes. With the default, a new cluster of the default size grows in one step, and a larger one uses a few streams per
   * node.
   */
  rebalanceMovesMax: integer(16, [1, SHARDS_MAX], {
    flag: "rebalance-moves",
    group: "cluster",
    scope: "machine",
    meaning: "maximum concurrent shard moves; use the same value on all nodes",
  }),
  /** Timing preset for failure detection. */
  gossip: choice(["lan", "wan", "local"], {
    flag: "gossip",
    group: "cluster",
    scope: "machine",
    meaning: "failure detection preset for the network between nodes",
  }),
  /** Duration of one Raft tick, in milliseconds. */
  tickMs: duration(100, [10, 10_000], {
    flag: null,
    group: "cluster",
    scope: "machine",
    meaning: "duration of a Raft tick",
  }),
  /** Ticks without a leader before an election; randomized in [n, 2n). */
  electionTimeoutTicks: integer(10, [3, 1_000], {
    flag: null,
    group: "cluster",
    scope: "machine",
    meaning: "ticks without a leader before an election; randomized from n to 2n",
  }),

  /**
   * Directory for persistent data. A founder with one makes its cluster keep the data on disk, and every member with data then needs one:
   * `crema-node` takes a default directory, and `CremaNode.open` rejects. Otherwise null means that every start creates a new node.
   * @see docs/guides/durability.md
   */
  dataDir: folder({
    flag: "data-dir",
    group: "disk",
    scope: "machine",
    meaning: "data directory; a store or a durable cluster takes a default one",
  }),
  /**
   * The node never uses a data directory, even with the preset `store`. It cannot hold data in a cluster that keeps its data on disk.
   * With `backupTo`, such a store takes writes only while its backups can be written.
   */
  inMemory: toggle({
    flag: "in-memory",
    group: "holding",
    scope: "machine",
    meaning: "use no data directory, even for a store; a restart loses the data",
  }),
  /**
   * When writes are synced to disk: `always` (before they are acknowledged), `interval:<ms>` (periodically), or `never` (left
   * to the operating system).
   */
  fsync: fsync("always", {
    flag: "fsync",
    group: "disk",
    scope: "cluster",
    meaning: "when to sync; always = before a write is acknowledged",
  }),
  /** A shard is checkpointed when its log has grown by this many bytes, and by at least the size of its last checkpoint; earlier if the disk use requires it. */
  checkpointLogBytes: bytes(16 * MIB, [64 * 1024, 2 ** 40], {
    flag: "checkpoint-log-bytes",
    group: "disk",
    scope: "machine",
    meaning: "checkpoint a shard when its log has grown by this much",
  }),
  /** A shard is checkpointed when its last checkpoint is this old and its log has newer entries, in milliseconds. */
  checkpointIntervalMs: duration(300_000, [1_000, 7 * DAY_MS], {
    flag: "checkpoint-interval",
    group: "disk",
    scope: "machine",
    meaning: "checkpoint a shard when its last one is this old",
  }),
  /** Checkpoints kept per shard. The log is kept from the oldest of them. */
  checkpointsKept: integer(2, [1, 10], {
    flag: "checkpoints-kept",
    group: "disk",
    scope: "machine",
    meaning: "checkpoints kept per shard, with the log since the oldest",
  }),
  /** The node becomes read-only when the disk of `dataDir` has fewer free bytes than this. 0: only when the disk is full. */
  minFreeDiskBytes: bytes(64 * MIB, [0, Number.MAX_SAFE_INTEGER], {
    flag: "min-free-disk",
    group: "disk",
    scope: "machine",
    meaning: "become read-only below this much free disk space",
  }),

  ...BACKUP_OPTIONS,
  /**
   * Memory limit for all replicas on this node, in accounted bytes: keys, values and overhead. 0 = no limit. If omitted, the
   * limit is what the process can hold, and writes that add data are refused instead of evicting keys.
   * @see docs/reference/limits.md
   */
  maxMemoryBytes: bytes(0, [MEMORY_BYTES_MIN, Number.MAX_SAFE_INTEGER], {
    flag: "max-memory",
    group: "holding",
    scope: "machine",
    meaning: "limit for all local replicas; 0 = none",
    defaultText: "available memory, no eviction",
    zeroIsNone: true,
  }),
  /**
   * Memory for the backlog of the change stream, for all replicas on this node together, in bytes. It is used only while the
   * stream has consumers, and in addition to `maxMemoryBytes`.
   */
  changeBacklogBytes: bytes(64 * MIB, [64 * 1024, 2 ** 40], {
    flag: "change-backlog",
    group: "holding",
    scope: "machine",
    meaning: "recent changes kept for consumers of the change stream",
  }),
  /** How long changes are still recorded after the last consumer of the change stream has gone, in milliseconds. */
  changeRetentionMs: duration(3_600_000, [10_000, 30 * DAY_MS], {
    flag: "change-retention",
    group: "holding",
    scope: "cluster",
    meaning: "keep recording changes this long after the last consumer",
  }),
  /** Maximum number of keys in all replicas on this node. 0 = no limit. */
  maxEntries: integer(0, [0, Number.MAX_SAFE_INTEGER], {
    flag: "max-entries",
    group: "holding",
    scope: "machine",
    meaning: "key limit for all replicas on this node; 0 = no limit",
  }),
  /**
   * What happens at the memory or key limit. `lru` evicts the least recently used keys, `lfu` the least frequently used.
   * `none` evicts nothing, and refuses writes that add data with CREMA_CAPACITY. The `volatile-` policies evict only keys with a
   * time-to-live, and refuse such writes when none is left.
   */
  evictionPolicy: choice(
    ["none", "lru", "lfu", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"],
    {
      flag: "eviction",
      group: "holding",
      scope: "cluster",
      placeholder: "policy",
      meaning: "at the limit: lru, lfu, volatile-{lru,lfu,random,ttl}",
    },
  ),
  /** Keys that are not read or written for this long are evicted, in milliseconds; 0 = never. */
  idleTtlMs: duration(0, [IDLE_TTL_MS_MIN, IDLE_TTL_MS_MAX], {
    flag: "idle-ttl",
    group: "holding",
    scope: "cluster",
    meaning: "evict keys that were unused for this long; 0 = never",
    zeroIsNone: true,
  }),
  /** Time-to-live for `put` without one, in milliseconds; 0 = none. */
  defaultTtlMs: duration(0, [0, Number.MAX_SAFE_INTEGER], {
    flag: null,
    group: "holding",
    scope: "machine",
    meaning: "default time to live for `put`; 0 = none",
  }),

  /** Timeout of one request, including forwarding and retries, in milliseconds. */
  requestTimeoutMs: duration(5_000, [1, HOUR_MS], {
    flag: null,
    group: "process",
    scope: "machine",
    meaning: "request timeout, including forwarding and retries",
  }),
  /** Has no effect: with either value, pipelined Redis commands take effect as they were sent. */
  pipelineOrder: choice(["redis", "shard"], {
    flag: "pipeline-order",
    group: "process",
    scope: "machine",
    placeholder: "order",
    meaning: "no effect: redis and shard both keep the order of pipelines",
  }),
  /**
   * Replicas answer linearizable reads from their own memory. This relies on the rates of clocks.
   * @see docs/guides/read-consistency.md
   */
  readLeases: toggle({
    flag: "read-leases",
    group: "cluster",
    scope: "cluster",
    meaning: "linearizable reads without a round trip; relies on clock rates",
  }),
  /**
   * How the Redis port presents itself. `no`: as one server, which refuses `CLUSTER`. `yes`: as a node of a Redis Cluster, which is
   * the default if the cluster's key hash is `crc16`. The cluster setting `cluster-enabled` overrides it.
   */
  clusterEnabled: choice(["no", "yes"], {
    flag: "cluster-enabled",
    group: "process",
    scope: "machine",
    meaning: "appear as a Redis Cluster, not as one server",
    defaultText: "no; yes with crc16",
  }),
  /** Event loop turns longer than this are counted and logged with the work they ran, in milliseconds; 0 = never. */
  longTurnMs: duration(50, [1, HOUR_MS], {
    flag: "long-turn",
    group: "process",
    scope: "machine",
    meaning: "log event loop turns longer than this; 0 = never",
    zeroIsNone: true,
  }),
  /**
   * Requests that take longer than this, from being read to having a reply, are logged as slow, in milliseconds; 0 = never. A
   * healthy cluster stays below the default even under full load; an election or a stalled disk exceeds it.
   */
  slowRequestMs: duration(100, [1, HOUR_MS], {
    flag: "slow-request",
    group: "process",
    scope: "machine",
    meaning: "record slower requests in the log and SLOWLOG; 0 = never",
    zeroIsNone: true,
  }),
  /** Maximum number of entries in SLOWLOG. The newest are kept. */
  slowRequestsKept: integer(128, [0, SLOW_REQUESTS_KEPT_MAX], {
    flag: "slow-requests-kept",
    group: "process",
    scope: "machine",
    meaning: "maximum number of SLOWLOG entries",
  }),
  /** Keyspace notifications for clients of this node, as flags of Redis' `notify-keyspace-events`. Empty: none. */
  keyspaceEvents: eventClasses({
    flag: "keyspace-events",
    group: "process",
    scope: "machine",
    meaning: "keyspace notifications to publish, such as KEA",
  }),
  /**
   * Prefixes of Redis keys that are stored in eventual keyspaces, as `prefix=keyspace`.
   * @see docs/guides/eventual.md
   */
  eventualKeys: bindings({
    flag: "eventual-keys",
    group: "process",
    scope: "cluster",
    meaning: "store Redis keys with this prefix in an eventual keyspace",
    placeholder: "prefix=ks",
    defaultText: "none",
  }),
  /** Time limit for leaving the cluster gracefully when the process stops, in milliseconds. 0 = close immediately. */
  drainTimeoutMs: duration(25_000, [0, HOUR_MS], {
    flag: "drain-timeout",
    group: "process",
    scope: "machine",
    meaning: "time limit for draining after SIGTERM; 0 = stop immediately",
  }),
  /** Makes every stop of a node with `dataDir` a leave, as in memory mode. For machines that never return, such as spot instances. */
  leaveOnStop: toggle({
    flag: "leave-on-stop",
    group: "process",
    scope: "machine",
    meaning: "with --data-dir: leave the cluster on SIGTERM, as in memory mode",
  }),
  /**
   * Makes `stop()` of a node with `dataDir` wait, without a time limit, while a shard needs the node for its majority. The wait ends
   * when a missing member returns, or when all members stop. `close()` does not wait.
   */
  keepMajority: toggle({
    flag: "keep-majority",
    group: "process",
    scope: "machine",
    meaning: "with --data-dir: on SIGTERM, wait while a majority needs this node",
  }),
});
