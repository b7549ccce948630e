/**
 * Every option of a node, once. Types, defaults, limits and checks of the TypeScript API, the flags of `crema-node`, their
 * environment names, `--help` and docs/reference/options.md all derive from this table.
 * An option that the node does not obey must not stand here.
 */
import { SHARDS_MAX } from "../base/ids.ts";
import { IDLE_MS_MAX, REPLICATION_FACTOR_MAX, SLOW_REQUESTS_KEPT_MAX } from "../base/limits.ts";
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
  names,
  number,
  port,
  text,
  toggle,
} from "./option-kinds.ts";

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

/** In the order in which people read about them. */
export const NODE_OPTIONS = Object.freeze({
  /** `host:port` of machines that may already run. None: found a cluster alone, unless one that had a member at this address still lives. */
  seeds: addresses({
    flag: "seed",
    group: "finding",
    meaning: "a machine that may run a node; repeatable. None: found a cluster alone",
  }),
  /** `auto`: found when the rules allow; `never`: only join; `force`: found alone at once although seeds are given. */
  bootstrap: choice(["auto", "never", "force"], {
    flag: "bootstrap",
    group: "finding",
    meaning: "found a cluster once seeds agree, never, or alone and at once",
  }),
  /** Found only once this many seeds answer; 0 = a majority of the seed list. */
  bootstrapExpect: integer(0, [0, 1_000], {
    flag: "bootstrap-expect",
    group: "finding",
    meaning: "seeds that must answer before founding; 0 = a majority",
  }),
  /** How long seeds may stay silent before founding goes on without them, in milliseconds. */
  foundingDelayMs: duration(3_000, [0, 600_000], {
    flag: null,
    group: "finding",
    meaning: "how long to wait for silent seeds before founding without them",
  }),

  /** Interface of the cluster address. Another than loopback needs a secret, or `insecure`. */
  host: host("127.0.0.1", {
    flag: "host",
    group: "listening",
    meaning: "address to listen on, for all ports",
  }),
  /**
   * Cluster port: gossip on UDP, links on TCP. 0 = any free one: nobody can have known it, so nobody is listened for before a cluster is
   * founded there, which takes a second otherwise.
   */
  port: port(DEFAULT_CLUSTER_PORT, {
    flag: "port",
    group: "listening",
    meaning: "cluster port: gossip on UDP, peers on TCP; 0 = any free one",
  }),
  /** What others dial, `host` or `host:port`. null: the bound address; where that is all of them, the machine's only one. */
  advertise: address({
    flag: "advertise",
    group: "listening",
    meaning: "address for other machines",
    placeholder: "host[:port]",
    defaultText: "the bound address; of 0.0.0.0 the only one",
  }),
  /** Redis door: a port (0 = any free one) or null for none. `crema-node` opens 6380 unless told otherwise. */
  respPort: doorPort({
    flag: "resp-port",
    group: "listening",
    meaning: "Redis clients; 0 = any free one",
  }),
  /** HTTP door: likewise. `crema-node` opens 7980 unless told otherwise. */
  httpPort: doorPort({
    flag: "http-port",
    group: "listening",
    meaning: "status, health, metrics, keys over HTTP; 0 = any free one",
  }),
  /**
   * Names by which the HTTP port may be called, beside the node's own; `*` = any. With none, only requests from this machine are held to
   * that: a page in a browser here could otherwise get in under a name that it has made lead here.
   * @see docs/guides/security.md
   */
  httpNames: names({
    flag: "http-name",
    group: "listening",
    meaning: "other names of the HTTP port, such as a proxy's; * = any",
    placeholder: "name",
    defaultText: "its own",
  }),
  /** Allows a cluster address that is not loopback without a secret. */
  insecure: toggle({
    flag: "insecure",
    group: "listening",
    meaning: "allow a --host that others can reach without a secret",
  }),

  /** The keys of the cluster, one a line, as `crema secret` makes them: nodes encrypt what they say to each other, and listen to nobody without. */
  secretFile: file({
    flag: "secret-file",
    group: "security",
    meaning: "the secret of the cluster, the same on all machines: nodes encrypt with it",
  }),
  /** The same as a text. */
  secret: text(4_096, {
    flag: "secret",
    group: "security",
    meaning: "the secret of the cluster itself, instead of a file",
    placeholder: "text",
    isSecret: true,
  }),
  /** Certificate of this node, in PEM, from an authority that serves only this fleet. Links between nodes go by it; gossip goes by the secret. */
  tlsCert: file({
    flag: "tls-cert",
    group: "security",
    meaning: "certificate of this node, for links between nodes; needs a secret, too",
  }),
  /** Its private key, in PEM. */
  tlsKey: file({
    flag: "tls-key",
    group: "security",
    meaning: "private key of that certificate",
  }),
  /** The authority, in PEM. */
  tlsCa: file({
    flag: "tls-ca",
    group: "security",
    meaning: "authority that has signed the certificates of all nodes, and of nobody else",
  }),
  /** What Redis clients and users of the HTTP port have to give who have no name. Empty: nobody has to, unless there is an ACL file. */
  password: text(1_024, {
    flag: "password",
    group: "security",
    meaning: "password for clients",
    placeholder: "text",
    isSecret: true,
  }),
  /** The same in a file, which is read again when it changes. Each line but a # comment is a password, and all of them open. */
  passwordFile: file({
    flag: "password-file",
    group: "security",
    meaning: "file with the password for clients; each line is one, and all open",
  }),
  /** Users and their rights, one a line, in the syntax of Redis. */
  aclFile: file({
    flag: "acl-file",
    group: "security",
    meaning: "users and their rights, as Redis keeps them: user app on >secret ~app:* +@read",
  }),
  /** Certificate of the Redis port, in PEM, with those that lead to a known authority. Then every connection there is encrypted. */
  respTlsCert: file({
    flag: "resp-tls-cert",
    group: "security",
    meaning: "certificate of the Redis port, which then speaks TLS (rediss://)",
  }),
  /** Its private key, in PEM. */
  respTlsKey: file({
    flag: "resp-tls-key",
    group: "security",
    meaning: "private key of that certificate",
  }),
  /** Authorities, in PEM. Clients have to show a certificate of one of them. */
  respTlsCa: file({
    flag: "resp-tls-ca",
    group: "security",
    meaning: "ask Redis clients for certificates of these authorities",
  }),

  /** Number of shards, fixed when the cluster is founded. */
  shards: integer(16, [1, SHARDS_MAX], {
    flag: "shards",
    group: "cluster",
    meaning: "number of shards; fixed when the cluster is founded",
  }),
  /** How a key finds its shard, fixed when the cluster is founded. */
  keyHash: choice(["xxhash64", "crc16"], {
    flag: "key-hash",
    group: "cluster",
    meaning: "crc16: as Redis Cluster; fixed when the cluster is founded",
  }),
  /** Voters of every shard once there are enough members, fixed at founding. */
  replicationFactor: integer(3, [1, REPLICATION_FACTOR_MAX], {
    flag: "replication-factor",
    group: "cluster",
    meaning: "replicas of each shard; fixed when the cluster is founded",
  }),
  /** Placement: replicas avoid sharing a zone. */
  zone: text(64, {
    flag: "zone",
    group: "cluster",
    meaning: "failure domain, like a rack; a shard's replicas are spread over zones",
    placeholder: "zone",
  }),
  /** For people. */
  name: text(64, {
    flag: "name",
    group: "cluster",
    meaning: "name of this node, for people",
    placeholder: "name",
    defaultText: "its address",
  }),
  /** Placement: share of replicas relative to others. */
  weight: number(1, [0.1, 100], {
    flag: "weight",
    group: "cluster",
    meaning: "share of replicas relative to other nodes",
  }),
  /** How long a member must be dead before its replicas are replaced, in milliseconds. */
  deadGraceMs: duration(10_000, [0, DAY_MS], {
    flag: "dead-grace",
    group: "cluster",
    meaning: "how long a member must be dead before its replicas are replaced",
  }),
  /**
   * What this node sends in snapshots, all together, in bytes per second; 0 = no limit. By default half of a 1 Gbit/s network
   * stays for requests, and a shard of 1 GiB still moves in 16 s.
   */
  snapshotBytesPerSecondMax: bytes(64 * MIB, [65_536, 2 ** 40], {
    flag: "snapshot-bandwidth",
    group: "cluster",
    meaning: "bytes per second for sending snapshots; 0 = no limit",
    zeroIsNone: true,
  }),
  /**
   * Shards whose replicas move at the same time, while this node leads the system group: give every node the same. By default a
   * fresh cluster of the default size grows in one go, and a larger one copies on a few streams per node.
   */
  rebalanceMovesMax: integer(16, [1, SHARDS_MAX], {
    flag: "rebalance-moves",
    group: "cluster",
    meaning: "shards that move replicas at the same time; equal on all nodes",
  }),
  /** Timing of failure detection. */
  gossip: choice(["lan", "wan", "local"], {
    flag: "gossip",
    group: "cluster",
    meaning: "timing of failure detection, for the network between nodes",
  }),
  /** What one Raft tick lasts, in milliseconds. */
  tickMs: duration(100, [10, 10_000], {
    flag: null,
    group: "cluster",
    meaning: "length of a Raft tick",
  }),
  /** Ticks without a leader before an election; drawn from [n, 2n). */
  electionTimeoutTicks: integer(10, [3, 1_000], {
    flag: null,
    group: "cluster",
    meaning: "ticks without a leader before an election; drawn from n to 2n",
  }),

  /** Where this node keeps what outlives its process. null: nothing does, and every start is a new node. */
  dataDir: folder({
    flag: "data-dir",
    group: "disk",
    meaning: "folder for the node's data; without it a restarted node is new and empty",
  }),
  /** When a write is durable: `always` (synced), `interval:<ms>` (synced soon), `never` (when the system likes). */
  fsync: fsync("always", {
    flag: "fsync",
    group: "disk",
    meaning: "when to sync; always = before a write is acknowledged",
  }),
  /** A checkpoint of a shard is due when its log has grown by so many bytes, and by the size of the last one. */
  checkpointLogBytes: bytes(16 * MIB, [64 * 1024, 2 ** 40], {
    flag: "checkpoint-log-bytes",
    group: "disk",
    meaning: "checkpoint a shard when its log has grown by this much",
  }),
  /** A checkpoint is due when the last one is so old and there is any log behind it, in milliseconds. */
  checkpointIntervalMs: duration(300_000, [1_000, 7 * DAY_MS], {
    flag: "checkpoint-interval",
    group: "disk",
    meaning: "checkpoint a shard when its last one is this old",
  }),
  /** Checkpoints kept of every shard, with the log behind the oldest. */
  checkpointsKept: integer(2, [1, 10], {
    flag: "checkpoints-kept",
    group: "disk",
    meaning: "checkpoints kept per shard, with the log since the oldest",
  }),
  /** With less free space than this on the disk of `dataDir` the node becomes read-only, in bytes. 0: once it is full. */
  minFreeDiskBytes: bytes(64 * MIB, [0, Number.MAX_SAFE_INTEGER], {
    flag: "min-free-disk",
    group: "disk",
    meaning: "with less free space, hand over and refuse writes",
  }),

  /**
   * What this node may hold over all its replicas, in accounted bytes: keys, values and what they cost beside. 0 = no limit. Not given: as
   * much as the process can take, and then nothing is removed, but growth refused.
   * @see docs/reference/limits.md
   */
  maxMemoryBytes: bytes(0, [MEMORY_BYTES_MIN, Number.MAX_SAFE_INTEGER], {
    flag: "max-memory",
    group: "holding",
    meaning: "data of all replicas on this node; 0 = no limit",
    defaultText: "what fits; never evicts",
    zeroIsNone: true,
  }),
  /** Keys that this node may hold over all its replicas. 0 = no limit. */
  maxEntries: integer(0, [0, Number.MAX_SAFE_INTEGER], {
    flag: "max-entries",
    group: "holding",
    meaning: "number of keys, over all replicas on this node; 0 = no limit",
  }),
  /**
   * What happens at these limits. `lru`: keys go that were not used for longest; `lfu`: keys that are used least;
   * `none`: nothing goes, and writes that add something are refused with CREMA_CAPACITY.
   */
  evictionPolicy: choice(["lru", "lfu", "none"], {
    flag: "eviction",
    group: "holding",
    meaning: "remove the least recently or least frequently used, or nothing",
  }),
  /** Keys that nobody has read or written for so long are removed, in milliseconds; 0 = never. */
  idleTtlMs: duration(0, [IDLE_TTL_MS_MIN, IDLE_TTL_MS_MAX], {
    flag: "idle-ttl",
    group: "holding",
    meaning: "remove keys that were not used for this long; 0 = never",
    zeroIsNone: true,
  }),
  /** Time-to-live for `put` without one, in milliseconds; 0 = none. */
  defaultTtlMs: duration(0, [0, Number.MAX_SAFE_INTEGER], {
    flag: null,
    group: "holding",
    meaning: "default time to live for `put`; 0 = none",
  }),

  /** How long one request may take, all hops and retries included, in milliseconds. */
  requestTimeoutMs: duration(5_000, [1, HOUR_MS], {
    flag: null,
    group: "process",
    meaning: "time limit of a request, with all hops and retries",
  }),
  /**
   * What becomes of requests that a Redis client sends without waiting for answers. `shard`: they run side by side, in the order of each
   * shard. `strict`: each waits until the one before is answered. `CLIENT ORDER` chooses for one connection.
   */
  pipelineOrder: choice(["shard", "strict"], {
    flag: "pipeline-order",
    group: "process",
    meaning: "Redis pipelines: in order for each shard, or one by one",
  }),
  /** A turn of the event loop that takes longer is counted and logged with what ran in it, in milliseconds; 0 = never. */
  longTurnMs: duration(50, [1, HOUR_MS], {
    flag: "long-turn",
    group: "process",
    meaning: "log what keeps requests waiting longer than this; 0 = never",
    zeroIsNone: true,
  }),
  /**
   * A request that takes longer, from when it was read until its answer is there, is slow, in milliseconds; 0 = none is. By default what a
   * healthy cluster does even under full load is not, and waiting for a new leader or a stalled disk is.
   */
  slowRequestMs: duration(100, [1, HOUR_MS], {
    flag: "slow-request",
    group: "process",
    meaning: "log requests this slow, and keep them for SLOWLOG; 0 = never",
    zeroIsNone: true,
  }),
  /** Slow requests of Redis clients that SLOWLOG can tell of: the latest ones. */
  slowRequestsKept: integer(128, [0, SLOW_REQUESTS_KEPT_MAX], {
    flag: "slow-requests-kept",
    group: "process",
    meaning: "slow requests kept for SLOWLOG",
  }),
  /** Events of keys that clients of this node may hear as messages, in the letters of Redis. Empty: none. */
  keyspaceEvents: eventClasses({
    flag: "keyspace-events",
    group: "process",
    meaning: "events of keys told as messages, such as KEA; none: nothing",
  }),
  /** Keys of Redis clients that lie in eventual keyspaces: `prefix=keyspace`. @see docs/guides/eventual.md */
  eventualKeys: bindings({
    flag: "eventual-keys",
    group: "process",
    meaning: "Redis keys that begin so lie in that eventual keyspace",
    placeholder: "prefix=ks",
    defaultText: "none",
  }),
  /** How long leaving in order may take when the process ends, in milliseconds. 0 = close at once. */
  drainTimeoutMs: duration(25_000, [0, HOUR_MS], {
    flag: "drain-timeout",
    group: "process",
    meaning: "time to hand over and leave after SIGTERM; 0 = stop at once",
  }),
});
