/**
 * What release 0.1.0 offered to programs and people, by name. Made once from that release, and never changed: what is missing
 * here one day was taken away from somebody.
 */

const words = (text: string): readonly string[] => text.split(" ");

/** What `import { ... } from "crema-node"` could name, types apart. */
export const EXPORTS = words(
  "CremaError CremaNode DEFAULT_CLUSTER_PORT DEFAULT_HTTP_PORT DEFAULT_NODE_OPTIONS DEFAULT_RESP_PORT IDLE_TTL_MS_MAX IDLE_TTL_MS_MIN MEMORY_BYTES_MIN describeEvent formatAddress parseAddress parseFsync",
);

/** Options of `CremaNode.open`, with what they were when nobody named them. */
export const OPTIONS = {
  seeds: [],
  host: "127.0.0.1",
  port: 7946,
  advertise: null,
  respPort: null,
  httpPort: null,
  shards: 16,
  replicationFactor: 3,
  bootstrap: "auto",
  bootstrapExpect: 0,
  zone: "",
  name: "",
  weight: 1,
  insecure: false,
  defaultTtlMs: 0,
  maxMemoryBytes: 0,
  maxEntries: 0,
  evictionPolicy: "lru",
  idleTtlMs: 0,
  requestTimeoutMs: 5000,
  drainTimeoutMs: 25000,
  tickMs: 100,
  electionTimeoutTicks: 10,
  gossip: "lan",
  deadGraceMs: 10000,
  snapshotBytesPerSecondMax: 67108864,
  rebalanceMovesMax: 16,
  foundingDelayMs: 3000,
  dataDir: null,
  fsync: "always",
  checkpointLogBytes: 16777216,
  checkpointIntervalMs: 300000,
  checkpointsKept: 2,
  minFreeDiskBytes: 67108864,
};

/** Flags of `crema-node`, which are fields of its configuration file and, in capitals, CREMA_ variables too. */
export const SETTINGS = words(
  "seed host port advertise resp-port http-port no-resp no-http insecure shards replication-factor bootstrap bootstrap-expect zone name weight data-dir fsync checkpoint-log-bytes checkpoint-interval checkpoints-kept min-free-disk max-memory max-entries eviction idle-ttl dead-grace drain-timeout snapshot-bandwidth rebalance-moves gossip log-level log-format exit-with-parent config",
);

/** Commands of `crema` with their flags. */
export const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  local: words("nodes"),
  status: words("json watch"),
  members: words("json watch"),
  shards: words("json watch"),
  health: words("safe-to-stop wait timeout"),
  get: words("local raw"),
  set: words("ttl"),
  del: [],
  join: [],
  leave: words("wait"),
  recover: words("force json"),
  events: words("json"),
  "rebalance status": words("json watch"),
  "rebalance pause": [],
  "rebalance resume": [],
  backup: words("out force json"),
  restore: words("in merge existing keep-ttl json"),
  "sim demo": words("seed speed"),
  "sim run": words(
    "seeds first seed trace shrink nodes shards replication-factor minutes clients faults no-swarm storage limits jobs json",
  ),
  "sim scenario": words("list seeds first seed trace jobs json"),
};

export const HTTP_ROUTES = [
  "GET /healthz",
  "GET /readyz",
  "GET /safe-to-stop",
  "GET /status",
  "GET /metrics",
  "GET /events",
  "GET /kv/<key>",
  "PUT /kv/<key>",
  "DELETE /kv/<key>",
  "POST /admin/join",
  "POST /admin/leave",
  "GET /admin/recover",
  "POST /admin/recover",
  "GET /rebalance",
  "POST /rebalance/pause",
  "POST /rebalance/resume",
  "GET /backup",
  "GET /backup/shards/<shard>",
  "POST /backup/entries",
];

/** Commands of the Redis door. */
export const REDIS_COMMANDS = words(
  "append auth client command config dbsize decr decrby del echo exists expire expireat expiretime flushall flushdb get getdel getex getrange getset hello incr incrby incrbyfloat info keys mget mset msetnx persist pexpire pexpireat pexpiretime ping psetex pttl quit randomkey readonly readwrite rename renamenx reset scan select set setex setnx setrange strlen substr time touch ttl type unlink wait",
);

export const ERROR_CODES = words(
  "ABORTED ADDRESS_IN_USE ADDRESS_UNAVAILABLE BUSY CAPACITY CLOSED CLUSTER_MISMATCH CROSS_SHARD DISK_FULL ID_CONFLICT INSECURE_HOST INTERNAL KEY_INVALID NO_LEADER NO_QUORUM NOT_LEADER NOT_READY PROTOCOL RECOVERY_REFUSED REMOVED SEED_MISMATCH STORE_DAMAGED STORE_FORMAT STORE_LOCKED STORE_UNWRITABLE TIMEOUT UNREACHABLE VALUE_TOO_LARGE WATCH_LAGGED WRONG_TYPE",
).map((word) => `CREMA_${word}`);

const BYTES = new Uint8Array([1, 2, 3]);

/** What the program in `program-of-0.1.0.ts` saw, run on that release. */
export const PROGRAM_SAW = {
  put: true,
  change: ["put", "user:1", "Alice"],
  found: "Alice",
  cas: [true, null],
  local: ["Bob", BYTES, "Bob", BYTES],
  consistent: ["Bob", BYTES],
  sums: [1, 3],
  refused: ["CREMA_WRONG_TYPE", false, false],
  expire: [true, true, true, false],
  keys: [3, 2, 3, 3],
  self: ["program", "alive", "a", true],
  ids: true,
  doors: ["127.0.0.1", "127.0.0.1"],
  status: [2, 3, true, 0, true],
  leaders: true,
  ready: null,
  stop: "it is the only node: without it nothing is served",
  rebalance: [false, 0],
  plan: [[], null, []],
  metrics: true,
  parsed: [{ host: "::1", port: 7_946 }, { type: "interval", intervalMs: 50 }, null],
};
