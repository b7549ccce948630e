/**
 * The one list of modules: their order, how pure each is, and what each may import. Whatever is not listed is forbidden.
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

/** Requests and replies carry strings of more than 16 MiB in pages. */
const LONG_STRINGS = "store/collections/paged-string.ts store/value-table.ts";
const SHARD_MESSAGES = `shard/log-op.ts shard/query.ts shard/reply.ts shard/shard-api.ts shard/long-strings/references.ts ${LONG_STRINGS}`;
const PUBLIC_TYPES = "crema-cache eventual-api api changes contracts config cluster eventual base";

/** The folders of `src`, which group the modules by subject. They are not layers. The simulator is an area and a module at once. */
export const AREAS: Readonly<Record<string, string>> = Object.freeze({
  library: "adapters local client services api",
  runtime: "run http server config",
  streams: "import export read-replica buckets backup changes",
  fleet: "node reshard status placement-rules cluster placement",
  requests: "client-access routing traffic contracts pubsub",
  keyspaces: "eventual-api eventual crdt",
  execution: "scripts commands access lua",
  storage: "replica disk log-files shard rdb store",
  consensus: "host raft swim",
  network: "discovery net transport wire",
  foundation: "logging scheduler ports base",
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
    `cli/operator/move-text.ts status/node-labels.ts status/activity/activity-tables.ts status/health/status-problems.ts status/machine-status.ts index
     base/ids.ts base/limits.ts placement/shard-tree.ts cli/event-level.ts contracts/activity.ts contracts/problems.ts contracts/recorded-event.ts contracts/reshard-progress.ts http/history-answer.ts http/key-answers.ts status/events/event-text.ts`,
    "",
  ),
  // Flags derive from the option table without loading a node. The CLI reads and writes backup files itself.
  cli: system(
    `contracts/status.ts status/health/status-problems.ts status/events/event-subject.ts status/machine-status.ts status/node-labels.ts status/activity/activity-tables.ts
     contracts/restore-api.ts index sim import rdb/rdb-records.ts run/followed-files.ts run/workers/messages.ts run/workers/running-worker.ts run/workers/supervisor.ts
     run/workers/worker-count.ts run/workers/worker-link.ts run/workers/worker-options.ts run/workers/worker-slot.ts disk/worker-folders.ts buckets backup wire/changes/change-frame.ts config net/secret/key-ring.ts net/server-trust.ts placement/key-hash.ts wire/backup/backup-codec.ts
     wire/backup/backup-reader.ts wire/binary-text.ts wire/credential-lines.ts wire/wire-error.ts shard/transactions/extra-time.ts contracts/reshard-progress.ts base`,
    "node:* jsonc-parser smol-toml yaml yargs yargs-parser pino pino-pretty",
  ),

  // Entry points of the package.
  adapters: system(
    "crema-cache api contracts/call-options.ts base/errors.ts",
    "node:* express-session rate-limiter-flexible",
  ),
  // The embedded store shares collections, codecs, checksums and the rules of `getOrSet` with the cluster. Of `api/cache-api.ts` it imports one type.
  local: system(
    `keyv api/cache-api.ts api/value-codec.ts contracts/call-options.ts disk/store-error.ts disk/unref-clock.ts log-files wire/binary-text.ts wire/crc32c.ts
     api/computed/load-scope.ts api/computed/load-wait.ts ports/clock.ts wire/packed-values.ts store base`,
  ),
  keyv: system("base/system-error.ts", "node:events"),
  opentelemetry: system("crema-cache contracts base", "@opentelemetry/api"),
  index: deterministic(`crema-replica crema-node status/events/event-text.ts services ${PUBLIC_TYPES}`),
  "client-index": deterministic(`crema-client client ${PUBLIC_TYPES}`),
  "crema-replica": deterministic("crema-node crema-cache run contracts config base"),
  "crema-node": deterministic(`run placement-rules services ${PUBLIC_TYPES} placement/shard-map.ts`),
  "crema-client": deterministic("crema-cache run client eventual-api api"),

  sim: deterministic(
    `backup crema-cache read-replica client node status eventual-api api changes routing replica contracts config cluster eventual host transport ports scripts/lua-scripts.ts commands/command-table.ts wire
     run/cluster-settings.ts run/order-log.ts run/runtime-config.ts import/resp/reply-parser.ts server access/users.ts pubsub/listeners.ts
     shard rdb store raft swim placement crdt base`,
    "node:buffer",
  ),
  run: system(
    `export buckets backup http server crema-cache read-replica client node reshard status placement-rules eventual-api services api/cache-api.ts api/locks/lock.ts changes routing replica contracts discovery config net disk cluster eventual pubsub host
     transport/own-route.ts traffic logging scheduler ports access commands/command-table.ts wire placement base`,
  ),
  // A client of Redis and of Crema's Redis port.
  import: system(
    "net/server-trust.ts commands/command-facts.ts commands/command-table.ts wire/resp/request-text.ts rdb store/collections/register-text.ts store/memory-cost.ts base",
    "node:* xxhash-wasm",
  ),
  export: system("server changes/stream/read-rights.ts contracts config net/accepting.ts access wire base"),
  http: system(
    `server backup/restore/restore-writer.ts changes/stream/read-rights.ts eventual-api/keyspace-api.ts eventual-api/keyspaces.ts traffic contracts
     net/accepting.ts scheduler scripts/script-commands.ts commands access wire ${SHARD_MESSAGES} placement/shard-map.ts placement/shard-tree.ts base`,
    "node:* prom-client",
  ),
  // Servers know the requests and replies of a shard, never its state.
  server: system(
    `traffic logging changes routing/current-request-api.ts contracts config net/accepting.ts
     net/shared-input.ts net/system-clock.ts transport/logins.ts pubsub scheduler ports/clock.ts scripts/shebang.ts scripts/key-analysis.ts scripts/script-commands.ts scripts/script-rights.ts commands access wire
     shard/execution/command-metadata.ts shard/execution/command-table.ts shard/metering/limit-replies.ts shard/transactions/extra-time.ts
     ${SHARD_MESSAGES} placement/shard-map.ts base`,
  ),
  "crema-cache": deterministic("api changes contracts base"),
  "read-replica": deterministic(
    "client changes replica log-files contracts cluster scheduler ports scripts commands/command-table.ts wire shard store placement base",
    "node:buffer",
  ),
  client: deterministic(
    "eventual-api api changes routing replica traffic contracts config cluster pubsub transport ports commands/command-table.ts wire placement base",
  ),
  // Only assembles the modules below it, and runs a node's lifecycle and membership.
  node: deterministic(
    `reshard status placement-rules client-access eventual-api services backup api changes routing replica traffic contracts config cluster eventual
     pubsub host transport scheduler ports scripts commands/command-table.ts wire shard raft swim placement base`,
  ),
  reshard: deterministic(
    "status/cluster-view.ts changes routing replica contracts config cluster transport scheduler wire shard store raft placement base",
  ),
  status: deterministic(
    `placement-rules/rule-suggestions.ts client-access/connected-clients.ts backup changes routing replica traffic contracts config cluster eventual pubsub host transport scheduler ports
     wire shard raft swim placement base`,
  ),
  "placement-rules": deterministic("routing replica contracts cluster transport wire shard placement base"),
  "client-access": deterministic(
    `eventual-api/keyspace-calls.ts changes routing replica traffic contracts cluster eventual pubsub transport scheduler ports scripts
     commands/command-table.ts commands/permission-check.ts wire shard placement/layout-version.ts crdt base`,
  ),
  "eventual-api": deterministic(
    "services/served-streams.ts api replica traffic contracts eventual transport ports wire shard placement crdt base",
  ),
  services: deterministic("contracts transport ports wire base"),
  buckets: system(
    "backup/archive/key-mismatch.ts backup/archive/layout.ts backup/archive/object-archived.ts backup/history/history-item.ts backup/history/restore-point.ts discovery/aws-connection.ts discovery/aws-settings.ts discovery/load-package.ts config ports wire base",
    "node:* @aws-sdk/client-s3",
  ),
  backup: deterministic(
    `changes routing contracts config cluster eventual transport ports commands/command-table.ts commands/replies/reply-forms.ts wire
     cluster/capacity/member-usage.ts cluster/capacity/fleet-usage.ts shard rdb store crdt placement/key-rules.ts placement/tag-indexes.ts placement/shard-map.ts placement/shard-tree.ts placement/usage.ts base`,
    "node:buffer",
  ),
  api: deterministic(
    `changes routing replica/request-limits.ts contracts pubsub ports commands/command-table.ts wire shard ${LONG_STRINGS} placement/shard-map.ts placement/tag-indexes.ts base`,
    "node:async_hooks lru-cache",
  ),
  changes: deterministic(
    "routing replica contracts config pubsub transport scheduler ports wire shard rdb store placement/shard-map.ts placement/shard-tree.ts base",
    "node:buffer",
  ),
  routing: deterministic(
    "replica contracts cluster host transport ports wire shard store/collections/paged-string.ts raft swim placement/layout-version.ts placement/shard-map.ts placement/shard-tree.ts placement/key-rules.ts base",
  ),
  replica: deterministic(
    "contracts config cluster host transport scheduler ports wire shard store raft placement/layout-version.ts placement/shard-map.ts placement/usage.ts placement/planner.ts base",
  ),
  traffic: deterministic(
    "contracts logging ports commands/command-table.ts shard store/flat-string.ts placement/shard-map.ts base",
    "node:buffer",
  ),
  contracts: deterministic("config cluster host transport ports shard placement/shard-map.ts base"),
  discovery: system("config cluster/seeds/seed-provider.ts base", "node:* @aws-sdk/client-ec2 multicast-dns"),
  config: deterministic("cluster/seeds/seed-provider.ts base"),
  net: system("transport/name-cache.ts ports wire base"),
  disk: system(
    "eventual/storage.ts log-files ports wire raft/entry.ts raft/tombstone.ts base",
    "node:* level lmdb",
  ),
  cluster: deterministic("host transport scheduler ports wire raft placement base"),
  eventual: deterministic("transport ports wire store/memory-cost.ts placement crdt base"),
  pubsub: deterministic("transport ports wire placement/layout-version.ts placement/shard-tree.ts base"),
  host: deterministic("transport scheduler ports wire shard/entry-steps.ts raft swim base"),
  transport: deterministic("scheduler ports wire base"),
  logging: deterministic("scheduler ports base"),
  "log-files": pure("ports/clock.ts"),
  scheduler: pure("ports"),
  ports: pure("raft base"),
  // Scripts run on every replica.
  scripts: pure(
    "commands access/channel-rules.ts access/key-rules.ts access/redis-commands.ts shard store lua placement/shard-map.ts base",
  ),
  // A data command knows neither its connection nor the node.
  commands: pure("shard rdb store placement/shard-map.ts base"),
  access: system("wire/credential-lines.ts base", "node:crypto"),
  // `node:zlib` provides CRC-32.
  wire: deterministic(
    "shard store raft swim placement/shard-tree.ts base",
    "node:buffer node:module node:util node:zlib msgpackr lz4-wasm-nodejs",
  ),
  shard: pure(
    "rdb store placement/layout-version.ts placement/shard-map.ts placement/shard-tree.ts placement/key-rules.ts base",
  ),
  rdb: pure("store base"),
  store: pure("base"),
  raft: pure("base"),
  swim: pure("base"),
  placement: pure("base", "xxhash-wasm"),
  crdt: pure("base"),
  lua: pure("base"),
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
  "src/fleet/cluster/legacy/unsplit-map.ts": "src/fleet/cluster/client-map.ts",
  "src/keyspaces/eventual/legacy/lacking-records.ts": "src/keyspaces/eventual/answering.ts",
  "src/keyspaces/eventual/legacy/settling-records.ts": "src/keyspaces/eventual/hand-off.ts",
  "src/keyspaces/eventual/legacy/unconfirmed-offers.ts": "src/keyspaces/eventual/delivery.ts",
  "src/keyspaces/eventual/legacy/undated-tombstones.ts": "src/keyspaces/eventual/replica.ts",
  "src/requests/client-access/legacy/old-client-channel.ts": "src/requests/client-access/serve-clients.ts",
  "src/requests/client-access/legacy/old-client-requests.ts": "src/fleet/node/assembly/membership-layer.ts",
  "src/requests/client-access/legacy/served-request-meter.ts":
    "src/requests/client-access/connected-clients.ts",
  "src/keyspaces/eventual-api/legacy/stalled-keyspace-writes.ts":
    "src/keyspaces/eventual-api/keyspace-calls.ts",
  "src/keyspaces/eventual-api/legacy/unprepared-keyspace-writes.ts":
    "src/keyspaces/eventual-api/remote-keyspaces.ts",
  "src/execution/lua/legacy/unmetered-allowance.ts": "src/execution/lua/runtime/interpreter.ts",
  "src/execution/scripts/legacy/locked-key-check.ts": "src/execution/scripts/script-run.ts",
  "src/fleet/status/legacy/old-findings.ts": "src/fleet/status/health/health-reports.ts",
  "src/storage/shard/legacy/effect-recorder.ts": "src/storage/shard/cache-machine.ts",
  "src/storage/shard/legacy/stored-encoding.ts": "src/storage/shard/queries/object.ts",
  "src/storage/shard/legacy/script-members.ts": "src/storage/shard/execution/effort.ts",
  "src/storage/shard/legacy/estimated-dry-run.ts": "src/storage/shard/transactions/dry-run.ts",
  "src/storage/shard/legacy/budgets.ts": "src/storage/shard/metering/entry-meter.ts",
});

export function modulesThatAre(...purities: readonly Purity[]): readonly string[] {
  return Object.keys(MODULES).filter((name) => purities.includes(MODULES[name].purity));
}

export function wordsOf(list = ""): readonly string[] {
  return list.split(/\s+/).filter((word) => word !== "");
}
