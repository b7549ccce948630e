/**
 * The names that release 0.2.0 offers to programs and operators. Generated once from that release; never edit it.
 */

const words = (text: string): readonly string[] => text.split(" ");

export const EXPORTS = words(
  "CremaError CremaNode DEFAULT_CLUSTER_PORT DEFAULT_HTTP_PORT DEFAULT_NODE_OPTIONS DEFAULT_RESP_PORT IDLE_TTL_MS_MAX IDLE_TTL_MS_MIN MEMORY_BYTES_MIN ServiceError TooFewAnswersError describeEvent formatAddress parseAddress parseFsync",
);

export const CLIENT_EXPORTS = words("CremaClient CremaError TooFewAnswersError");

export const NODE_METHODS = words(
  "cas clear close clusterAddress clusterId consistentGet consistentGetBytes contains delete drain elect entryCount eventual expire get getBytes getOrSet getVersioned hash httpAddress increment invalidateTag join keyspaces leave list lock members metrics namespace nodeId notReadyReason on pauseRebalancing peek peekBytes publish put putWithTtl rateLimit rebalanceStatus recover recoveryPlan respAddress resumeRebalancing semaphore serve service set shardLeaders sortedSet stats status stop stream subscribe terminate traceWith transaction unsafeToStopReason upgrade upgradePlan waitForLeader waitUntilReady watch",
);

export const CLIENT_METHODS = words(
  "cas clear close consistentGet consistentGetBytes contains delete elect entryCount eventual expire get getBytes getOrSet getVersioned hash increment invalidateTag keyspaces list lock namespace peek peekBytes put putWithTtl rateLimit semaphore set sortedSet stats stream traceWith transaction watch",
);

/** Options of `CremaNode.open` with their defaults. */
export const OPTIONS = {
  seeds: [],
  bootstrap: "auto",
  bootstrapExpect: 0,
  foundingDelayMs: 3000,
  host: "127.0.0.1",
  port: 7946,
  advertise: null,
  respPort: null,
  httpPort: null,
  httpNames: [],
  insecure: false,
  secretFile: null,
  secret: "",
  tlsCert: null,
  tlsKey: null,
  tlsCa: null,
  password: "",
  passwordFile: null,
  aclFile: null,
  respTlsCert: null,
  respTlsKey: null,
  respTlsCa: null,
  shards: 16,
  keyHash: "xxhash64",
  replicationFactor: 3,
  zone: "",
  name: "",
  weight: 1,
  deadGraceMs: 10000,
  snapshotBytesPerSecondMax: 67108864,
  rebalanceMovesMax: 16,
  gossip: "lan",
  tickMs: 100,
  electionTimeoutTicks: 10,
  dataDir: null,
  fsync: "always",
  checkpointLogBytes: 16777216,
  checkpointIntervalMs: 300000,
  checkpointsKept: 2,
  minFreeDiskBytes: 67108864,
  maxMemoryBytes: 0,
  maxEntries: 0,
  evictionPolicy: "lru",
  idleTtlMs: 0,
  defaultTtlMs: 0,
  requestTimeoutMs: 5000,
  pipelineOrder: "shard",
  longTurnMs: 50,
  slowRequestMs: 100,
  slowRequestsKept: 128,
  keyspaceEvents: "",
  eventualKeys: [],
  drainTimeoutMs: 25000,
};

export const SETTINGS = words(
  "seed bootstrap bootstrap-expect host port advertise resp-port http-port http-name insecure secret-file secret tls-cert tls-key tls-ca password password-file acl-file resp-tls-cert resp-tls-key resp-tls-ca shards key-hash replication-factor zone name weight dead-grace snapshot-bandwidth rebalance-moves gossip data-dir fsync checkpoint-log-bytes checkpoint-interval checkpoints-kept min-free-disk max-memory max-entries eviction idle-ttl pipeline-order long-turn slow-request slow-requests-kept keyspace-events eventual-keys drain-timeout no-resp no-http config print-config log-level log-format exit-with-parent",
);

export const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  local: words("nodes"),
  status: words("check json watch"),
  members: words("json watch"),
  shards: words("json watch"),
  health: words("safe-to-stop wait timeout json"),
  get: words("local raw json"),
  set: words("ttl json"),
  del: words("json"),
  join: words("force json"),
  leave: words("wait force json"),
  recover: words("force json"),
  upgrade: words("dry-run json"),
  secret: [],
  password: words("secret-file"),
  events: words("json"),
  debug: words("out force json"),
  "rebalance status": words("json watch"),
  "rebalance pause": words("json"),
  "rebalance resume": words("json"),
  "keyspace create": words("replicas zones ttl storage consistency json"),
  "keyspace list": words("json"),
  "keyspace drop": words("json"),
  "keyspace repair": words("json"),
  backup: words("out key-file force json"),
  restore: words("in key-file merge existing keep-ttl json"),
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
  "GET /eventual/<key>",
  "PUT /eventual/<key>",
  "DELETE /eventual/<key>",
  "GET /keyspaces",
  "POST /keyspaces/create",
  "POST /keyspaces/drop",
  "POST /keyspaces/repair",
  "POST /admin/join",
  "POST /admin/leave",
  "GET /admin/recover",
  "POST /admin/recover",
  "GET /admin/upgrade",
  "POST /admin/upgrade",
  "GET /rebalance",
  "POST /rebalance/pause",
  "POST /rebalance/resume",
  "GET /backup",
  "GET /backup/shards/<shard>",
  "POST /backup/entries",
  "GET /debug",
  "GET /",
  "GET /dashboard/<file>",
  "GET /dashboard/here",
  "GET /history",
  "GET /keys",
  "GET /keys/<key>",
];

export const REDIS_COMMANDS = words(
  "acl append auth bgrewriteaof bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin client cluster command config copy dbsize debug decr decrby del discard dump echo eval eval_ro evalsha evalsha_ro exec exists expire expireat expiretime fcall fcall_ro flushall flushdb function geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit getdel getex getrange getset hdel hello hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat info keys latency lcs lindex linsert llen lmove lmpop lolwut lpop lpos lpush lpushx lrange lrem lset ltrim memory mget monitor move mset msetnx multi object persist pexpire pexpireat pexpiretime pfadd pfcount pfmerge ping psetex psubscribe psync pttl publish pubsub punsubscribe quit randomkey readonly readwrite rename renamenx replconf reset restore rpop rpoplpush rpush rpushx sadd scan scard script sdiff sdiffstore select set setbit setex setnx setrange sinter sintercard sinterstore sismember slowlog smembers smismember smove sort sort_ro spop spublish srandmember srem sscan ssubscribe strlen subscribe substr sunion sunionstore sunsubscribe swapdb sync time touch ttl type unlink unsubscribe unwatch wait watch xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore",
);

export const ERROR_CODES = words(
  "CREMA_ABORTED CREMA_ADDRESS_IN_USE CREMA_ADDRESS_UNAVAILABLE CREMA_BUSY CREMA_CAPACITY CREMA_CERTIFICATE_INVALID CREMA_CLOSED CREMA_CLUSTER_MISMATCH CREMA_CROSS_SHARD CREMA_DISK_FULL CREMA_ID_CONFLICT CREMA_INSECURE_HOST CREMA_INTERNAL CREMA_KEY_INVALID CREMA_LEAVE_REFUSED CREMA_NO_LEADER CREMA_NO_QUORUM CREMA_NOT_LEADER CREMA_NOT_READY CREMA_PROTOCOL CREMA_RECOVERY_REFUSED CREMA_REMOVED CREMA_SECRET_INVALID CREMA_SECRET_MISMATCH CREMA_SEED_MISMATCH CREMA_STORE_DAMAGED CREMA_STORE_FORMAT CREMA_STORE_LOCKED CREMA_STORE_UNWRITABLE CREMA_TIMEOUT CREMA_TOO_FEW_ANSWERS CREMA_UNREACHABLE CREMA_UPGRADE_REFUSED CREMA_USERS_INVALID CREMA_VALUE_TOO_LARGE CREMA_WATCH_LAGGED CREMA_WRONG_TYPE",
);
