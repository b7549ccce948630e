/**
 * Assigns every test file to one vitest project. A project is a tier, which decides the command that runs the file, and a pool, which
 * decides what runs beside it:
 *
 * - `compute`: the result does not depend on real time. One worker per processor.
 * - `timing`: real sockets and processes, with real timeouts. These never share the processors with the `compute` pool.
 * - `browser`: Chromium fails its pending requests whenever the machine gains or loses an address, so it never runs beside the tests
 *   that create networks.
 * - `alone`: what is checked is the processor time or the punctuality of a node, which other tests would spoil. One file at a time.
 *
 * A file states its project in a line such as `// @tier main-compute`. Without one it has the project of its folder. All other files are
 * unit tests, and `unit-guard.ts` fails them if they open a socket or start a process.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** `npm test` runs `unit` and `tour`. They and the main projects need only Node.js and a POSIX shell, and may not import `requirements.ts`. */
const PROJECTS = [
  "unit",
  "tour",
  "main-compute",
  "main-timing",
  "full-compute",
  "full-timing",
  "full-browser",
  "full-alone",
  "long",
] as const;
export type Project = (typeof PROJECTS)[number];

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const SUFFIX = ".test.ts";

/** Folders under test/, separated by spaces. The innermost one decides. */
const FOLDERS: Readonly<Partial<Record<Project, string>>> = {
  // Whole clusters in virtual time.
  "main-compute": `
    control/ keyspaces/eventual/ library/api/ library/eventual-api/ library/services/ requests/cursor/ streams/changes/stream/
  `,
  // Servers and clients on loopback, and short-lived child processes.
  "main-timing": `
    cli/ docs/ execution/commands/bitmap/ execution/commands/keys/ execution/commands/server/
    execution/commands/string/ library/client/ library/read-replica/ network/net/ runtime/run/ servers/http/ servers/redis/ support/
  `,
  "full-compute": "fuzz/ sim/swim-fleet/",
  // Real processes, other programs, earlier releases and privileges.
  "full-timing": "ecosystem/ examples/ integration/ packaging/ streams/import/ upgrade/",
  // Real processes that repeat a scenario of the simulator, or cost too much for every commit. Only `npm run check:long` runs them.
  long: "integration/chaos/",
};

export const TIER_FOLDERS = Object.entries(FOLDERS)
  .flatMap(([project, list]) => (list.match(/\S+/g) ?? []).map((folder) => [folder, project] as const))
  .sort(([left], [right]) => right.length - left.length);

/** `entry` is a folder under test/, with a final slash, or a file without `.test.ts`. `file` is relative to the repository. */
export function matches(entry: string, file: string): boolean {
  return entry.endsWith("/") ? file.startsWith(`test/${entry}`) : file === `test/${entry}${SUFFIX}`;
}

/** `file` is relative to the repository. An unknown tier throws, because no command would run the file. */
export function projectOf(file: string, source = readFileSync(`${ROOT}${file}`, "utf8")): string {
  const stated = /^\/\/ @tier ([^\s:]*)/m.exec(source)?.[1];
  if (stated === undefined) return TIER_FOLDERS.find(([folder]) => matches(folder, file))?.[1] ?? "unit";
  if (!PROJECTS.some((project) => project === stated))
    throw new RangeError(`${file} states the unknown tier "${stated}"; use one of ${PROJECTS.join(", ")}`);
  return stated;
}

let projects: ReadonlyMap<string, string> | null = null;

/** The test files of a project, relative to the repository. */
export function filesOf(project: Project): string[] {
  projects ??= new Map(testFiles("test/").map((file) => [file, projectOf(file)]));
  return [...projects].filter(([, own]) => own === project).map(([file]) => file);
}

function testFiles(folder: string): string[] {
  return readdirSync(`${ROOT}${folder}`, { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : testFiles(`${folder}${entry.name}/`);
    return entry.name.endsWith(SUFFIX) ? [`${folder}${entry.name}`] : [];
  });
}
