/**
 * Assigns every test file to one vitest project. A project is a tier, which decides the command that runs the file, and a pool, which
 * decides what runs beside it:
 *
 * - `compute`: the result does not depend on real time. One worker per processor.
 * - `timing`: real sockets and processes, with real timeouts. These never share the processors with the `compute` pool.
 * - `browser`: Chromium fails its pending requests whenever the machine gains or loses an address, so it never runs beside the tests
 *   that create networks.
 *
 * An entry is a folder under test/, with a final slash, or a file without `.test.ts`. The longest entry that matches decides. A file
 * that no entry matches is a unit test, and `unit-guard.ts` fails it if it opens a socket or starts a process.
 */
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

export type Project =
  | "unit"
  | "tour"
  | "main-compute"
  | "main-timing"
  | "full-compute"
  | "full-timing"
  | "full-browser";

const TESTS = fileURLToPath(new URL("../", import.meta.url));
const SUFFIX = ".test.ts";

const entries = (text: string): readonly string[] => text.trim().split(/\s+/);

/** `npm test` runs `unit` and `tour`. They and the main projects need only Node.js and a POSIX shell, and may not import `requirements.ts`. */
const ENTRIES: Readonly<Record<Exclude<Project, "unit">, readonly string[]>> = {
  tour: ["integration/tour"],
  "main-compute": [
    // Modules whose tests run whole clusters in virtual time.
    ...entries(`
      library/api/ streams/changes/stream/ keyspaces/eventual/ library/eventual-api/ library/services/ control/
    `),
    // Files that take more than about a second.
    ...entries(`
      conformance/eventual-storage conformance/keyspace conformance/log-store consensus/disk/damage consensus/disk/level-log-store
      consensus/disk/power-cut consensus/disk/store-size consensus/disk/tidying consensus/log-store/store-record
      execution/lua/generate/tiering execution/scripts/call-sites
      consensus/raft/schedule execution/scripts/replicas fleet/cluster/controller fleet/cluster/founding/founding
      fleet/cluster/partial-names fleet/cluster/rebalancing/leadership-ramp fleet/placement/plan fleet/placement/planner
      fleet/placement/similar-machines
      fleet/placement/planner-properties foundation/encoding/packed-values library/local/interruption library/local/store
      network/swim/partition network/transport/bulk requests/pubsub/logged-messages requests/replica/capacity/volatile-policies
      requests/replica/capacity/expected-sizes
      storage/shard-codec/snapshot-digest
      requests/replica/expiry-sweep requests/routing/blocking/idle-crowds requests/routing/blocking/timed-out-pops
      requests/cursor/ requests/routing/job-round-trips servers/redis/read-ahead
      requests/routing/leased-reads requests/routing/pipeline-round-trips requests/routing/resent-writes sim/eventual-fleet
      sim/linearizability/check-history sim/linearizability/search sim/mutants/mutants sim/seeds storage/rdb/dump-budget
      storage/rdb/rdb-records storage/shard-codec/log-op-codec storage/shard/eviction/eviction
      storage/shard/execution/incremental-query storage/shard/long-strings storage/shard/metering/copied-values
      storage/shard/ops/encoded-write storage/shard/snapshot/key-blocks storage/shard/transactions/two-phase-participant
      storage/shard/undo-journal storage/store/collections/page-seals storage/store/collections/text-list
      storage/store/engine/segment-keyspace streams/backup/large-values streams/backup/split-history streams/changes/change-tap
    `),
    // Compilers and other child processes that only compute.
    ...entries(`
      architecture/changed architecture/purity architecture/tiers sim/determinism cli/sim-run docs/snippets
    `),
  ],
  "main-timing": [
    // Servers and clients on loopback, and short-lived child processes.
    ...entries(`
      streams/backup/automatic-backups streams/backup/partial-restore bench/bare/ bench/flat/ bench/load/resp-load support/ cli/ library/client/
      conformance/package-export network/discovery/local-providers consensus/disk/block-size docs/ servers/http/
      requests/contracts/guarantees library/local/persistence network/net/ library/read-replica/ runtime/run/ servers/redis/ execution/commands/bitmap/
      execution/commands/hash/expiry execution/commands/hash/hgetdel execution/commands/keys/ execution/commands/permission-check execution/commands/server/
      execution/commands/stream/xread execution/commands/string/
    `),
    // The size of stack frames matters on the oldest Node.js, and CI runs the compute pool on the newest.
    "execution/lua/stack",
    // The main job of each feature on real processes.
    ...entries(`
      ecosystem/adapters ecosystem/platforms/three-nodes integration/changes-command integration/client integration/collections
      integration/durability/backup-restore integration/durability/durable-restart integration/eventual integration/local-command
      integration/membership/fourth-joins-under-load integration/messages integration/placement-rules integration/processes
      integration/request-meter integration/security/users integration/splits integration/workers/workers
    `),
  ],
  "full-compute": [
    // Other programs and earlier releases, whose results are compared with ours.
    ...entries("fuzz/ upgrade/same-results upgrade/split-relays"),
    // Too slow for the tier that they would otherwise have.
    ...entries(`
      streams/changes/stream/change-stream fleet/cluster/founding-schedules execution/commands/set/set library/local/kernel
      library/local/model control/node/faults control/node/growing-fleet control/node/lifecycle/restart control/node/storm
      library/read-replica/splits streams/backup/backups requests/replica/capacity/capacity control/reshard/split-calls
      control/reshard/split-faults control/reshard/split-losses execution/scripts/bounds storage/shard/eviction/hit-ratio
      storage/shard/execution/precomputations storage/shard/metering/entry-meter sim/checkers/mutants sim/checkers/quiet-cluster
      sim/scenarios sim/swim-fleet/ control/status/port-watch storage/store/collections/sorted-set network/swim/large-group
    `),
  ],
  "full-timing": [
    // Real processes, other programs, earlier releases and privileges.
    ...entries(`
      integration/chaos/ ecosystem/ examples/ streams/import/ integration/ packaging/ ecosystem/platforms/ integration/soak/ upgrade/
      streams/backup/location streams/backup/rdb-cut streams/buckets/s3-store network/discovery/aws-settings
      network/discovery/platforms keyspaces/eventual-disk/eventual-storages network/net/datagrams
    `),
    // These create certificates with openssl.
    ...entries(`
      streams/changes/feed/change-reader library/client/user-limits library/client/user-logins library/client/same-rights
      library/client/call-rights library/client/withdrawn-rights library/client/long-strings servers/export/export
      network/net/secret/link-proof library/read-replica/reads
    `),
    // Too slow for the main tier.
    ...entries("library/local/kill library/local/threads servers/redis/split-pipelines"),
  ],
  "full-browser": entries(`
    integration/dashboard integration/dashboard-resharding integration/security/web-pages web/large-cluster
  `),
};

export const TIER_ENTRIES = Object.entries(ENTRIES)
  .flatMap(([project, list]) => list.map((entry) => [entry, project] as const))
  .sort(([left], [right]) => right.length - left.length);

/** `file` is relative to the repository. */
export function matches(entry: string, file: string): boolean {
  return entry.endsWith("/") ? file.startsWith(`test/${entry}`) : file === `test/${entry}${SUFFIX}`;
}

/** `file` is relative to the repository. */
export function projectOf(file: string): string {
  return TIER_ENTRIES.find(([entry]) => matches(entry, file))?.[1] ?? "unit";
}

/** The test files of a project, relative to the repository. */
export function filesOf(project: Project): string[] {
  return testFiles("").filter((file) => projectOf(file) === project);
}

function testFiles(folder: string): string[] {
  return readdirSync(`${TESTS}${folder}`, { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : testFiles(`${folder}${entry.name}/`);
    return entry.name.endsWith(SUFFIX) ? [`test/${folder}${entry.name}`] : [];
  });
}
