/**
 * The one list of areas and modules: their order, how pure each is, and what each may import. Whatever is not listed is forbidden.
 * `import-table.test.ts` and `purity.test.ts` enforce it, and docs/architecture.md draws it.
 */

/**
 * - `pure`: compiles with the language and the deterministic functions of Node.js that `purity.test.ts` declares.
 * - `deterministic`: may use Node.js for computation, but takes time, randomness, network and disk from ports.
 * - `system`: talks to the operating system.
 *
 * The simulator runs pure and deterministic modules, and the request path of the Redis server. `test/sim/determinism.test.ts` checks the latter.
 */
export type Purity = "pure" | "deterministic" | "system";

export interface Module {
  readonly purity: Purity;
  /** Modules listed later, separated by spaces. "host:public" allows only the files of that module that have the line `// @public`. */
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

/** Returns the path from the repository's root for a module of `src`, such as "raft". */
export function pathOf(name: string): string {
  const area = Object.keys(AREAS).find((each) => wordsOf(AREAS[each]).includes(name));
  return area === undefined ? `src/${name}` : `src/${area}/${name}`;
}

/** From top to bottom. A module is a folder of an area, a file beside the areas, or one of `cli`, `web` and `examples`. */
export const MODULES: Readonly<Record<string, Module>> = Object.freeze({
  examples: system("", "node:* crema-node"),
  // The dashboard runs in a browser. It shares the CLI's wording and the types of the HTTP responses.
  web: system(
    "cli:public index status:public http:public admin:public traffic:public sharding:public base:public",
    "",
  ),
  // Flags derive from the option table without loading a node. The CLI reads and writes backup files itself.
  cli: system(
    `index crema-node sim run:public status:public admin:public import buckets backup changes:public disk:public net:public
     shard-codec:public shard:public http:public redis:public rdb:public config sharding:public encoding base`,
    "node:* jsonc-parser smol-toml yaml yargs yargs-parser pino pino-pretty",
  ),

  // Entry points of the package.
  opentelemetry: system("api:public contracts base", "@opentelemetry/api"),
  index:
    deterministic(`crema-replica crema-node status:public admin eventual-api services api backup:public changes contracts eventual member cluster
     config base`),
  "client-index": deterministic(
    "crema-client client eventual-api api changes contracts eventual config:public base",
  ),
  "crema-replica": deterministic("crema-node run admin api:public contracts config base"),
  "crema-node": deterministic(
    "run placement-rules admin eventual-api services api contracts eventual member cluster config sharding base",
  ),
  "crema-client": deterministic("run client eventual-api api contracts:public"),

  sim: deterministic(
    `run:public node status redis admin read-replica client eventual-api api import:public backup changes routing
     replica contracts pubsub:public eventual crdt member cluster placement host log-store raft transport scripts:public
     commands:public resp access:public shard-codec shard rdb store config ports sharding encoding base`,
    "node:buffer node:crypto",
  ),

  run: system(`node reshard status placement-rules http export redis admin read-replica client eventual-api services api:public buckets backup
     changes routing replica traffic contracts pubsub eventual-disk eventual member cluster host disk log-store discovery net
     transport:public commands:public access shard-codec config logging scheduler ports sharding encoding base`),

  // Only assembles the modules below it, and runs a node's lifecycle and membership.
  node: deterministic(`replica-check reshard status placement-rules client-access admin eventual-api services api backup changes routing contracts cursor replica
     traffic pubsub eventual member cluster placement host log-store raft transport swim scripts commands:public shard config
     scheduler ports sharding encoding base`),
  "replica-check": deterministic("admin replica member cluster host transport scheduler ports encoding base"),
  reshard:
    deterministic(`status:public admin changes routing replica contracts member cluster placement host raft transport shard store config scheduler
     sharding encoding base`),
  status:
    deterministic(`placement-rules:public client-access:public admin backup changes routing replica traffic pubsub eventual member cluster
     placement host raft transport swim shard-codec shard config scheduler ports sharding encoding base`),
  "placement-rules": deterministic(
    "routing replica contracts member cluster transport shard-codec shard scheduler sharding encoding base",
  ),

  http: system(
    `redis admin eventual-api:public backup:public changes:public traffic contracts net:public scripts:public commands access
     shard-codec shard:public store:public scheduler sharding encoding base`,
    "node:* prom-client",
  ),
  export: system("redis admin changes:public net:public access shard-codec config encoding base"),
  // Servers know the requests and replies of a shard, never its state.
  redis:
    system(`admin changes routing:public traffic contracts pubsub net:public transport:public scripts:public commands resp access
     shard-codec shard:public store:public config logging scheduler ports:public sharding encoding base`),
  "client-access":
    deterministic(`admin eventual-api:public changes routing cursor replica traffic contracts pubsub eventual crdt member cluster transport scripts
     commands:public shard-codec shard scheduler ports sharding encoding base`),
  admin: deterministic("backup changes traffic contracts member cluster base"),

  // The embedded store shares collections, codecs, checksums and the rules of `getOrSet` with the cluster.
  local: system(
    "adapters:public api:public contracts:public disk:public shard-codec:public store log-files ports:public encoding base",
  ),
  adapters: system("api contracts:public base:public", "node:* express-session rate-limiter-flexible"),
  "read-replica": deterministic(
    `client changes replica contracts member cluster transport:public scripts commands:public shard-codec shard store log-files scheduler ports
     sharding encoding base`,
    "node:buffer",
  ),
  client:
    deterministic(`eventual-api api changes routing cursor replica traffic contracts pubsub cluster transport commands:public shard-codec config
     scheduler:public ports sharding encoding base`),
  "eventual-api": deterministic(
    "services:public api replica traffic contracts eventual crdt transport shard-codec shard scheduler:public ports sharding encoding base",
  ),
  services: deterministic("contracts member transport shard-codec ports encoding base"),
  api: deterministic(
    `changes routing replica:public contracts pubsub commands:public shard-codec shard store:public scheduler:public ports sharding
     encoding base`,
    "lru-cache node:async_hooks node:process node:util",
  ),

  // A client of Redis and of Crema's Redis port.
  import: system("net:public commands:public resp:public rdb store:public base", "node:* xxhash-wasm"),
  buckets: system(
    "backup:public changes:public discovery:public net:public config encoding base",
    "node:* @aws-sdk/client-s3",
  ),
  backup: deterministic(
    `changes routing replica:public contracts eventual crdt member cluster placement:public transport commands:public shard-codec
     shard rdb store config scheduler:public ports sharding encoding base`,
    "node:buffer node:zlib",
  ),
  changes: deterministic(
    `routing cursor replica contracts pubsub member host:public transport resp shard-codec shard rdb store config scheduler ports
     sharding encoding base`,
    "node:buffer",
  ),

  routing:
    deterministic(`replica contracts member cluster host raft transport swim shard-codec shard store:public ports sharding scheduler:public
     encoding base`),
  pubsub: deterministic("cursor transport scheduler ports sharding encoding base"),
  cursor: deterministic("replica contracts cluster host raft transport scheduler ports encoding base"),
  replica:
    deterministic(`contracts member cluster placement:public host log-store raft transport shard-codec shard store config scheduler ports sharding
     encoding base`),
  traffic: deterministic(
    "contracts transport:public commands:public shard store:public logging ports sharding encoding base",
    "node:buffer",
  ),
  contracts: deterministic("host shard sharding base"),

  "eventual-disk": system("eventual disk base", "node:* level lmdb"),
  eventual: deterministic("crdt placement transport store:public scheduler:public ports encoding base"),
  crdt: pure("base"),

  member: deterministic("cluster host transport config scheduler ports base"),
  cluster: deterministic(
    "placement host log-store raft transport swim-codec shard-codec config:public scheduler ports sharding encoding base",
  ),
  placement: pure("base"),

  host: deterministic(
    "log-store raft-codec raft transport swim-codec swim shard:public scheduler ports encoding base",
  ),
  disk: system("log-store raft:public log-files ports encoding base", "node:* level"),
  "log-store": deterministic("raft-codec raft encoding base"),
  "raft-codec": deterministic("raft encoding base"),
  raft: pure("base"),

  discovery: system("net:public config encoding base", "node:* @aws-sdk/client-ec2 multicast-dns"),
  net: system("transport:public swim-codec scheduler:public ports encoding base"),
  transport: deterministic("scheduler ports encoding base", "node:buffer"),
  "swim-codec": deterministic("swim encoding base"),
  swim: pure("scheduler:public base"),

  // Scripts run on every replica.
  scripts: pure("commands access:public lua shard store sharding base", "node:buffer node:crypto"),
  // A data command knows neither its connection nor the node.
  commands: pure("shard rdb store sharding base"),
  resp: deterministic("store encoding base", "node:buffer"),
  access: system("encoding base", "node:crypto"),
  lua: pure("base"),

  "shard-codec": deterministic("shard store encoding base", "node:buffer"),
  shard: pure("rdb store sharding base"),
  rdb: pure("store base"),
  store: pure("base"),
  "log-files": pure("ports:public"),

  config: deterministic("base"),
  logging: deterministic("scheduler ports base"),
  scheduler: pure("ports"),
  ports: pure("base"),
  sharding: pure("base", "xxhash-wasm"),
  // `node:zlib` provides CRC-32.
  encoding: deterministic(
    "base",
    "@exodus/bytes lz4-wasm-nodejs msgpackr node:buffer node:module node:util node:zlib",
  ),
  base: pure(""),
});

export function modulesThatAre(...purities: readonly Purity[]): readonly string[] {
  return Object.keys(MODULES).filter((name) => purities.includes(MODULES[name].purity));
}

export function wordsOf(list = ""): readonly string[] {
  return list.split(/\s+/).filter((word) => word !== "");
}
