/**
 * Who may import whom. Whatever is not listed is forbidden.
 */
import { posix } from "node:path";
import { importedModules } from "./imports.ts";

/** What the files of one room may import. */
export interface Allowance {
  /** Other rooms, or single files of them ("ports/log-store.ts"). A room may always import itself. */
  readonly rooms: readonly string[];
  /** `all`, `none`, or the modules of Node.js that are allowed. */
  readonly node: "all" | readonly string[];
  /** Packages from the registry. */
  readonly packages: readonly string[];
}

const PURE = ["base", "raft", "swim", "cache", "placement"];
const UP_TO_WIRE = [...PURE, "wire"];
const UP_TO_HOST = [...UP_TO_WIRE, "host"];
const UP_TO_NODE = [...UP_TO_HOST, "cluster", "messages", "crdt", "eventual", "node"];

/** Rooms are folders of `src`, or the single files beside them; `cli` and `examples` stand for themselves. */
export const IMPORT_TABLE: Readonly<Record<string, Allowance>> = Object.freeze({
  base: { rooms: [], node: [], packages: [] },
  raft: { rooms: ["base"], node: [], packages: [] },
  swim: { rooms: ["base"], node: [], packages: [] },
  cache: { rooms: ["base"], node: [], packages: [] },
  // What Redis' commands about data mean. A command knows neither the connection it came on nor the node.
  redis: { rooms: ["base", "cache"], node: [], packages: [] },
  placement: { rooms: ["base"], node: [], packages: ["xxhash-wasm"] },
  lua: { rooms: ["base"], node: [], packages: [] },
  // Data that any replica may change at any time.
  crdt: { rooms: ["base"], node: [], packages: [] },
  // Runs the scripts of Redis clients: their language, and the commands that they use.
  scripts: {
    rooms: [
      "base",
      "cache",
      "redis",
      "lua",
      "access/channel-rules.ts",
      "access/key-rules.ts",
      "access/redis-commands.ts",
    ],
    node: [],
    packages: [],
  },
  // Of `node:zlib` the checksum, which is a pure function.
  wire: {
    rooms: PURE,
    node: ["node:buffer", "node:module", "node:util", "node:zlib"],
    packages: ["msgpackr", "lz4-wasm-nodejs"],
  },
  // Who may do what. Of the cache the patterns that keys are matched with, of Node.js the hashes of passwords.
  access: {
    rooms: ["base", "wire/credential-lines.ts"],
    node: ["node:crypto"],
    packages: [],
  },
  host: { rooms: UP_TO_WIRE, node: [], packages: [] },
  cluster: { rooms: UP_TO_HOST, node: [], packages: [] },
  // Of the cache the patterns that channels are matched with.
  messages: { rooms: ["base", "wire", "host"], node: [], packages: [] },
  // Of the cache what a value takes of the memory, of placement how members are ranked.
  eventual: {
    rooms: ["base", "wire", "host", "crdt", "placement", "store/memory-cost.ts"],
    node: [],
    packages: [],
  },
  node: {
    rooms: [...UP_TO_HOST, "cluster", "messages", "crdt", "eventual", "scripts"],
    node: [],
    packages: [],
  },
  net: {
    rooms: ["base", "wire", "ports/log-store.ts", "transport/name-cache.ts"],
    node: "all",
    packages: [],
  },
  disk: {
    rooms: [
      "base",
      "wire",
      "raft/entry.ts",
      "raft/tombstone.ts",
      "ports/log-store.ts",
      "eventual/storage.ts",
    ],
    node: "all",
    packages: ["level"],
  },
  // Of the cache the doors know the words (what can be asked and answered), never the machine.
  server: {
    rooms: [
      "base",
      "wire",
      "access",
      "messages",
      "redis",
      "scripts/script-commands.ts",
      "scripts/script-rights.ts",
      "node",
      "net/accepting.ts",
      "net/shared-input.ts",
      "shard/log-op.ts",
      "shard/query.ts",
      "shard/reply.ts",
      "shard/shard-api.ts",
    ],
    node: "all",
    packages: ["prom-client"],
  },
  sim: { rooms: [...UP_TO_NODE, "client", "data", "crema-cache"], node: [], packages: [] },
  // Programs that use a cluster without being part of it: the router of a node, and nothing that holds data.
  client: { rooms: UP_TO_NODE, node: [], packages: [] },
  run: { rooms: [...UP_TO_NODE, "access", "client", "net", "disk", "server"], node: "all", packages: [] },
  // What programs build on keys: typed values, locks, values that are computed once.
  data: {
    rooms: [
      "base",
      "wire",
      "ports/log-store.ts",
      "node",
      "shard/locks/key-leases.ts",
      "shard/locks/lock-records.ts",
      "shard/log-op.ts",
      "shard/reply.ts",
    ],
    node: ["node:async_hooks"],
    packages: ["lru-cache"],
  },
  "crema-cache": { rooms: [...UP_TO_NODE, "data"], node: [], packages: [] },
  "crema-node": { rooms: [...UP_TO_NODE, "crema-cache", "run"], node: [], packages: [] },
  "crema-client": { rooms: ["client", "node", "crema-cache", "run"], node: [], packages: [] },
  index: { rooms: [...UP_TO_NODE, "data", "crema-cache", "crema-node"], node: [], packages: [] },
  keyv: { rooms: ["data", "crema-cache"], node: ["node:events"], packages: [] },
  // The only file that loads the library for traces.
  opentelemetry: { rooms: ["base", "node", "crema-cache"], node: [], packages: ["@opentelemetry/api"] },
  // Entries for packages that keep something. Who imports one has its package.
  adapters: {
    rooms: ["base/errors.ts", "data", "crema-cache", "contracts/call-options.ts"],
    node: [
      "node:async_hooks",
      "node:crypto",
      "node:events",
      "node:fs",
      "node:module",
      "node:path",
      "node:stream/consumers",
    ],
    packages: ["express-session", "rate-limiter-flexible"],
  },
  "client-index": {
    rooms: [...UP_TO_NODE, "client", "data", "crema-cache", "crema-client"],
    node: [],
    packages: [],
  },
  // The files of backups are written and read by the command, in the words of the wire. Flags derive from the table of options,
  // without loading the node.
  cli: {
    rooms: [
      "index",
      "sim",
      "base",
      "config/option-kinds.ts",
      "config/option-table.ts",
      "config/options.ts",
      "net/secret/key-ring.ts",
      "run/followed-files.ts",
      "wire/backup/backup-codec.ts",
      "wire/backup/backup-reader.ts",
      "wire/binary-text.ts",
      "wire/credential-lines.ts",
      "wire/wire-error.ts",
    ],
    node: "all",
    packages: ["jsonc-parser", "yargs", "yargs-parser", "pino", "pino-pretty"],
  },
  // The dashboard, in a browser. It has the words of `crema` for what it shows, and the types of what a node answers.
  web: {
    rooms: [
      "index",
      "node/logging/event-text.ts",
      "http/history-answer.ts",
      "http/key-answers.ts",
      "cli/operator/move-text.ts",
      "cli/operator/node-labels.ts",
      "cli/operator/status-trouble.ts",
    ],
    node: [],
    packages: [],
  },
  examples: { rooms: [], node: "all", packages: ["crema-node"] },
});

/** Why `source`, the text of `file`, breaks the table; empty when it does not. */
export function violations(
  file: string,
  source: string,
  table: Readonly<Record<string, Allowance>> = IMPORT_TABLE,
): readonly string[] {
  const room = roomOf(file);
  const allowance = table[room];
  if (allowance === undefined) return [`${file}: room '${room}' is not in the table`];
  return importedModules(source).flatMap((module) => {
    const reason = forbidden(file, room, module, allowance);
    return reason === null ? [] : [`${file}: ${reason}`];
  });
}

function forbidden(file: string, room: string, module: string, allowance: Allowance): string | null {
  if (module.startsWith(".")) {
    const target = posix.normalize(posix.join(posix.dirname(file), module));
    if (!target.endsWith(".ts") && !module.includes("${")) return `'${module}' lacks its extension`;
    const targetRoom = roomOf(target);
    const allowed = [room, ...allowance.rooms].some(
      (each) => each === targetRoom || target === each || target === `src/${each}`,
    );
    return allowed ? null : `'${room}' must not import '${target}'`;
  }
  if (module.startsWith("node:")) {
    const allowed = allowance.node === "all" || allowance.node.includes(module);
    return allowed ? null : `'${room}' must not import '${module}'`;
  }
  const scoped = module.startsWith("@");
  const name = module.split("/", scoped ? 2 : 1).join("/");
  return allowance.packages.includes(name) ? null : `'${room}' must not import the package '${name}'`;
}

/** `src/raft/log.ts` is in room raft, `src/index.ts` in room index, `cli/a/b.ts` in room cli. */
function roomOf(file: string): string {
  const parts = file.split("/");
  const name = parts[0] === "src" ? parts[1] : parts[0];
  return (name ?? "").replace(/\.ts$/, "");
}
