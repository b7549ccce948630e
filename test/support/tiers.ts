/**
 * Assigns every test file to one tier. Each tier is a vitest project.
 *
 * An entry is a folder under test/, with a final slash, or a file without `.test.ts`. The longest entry that matches decides. A file
 * that no entry matches is a unit test, and `unit-guard.ts` fails it if it opens a socket or starts a process.
 */
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

export type Tier = "unit" | "main" | "full";

const TESTS = fileURLToPath(new URL("../", import.meta.url));
const SUFFIX = ".test.ts";

const entries = (text: string): readonly string[] => text.trim().split(/\s+/);

/** With the unit tests, `npm test`. These need only Node.js and a POSIX shell, and should take about five minutes together. */
const MAIN = [
  // The simulator, and clusters in virtual time.
  ...entries(
    "api/ changes/stream/ eventual/ logging/ node/ placement-rules/ reshard/ services/ sim/ status/",
  ),
  // Servers and clients on loopback, and short-lived child processes.
  ...entries(`
    architecture/purity architecture/tiers backup/automatic-backups backup/partial-restore bench/bare/ bench/load/resp-load cli/ client/
    conformance/package-export discovery/local-providers disk/block-size docs/ http/ local/persistence lua/stack net/ read-replica/ run/ server/
    commands/bitmap/ commands/hash/expiry commands/hash/hgetdel commands/keys/ commands/server/ commands/stream/xread commands/string/
  `),
  // The main job of each feature on real processes.
  ...entries(`
    ecosystem/adapters platforms/three-nodes integration/changes-command integration/client integration/collections
    integration/durability/backup-restore integration/durability/durable-restart integration/eventual
    integration/local-command integration/membership/fourth-joins-under-load integration/messages integration/placement-rules
    integration/processes integration/security/users integration/splits integration/workers/workers
  `),
];

/** `npm run test:full`. Only these may import `requirements.ts`. */
const FULL = [
  // Real processes, other programs, earlier releases and privileges.
  ...entries(`
    chaos/ ecosystem/ examples/ fuzz/ import/ integration/ packaging/ platforms/ soak/ upgrade/
    backup/location backup/rdb-cut backup/s3-store discovery/platforms disk/eventual-storages net/datagrams web/large-cluster
  `),
  // These create certificates with openssl.
  ...entries(`
    changes/feed/change-reader client/user-limits client/user-logins client/same-rights client/withdrawn-rights
    export/export net/secret/link-proof read-replica/reads
  `),
  // Too slow for the tier that they would otherwise have.
  ...entries(`
    changes/stream/change-stream cluster/founding-schedules commands/set/set local/kernel local/kill local/model local/threads
    node/faults node/growing-fleet node/lifecycle/restart reshard/split-calls reshard/split-faults reshard/split-losses
    status/port-watch node/storm read-replica/splits replica/backups replica/capacity/capacity scripts/bounds
    server/split-pipelines shard/eviction/hit-ratio shard/execution/precomputations shard/metering/entry-meter sim/checkers/mutants
    sim/checkers/quiet-cluster sim/scenarios sim/swim-fleet/ store/collections/sorted-set swim/large-group
  `),
];

export const TIER_ENTRIES: readonly (readonly [entry: string, tier: Tier])[] = [
  ...MAIN.map((entry) => [entry, "main"] as const),
  ...FULL.map((entry) => [entry, "full"] as const),
].sort(([left], [right]) => right.length - left.length);

/** `file` is relative to the repository. */
export function matches(entry: string, file: string): boolean {
  return entry.endsWith("/") ? file.startsWith(`test/${entry}`) : file === `test/${entry}${SUFFIX}`;
}

/** The test files of a tier, relative to the repository. */
export function filesOf(tier: Tier): string[] {
  const tierOf = (file: string): Tier => TIER_ENTRIES.find(([entry]) => matches(entry, file))?.[1] ?? "unit";
  return testFiles("").filter((file) => tierOf(file) === tier);
}

function testFiles(folder: string): string[] {
  return readdirSync(`${TESTS}${folder}`, { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : testFiles(`${folder}${entry.name}/`);
    return entry.name.endsWith(SUFFIX) ? [`test/${folder}${entry.name}`] : [];
  });
}
