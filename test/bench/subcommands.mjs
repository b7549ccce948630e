/**
 * The subcommands of `npm run bench`. `file` is the program in this folder. `needsLibraries` marks a program that uses the client libraries
 * of `test/ecosystem`, which are installed before it starts.
 */
export const SUBCOMMANDS = new Map(
  Object.entries({
    compare: { file: "main.ts", summary: "throughput and latency against Redis and etcd (the default)" },
    calls: { file: "calls.ts", summary: "function calls, messages and log entries per operation" },
    clients: { file: "clients.ts", summary: "memory per connected client" },
    copies: { file: "copies.ts", summary: "copies of a written value" },
    failover: { file: "failover.ts", summary: "the pause of writes when a leader dies or is slow" },
    "hit-ratio": { file: "hit-ratio/main.ts", summary: "hit ratios of the eviction policies" },
    horizontal: { file: "horizontal.ts", summary: "throughput by number of machines" },
    large: { file: "large-requests.ts", summary: "processor time of large requests" },
    local: { file: "local.ts", summary: "the embedded stores against lru-cache and lmdb-js" },
    locks: { file: "locks.ts", summary: "handovers of a contended lock" },
    memory: { file: "process-memory/main.mjs", summary: "resident memory of a node" },
    overload: {
      file: "overload/main.ts",
      summary: "successful requests at up to ten times the sustainable load",
    },
    pause: { file: "pause.ts", summary: "a burst of requests after idle minutes" },
    profile: { file: "profile-summary.ts", summary: "a summary of a .cpuprofile" },
    programs: { file: "programs/main.ts", summary: "the typed API against ioredis and etcd" },
    queue: { file: "queue.ts", summary: "BullMQ jobs per second" },
    release: {
      file: "release.ts",
      summary: "counts and processor time per operation against an earlier release",
    },
    replace: { file: "replace.ts", summary: "the time to replace a node" },
    replica: { file: "replica.ts", summary: "first sync and lag of a read replica" },
    restore: { file: "restore.ts", summary: "restoring a fleet from a backup" },
    "restore-overwrites": { file: "restore-overwrites.ts", summary: "restoring after many overwrites" },
    scale: { file: "scale.ts", summary: "throughput by shards, nodes, values and keys" },
    sentinel: { file: "sentinel.ts", summary: "the pauses of Sentinel clients", needsLibraries: true },
    soak: { file: "soak.ts", summary: "disk and memory under overwrites" },
    split: { file: "split.ts", summary: "write latency during a split" },
    steady: { file: "steady.ts", summary: "read latency beside background work" },
    waiting: { file: "waiting.ts", summary: "the cost of blocked clients" },
    "worker-designs": { file: "worker-designs.mjs", summary: "ways to share a port between processes" },
    workers: { file: "workers.ts", summary: "two workers against one" },
    zones: { file: "zones.ts", summary: "latency with clients in three zones" },
  }),
);

/**
 * Splits a command line into the name of a subcommand and its arguments. A line that is empty or begins with a flag runs `compare`,
 * or `release` if it has `--against`.
 */
export function splitSubcommand(argv) {
  const [first = "-", ...rest] = argv;
  if (!first.startsWith("-")) return { name: first, args: rest };
  return { name: argv.includes("--against") ? "release" : "compare", args: argv };
}
