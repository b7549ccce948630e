/**
 * Assigns every test file to one vitest project. A project is a tier, which decides the command that runs the file, and a pool, which
 * decides what runs beside it:
 *
 * - `compute`: the result does not depend on real time. One worker per processor.
 * - `timing`: real sockets and processes, with real timeouts. These never share the processors with the `compute` pool.
 *
 * An entry is a folder under test/, with a final slash, or a file without `.test.ts`. The longest entry that matches decides. A file
 * that no entry matches is a unit test, and `unit-guard.ts` fails it if it opens a socket or starts a process.
 */
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

export type Project = "unit" | "main-compute" | "main-timing" | "full-compute" | "full-timing";

const TESTS = fileURLToPath(new URL("../", import.meta.url));
const SUFFIX = ".test.ts";

const entries = (text: string): readonly string[] => text.trim().split(/\s+/);

/** `npm test` runs the unit and main projects, which need only Node.js and a POSIX shell. Only the full ones may import `requirements.ts`. */
const ENTRIES: Readonly<Record<Exclude<Project, "unit">, readonly string[]>> = {
  "main-compute": [
    // The simulator, and clusters in virtual time.
    ...entries(
      "api/ changes/stream/ eventual/ logging/ node/ placement-rules/ reshard/ services/ sim/ status/",
    ),
    // Compilers and other child processes that only compute.
    ...entries(
      "architecture/changed architecture/purity architecture/tiers cli/sim-run docs/snippets lua/stack",
    ),
  ],
  "main-timing": [
    // Servers and clients on loopback, and short-lived child processes.
    ...entries(`
      backup/automatic-backups backup/partial-restore bench/bare/ bench/load/resp-load cli/ client/ conformance/package-export
      discovery/local-providers disk/block-size docs/ http/ local/persistence net/ read-replica/ run/ server/
      commands/bitmap/ commands/hash/expiry commands/hash/hgetdel commands/keys/ commands/server/ commands/stream/xread commands/string/
    `),
    // The main job of each feature on real processes.
    ...entries(`
      ecosystem/adapters platforms/three-nodes integration/changes-command integration/client integration/collections
      integration/durability/backup-restore integration/durability/durable-restart integration/eventual
      integration/local-command integration/membership/fourth-joins-under-load integration/messages integration/placement-rules
      integration/processes integration/request-meter integration/security/users integration/splits integration/workers/workers
    `),
  ],
  "full-compute": [
    // Other programs and earlier releases, whose results are compared with ours.
    ...entries("fuzz/ upgrade/same-results upgrade/split-relays"),
    // Too slow for the tier that they would otherwise have.
    ...entries(`
      changes/stream/change-stream cluster/founding-schedules commands/set/set local/kernel local/model node/faults node/growing-fleet
      node/lifecycle/restart node/storm read-replica/splits replica/backups replica/capacity/capacity reshard/split-calls
      reshard/split-faults reshard/split-losses scripts/bounds shard/eviction/hit-ratio shard/execution/precomputations
      shard/metering/entry-meter sim/checkers/mutants sim/checkers/quiet-cluster sim/scenarios sim/swim-fleet/ status/port-watch
      store/collections/sorted-set swim/large-group
    `),
  ],
  "full-timing": [
    // Real processes, other programs, earlier releases and privileges.
    ...entries(`
      chaos/ ecosystem/ examples/ import/ integration/ packaging/ platforms/ soak/ upgrade/
      backup/location backup/rdb-cut backup/s3-store discovery/aws-settings discovery/platforms disk/eventual-storages net/datagrams web/large-cluster
    `),
    // These create certificates with openssl.
    ...entries(`
      changes/feed/change-reader client/user-limits client/user-logins client/same-rights client/call-rights client/withdrawn-rights
      client/long-strings export/export net/secret/link-proof read-replica/reads
    `),
    // Too slow for the main tier.
    ...entries("local/kill local/threads server/split-pipelines"),
  ],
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
