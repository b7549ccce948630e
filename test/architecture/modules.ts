/**
 * The one list of areas and modules: their order, how pure each is, and what each may import. Whatever is not listed is forbidden.
 * `import-table.test.ts` and `purity.test.ts` enforce it, and docs/architecture.md draws it.
 */

/**
 * - `pure`: compiles with the language alone, without the types of Node.js or the DOM.
 * - `deterministic`: may use Node.js for computation, but takes time, randomness, network and disk from ports.
 * - `system`: talks to the operating system.
 *
 * The simulator runs pure and deterministic modules, and the request path of the Redis server. `test/sim/determinism.test.ts` checks the latter.
 */
export type Purity = "pure" | "deterministic" | "system";

export interface Module {
  readonly purity: Purity;
  /** Modules listed later, or single files of them ("host/standing.ts"), separated by spaces. */
  readonly imports: string;
  /** Packages and modules of Node.js, separated by spaces. "node:*" allows all modules of Node.js. */
  readonly external?: string;
}

const pure = (imports: string, external = ""): Module => ({ purity: "pure", imports, external });
const deterministic = (imports: string, external = ""): Module => ({
  purity: "deterministic",
  imports,
  external,
});
const system = (imports: string, external = "node:*"): Module => ({ purity: "system", imports, external });

/**
 * The folders of `src` with their modules, from the top layer to the bottom one. A file imports only from its own area and the areas
 * below it. The simulator is an area and a module at once.
 */
export const AREAS: Readonly<Record<string, string>> = Object.freeze({
  sim: "",
  runtime: "run",
  control: "node replica-check reshard status placement-rules",
  servers: "http export redis client-access admin",
  library: "local adapters read-replica client eventual-api services api",
  streams: "import buckets backup changes",
  requests: "routing pubsub cursor replica traffic contracts",
  keyspaces: "eventual-disk eventual crdt",
  fleet: "member cluster placement",
  consensus: "host disk log-store raft-codec raft",
  network: "discovery net transport swim-codec swim",
  execution: "scripts commands resp access lua",
  storage: "shard-codec shard rdb store log-files",
  foundation: "config logging scheduler ports sharding encoding base",
});

/** Returns the path from the repository's root for a module of `src` ("raft"), or for a file of one ("raft/log.ts"). */
export function pathOf(name: string): string {
  const area = Object.keys(AREAS).find((each) => wordsOf(AREAS[each]).includes(name.split("/")[0]));
  return area === undefined ? `src/${name}` : `src/${area}/${name}`;
}

/** From top to bottom. A module is a folder of an area, a file beside the areas, or one of `cli`, `web` and `examples`. */
export const MODULES: Readonly<Record<string, Module>> = Object.freeze({
  examples: system("", "node:* crema-node"),
  // The dashboard runs in a browser. It shares the CLI's wording and the types of the HTTP responses.
  web: system(
    `cli/event-level.ts cli/operator/move-text.ts index status/activity/activity-tables.ts status/events/event-text.ts
     status/health/status-problems.ts status/machine-status.ts status/node-labels.ts http/history-answer.ts http/key-answers.ts
     admin/problems.ts admin/recorded-event.ts admin/reshard-progress.ts traffic/activity.ts sharding/shard-tree.ts base/ids.ts
     base/limits.ts`,
    "",
  ),
  // Flags derive from the option table without loading a node. The CLI reads and writes backup files itself.
  cli: system(
    `index crema-node sim run/followed-files.ts run/workers/messages.ts run/workers/running-worker.ts run/workers/supervisor.ts
     run/workers/worker-count.ts run/workers/worker-link.ts run/workers/worker-options.ts run/workers/worker-slot.ts
     status/activity/activity-tables.ts status/events/event-subject.ts status/health/status-problems.ts status/machine-status.ts
     status/node-labels.ts admin/replica-check.ts admin/reshard-progress.ts admin/status.ts import buckets backup changes/format/change-frame.ts
     disk/worker-folders.ts net/secret/key-ring.ts net/server-trust.ts shard-codec/binary-text.ts shard/transactions/extra-time.ts
     net/data-memory.ts net/temporary-files.ts http/packed-text.ts redis/process-memory.ts rdb/rdb-records.ts config
     sharding/key-hash.ts encoding base`,
    "node:* jsonc-parser smol-toml yaml yargs yargs-parser pino pino-pretty",
  ),

  // Entry points of the package.
  opentelemetry: system("api/crema-cache.ts contracts base", "@opentelemetry/api"),
  index:
    deterministic(`crema-replica crema-node status/events/event-text.ts admin eventual-api services api backup/backup-api.ts changes contracts
     eventual member cluster config base`),
  "client-index": deterministic(
    "crema-client client eventual-api api changes contracts eventual config/seed-provider.ts base",
  ),
  "crema-replica": deterministic("crema-node run admin api/crema-cache.ts contracts config base"),
  "crema-node": deterministic(
    "run placement-rules admin eventual-api services api contracts eventual member cluster config sharding base",
  ),
  "crema-client": deterministic("run client eventual-api api"),

  sim: deterministic(
    `run/cluster-settings.ts run/order-log.ts run/runtime-config.ts node status redis admin read-replica client eventual-api api
     import/resp/reply-parser.ts backup changes routing cursor/log-cursor.ts replica contracts pubsub/listeners.ts eventual crdt member cluster
     placement host log-store raft transport scripts/lua-scripts.ts commands/command-table.ts resp access/users.ts shard-codec
     shard rdb store config ports sharding encoding base`,
    "node:buffer",
  ),

  run: system(`node reshard status placement-rules http export redis admin read-replica client eventual-api services api/cache-api.ts
     api/crema-cache.ts api/locks/lock.ts buckets backup changes routing replica traffic contracts pubsub eventual-disk eventual
     member cluster host disk log-store discovery net transport/call.ts transport/format/login-codec.ts transport/own-route.ts
     commands/command-table.ts access shard-codec config logging scheduler ports sharding encoding base`),

  // Only assembles the modules below it, and runs a node's lifecycle and membership.
  node: deterministic(`replica-check reshard status placement-rules client-access admin eventual-api services api backup changes routing cursor replica traffic pubsub
     eventual member cluster placement host log-store raft transport swim scripts commands/command-table.ts shard config scheduler
     ports sharding encoding base`),
  "replica-check": deterministic("admin replica member cluster host transport scheduler ports encoding base"),
  reshard:
    deterministic(`status/cluster-view.ts admin changes routing replica contracts member cluster placement host raft transport shard store config
     scheduler sharding encoding base`),
  status:
    deterministic(`placement-rules/rule-suggestions.ts client-access/connected-clients.ts client-access/redis/cluster-pause.ts admin backup changes routing replica traffic pubsub
     eventual member cluster placement host raft transport swim shard-codec shard config scheduler ports sharding encoding base`),
  "placement-rules": deterministic(
    "routing replica contracts member cluster transport shard-codec shard scheduler sharding encoding base",
  ),

  http: system(
    `redis admin eventual-api/keyspace-api.ts eventual-api/keyspaces.ts backup/format/backup-codec.ts
     backup/format/backup-libraries.ts backup/format/backup-reader.ts backup/restore/restore-writer.ts changes/change-feed.ts
     changes/stream/read-rights.ts traffic contracts net/accepting.ts net/system-clock.ts scripts/script-commands.ts commands access shard-codec
     shard/log-op.ts shard/query.ts shard/reply.ts shard/shard-api.ts store/collections/paged-string.ts store/value-table.ts
     scheduler sharding encoding base`,
    "node:* prom-client",
  ),
  export:
    system(`redis admin changes/change-feed.ts changes/format/change-frame.ts changes/stream/read-rights.ts net/accepting.ts access
     shard-codec config encoding base`),
  // Servers know the requests and replies of a shard, never its state.
  redis:
    system(`admin changes routing/current-request-api.ts traffic contracts pubsub net/accepting.ts net/shared-input.ts
     net/system-clock.ts transport/format/handshake-codec.ts transport/format/login-codec.ts transport/logins.ts
     scripts/key-analysis.ts scripts/script-commands.ts scripts/script-rights.ts scripts/shebang.ts commands resp access
     shard-codec shard/execution/command-metadata.ts shard/execution/command-table.ts shard/execution/incremental.ts shard/log-op.ts
     shard/long-strings/references.ts shard/metering/limit-replies.ts shard/query.ts shard/reply.ts shard/shard-api.ts
     shard/ops/scripts.ts shard/scripts/invocation-codec.ts
     shard/transactions/extra-time.ts store/collections/paged-string.ts store/value-table.ts config logging scheduler
     ports/clock.ts sharding encoding base`),
  "client-access":
    deterministic(`admin eventual-api/keyspace-calls.ts changes routing cursor replica traffic contracts pubsub eventual crdt member cluster transport
     scripts commands/command-table.ts commands/permission-check.ts shard-codec shard scheduler ports sharding encoding base`),
  admin: deterministic("backup changes traffic contracts member cluster base"),

  // The embedded store shares collections, codecs, checksums and the rules of `getOrSet` with the cluster. Of `api/cache-api.ts` it imports one type.
  local:
    system(`adapters/keyv.ts api/cache-api.ts api/computed/load-scope.ts api/computed/load-wait.ts api/value-codec.ts
     contracts/call-options.ts disk/store-error.ts disk/unref-clock.ts shard-codec/binary-text.ts store log-files ports/clock.ts
     encoding base`),
  adapters: system(
    "api contracts/call-options.ts base/errors.ts base/system-error.ts",
    "node:* express-session rate-limiter-flexible",
  ),
  "read-replica": deterministic(
    `client changes replica contracts member cluster scripts commands/command-table.ts shard-codec shard store log-files scheduler
     ports sharding encoding base`,
    "node:buffer",
  ),
  client:
    deterministic(`eventual-api api changes routing cursor replica traffic contracts pubsub cluster transport commands/command-table.ts shard-codec
     config scheduler/pending-calls.ts ports sharding encoding base`),
  "eventual-api":
    deterministic(`services/served-streams.ts api replica traffic contracts eventual crdt transport shard-codec shard ports sharding encoding
     base`),
  services: deterministic("contracts member transport shard-codec ports encoding base"),
  api: deterministic(
    `changes routing replica/request-limits.ts contracts pubsub commands/command-table.ts shard-codec shard
     store/collections/paged-string.ts store/value-table.ts scheduler/read-pace.ts ports sharding encoding base`,
    "lru-cache node:async_hooks node:util",
  ),

  // A client of Redis and of Crema's Redis port.
  import: system(
    `net/server-trust.ts net/spill-files.ts commands/command-facts.ts commands/command-table.ts resp/request-text.ts rdb
     store/collections/register-text.ts store/memory-cost.ts base`,
    "node:* xxhash-wasm",
  ),
  buckets: system(
    `backup/archive/key-mismatch.ts backup/archive/layout.ts backup/archive/object-archived.ts backup/format/backup-codec.ts
     backup/history/history-item.ts backup/history/restore-point.ts backup/object-store.ts changes/format/change-frame.ts
     discovery/aws-connection.ts discovery/aws-settings.ts discovery/load-package.ts net/temporary-files.ts config encoding base`,
    "node:* @aws-sdk/client-s3",
  ),
  backup: deterministic(
    `changes routing replica/read-barrier.ts replica/shard-service.ts contracts eventual crdt member cluster placement/usage.ts
     transport commands/command-table.ts commands/replies/reply-forms.ts shard-codec shard rdb store config
     scheduler/background.ts ports sharding encoding base`,
    "node:buffer",
  ),
  changes: deterministic(
    `routing cursor replica contracts pubsub member host/catch-up/write-pacer.ts transport resp shard-codec shard rdb store config
     scheduler ports sharding encoding base`,
    "node:buffer",
  ),

  routing:
    deterministic(`replica contracts member cluster host raft transport swim shard-codec shard store/collections/paged-string.ts ports sharding
     scheduler/tasks.ts scheduler/transit-budget.ts encoding base`),
  pubsub: deterministic("cursor transport scheduler ports sharding encoding base"),
  cursor: deterministic("replica contracts cluster raft transport ports encoding base"),
  replica:
    deterministic(`contracts member cluster placement/planner.ts placement/usage.ts host log-store raft transport shard-codec shard store config
     scheduler ports sharding encoding base`),
  traffic: deterministic(
    "contracts transport/call.ts commands/command-table.ts shard store/flat-string.ts logging ports sharding encoding base",
    "node:buffer",
  ),
  contracts: deterministic("host shard sharding base"),

  "eventual-disk": system("eventual disk base", "node:* level lmdb"),
  eventual: deterministic(
    "crdt placement transport store/memory-cost.ts scheduler/pending-calls.ts scheduler/read-pace.ts ports encoding base",
  ),
  crdt: pure("base"),

  member: deterministic("cluster host transport config scheduler ports base"),
  cluster: deterministic(
    "placement host log-store raft transport swim-codec shard-codec config/presets.ts config/seed-provider.ts config/shard-options.ts scheduler ports sharding encoding base",
  ),
  placement: pure("base"),

  host: deterministic(
    "log-store raft-codec raft transport swim-codec swim shard/entry-steps.ts scheduler ports encoding base",
  ),
  disk: system("log-store raft/entry.ts raft/tombstone.ts log-files ports encoding base", "node:* level"),
  "log-store": deterministic("raft-codec raft encoding base"),
  "raft-codec": deterministic("raft encoding base"),
  raft: pure("base"),

  discovery: system("net/own-interfaces.ts config base", "node:* @aws-sdk/client-ec2 multicast-dns"),
  net: system(
    "transport/name-cache.ts transport/network.ts swim-codec scheduler/event-throttle.ts ports encoding base",
  ),
  transport: deterministic("scheduler ports encoding base", "node:buffer"),
  "swim-codec": deterministic("swim encoding base"),
  swim: pure("scheduler/event-throttle.ts base"),

  // Scripts run on every replica.
  scripts: pure(
    "commands access/channel-rules.ts access/key-rules.ts access/redis-commands.ts lua shard store sharding base",
  ),
  // A data command knows neither its connection nor the node.
  commands: pure("shard rdb store sharding base"),
  resp: deterministic("store encoding base", "node:buffer"),
  access: system("encoding base", "node:crypto"),
  lua: pure("base"),

  "shard-codec": deterministic("shard store encoding base", "node:buffer"),
  shard: pure("rdb store sharding base"),
  rdb: pure("store base"),
  store: pure("base"),
  "log-files": pure("ports/clock.ts"),

  config: deterministic("base"),
  logging: deterministic("scheduler ports base"),
  scheduler: pure("ports"),
  ports: pure("base"),
  sharding: pure("base", "xxhash-wasm"),
  // `node:zlib` provides CRC-32.
  encoding: deterministic("base", "lz4-wasm-nodejs msgpackr node:buffer node:module node:util node:zlib"),
  base: pure(""),
});

/**
 * Code that exists only for older releases is in its module's `legacy/` folder. Each key is a legacy file that is used outside that
 * folder, and its value is the one file that may import it: the place that selects between the old and the current implementation.
 */
export const LEGACY_SELECTORS: Readonly<Record<string, string>> = Object.freeze({
  "src/library/api/legacy/guard-removal.ts": "src/library/api/cache-api.ts",
  "src/library/api/legacy/key-lock.ts": "src/library/api/locks/lock.ts",
  "src/library/api/legacy/load-lease.ts": "src/library/api/computed/load-flight.ts",
  "src/library/api/legacy/mark-comparing-tags.ts": "src/library/api/computed/load-guard.ts",
  "src/library/api/legacy/sequential-writes.ts": "src/library/api/computed/load-requests.ts",
  "src/streams/changes/legacy/leader-feeds.ts": "src/streams/changes/redis-feed/feeds.ts",
  "src/streams/changes/legacy/leaderless-replicas.ts": "src/streams/changes/served-watches.ts",
  "src/requests/cursor/legacy/read-heads.ts": "src/requests/cursor/progress-checks.ts",
  "src/fleet/cluster/legacy/unsplit-map.ts": "src/fleet/cluster/client-map.ts",
  "src/keyspaces/eventual/legacy/lacking-records.ts": "src/keyspaces/eventual/answering.ts",
  "src/keyspaces/eventual/legacy/optimistic-writes.ts": "src/keyspaces/eventual/answering.ts",
  "src/keyspaces/eventual/legacy/settling-records.ts": "src/keyspaces/eventual/hand-off.ts",
  "src/keyspaces/eventual/legacy/unconfirmed-offers.ts": "src/keyspaces/eventual/delivery.ts",
  "src/keyspaces/eventual/legacy/undated-tombstones.ts": "src/keyspaces/eventual/replica.ts",
  "src/servers/client-access/legacy/old-client-channel.ts": "src/servers/client-access/serve-clients.ts",
  "src/servers/client-access/legacy/old-client-requests.ts": "src/control/node/assembly/membership-layer.ts",
  "src/servers/client-access/legacy/served-request-meter.ts":
    "src/servers/client-access/connected-clients.ts",
  "src/library/eventual-api/legacy/stalled-keyspace-writes.ts": "src/library/eventual-api/keyspace-calls.ts",
  "src/library/eventual-api/legacy/unprepared-keyspace-writes.ts":
    "src/library/eventual-api/remote-keyspaces.ts",
  "src/execution/lua/legacy/unmetered-allowance.ts": "src/execution/lua/runtime/interpreter.ts",
  "src/execution/scripts/legacy/locked-key-check.ts": "src/execution/scripts/script-run.ts",
  "src/control/status/legacy/old-findings.ts": "src/control/status/health/health-reports.ts",
  "src/storage/shard/legacy/effect-recorder.ts": "src/storage/shard/cache-machine.ts",
  "src/storage/shard/legacy/stored-encoding.ts": "src/storage/shard/queries/object.ts",
  "src/storage/shard/legacy/script-members.ts": "src/storage/shard/execution/effort.ts",
  "src/storage/shard/legacy/estimated-dry-run.ts": "src/storage/shard/transactions/dry-run.ts",
  "src/storage/shard/legacy/unfenced-overwrite.ts": "src/storage/shard/sessions/session-commands.ts",
  "src/storage/shard/legacy/budgets.ts": "src/storage/shard/metering/entry-meter.ts",
});

export function modulesThatAre(...purities: readonly Purity[]): readonly string[] {
  return Object.keys(MODULES).filter((name) => purities.includes(MODULES[name].purity));
}

export function wordsOf(list = ""): readonly string[] {
  return list.split(/\s+/).filter((word) => word !== "");
}
