import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { configDefaults, defineConfig, type Plugin } from "vitest/config";
import { SHORT_LIFE } from "./test/support/short-life.ts";
import { WaitingFirst } from "./test/support/waiting-first.ts";

const ROOT = fileURLToPath(new URL("./", import.meta.url));
const SOURCES = [`${ROOT}src/`, `${ROOT}cli/`];

/**
 * `npm test` has just built everything, so tests load the built files: a third less work than to transform the sources, and to run them
 * as modules of vitest. `npx vitest` takes the sources as they are, and the built files with CREMA_BUILT=1.
 */
const isBuilt = process.env.CREMA_BUILT === "1" || /^test(:|$)/.test(process.env.npm_lifecycle_event ?? "");

/** Slow tests that `npm test` omits, to keep CI within its time. `npm run test:long` runs them, and so does naming a file to vitest. */
const LONG_ONLY = [
  // The simulator plays these scenarios in every run.
  "test/chaos/!(bank).test.ts",
  "test/integration/{bulk-clients,dashboard-resharding,reshard}.test.ts",
  "test/integration/split-followers.test.ts",
  "test/read-replica/splits.test.ts",
  "test/integration/durability/{foreign-disk,quarantine}.test.ts",
  "test/integration/membership/{endings,two-machines}.test.ts",
  "test/integration/workers/{combinations,lifecycle}.test.ts",
  // These exhaust a resource of the machine, or build and roll out an image.
  "test/integration/{descriptors,full-heap}.test.ts",
  "test/integration/durability/full-disk.test.ts",
  "test/examples/{container,kubernetes-rollout}.test.ts",
  "test/shard/eviction/hit-ratio.test.ts",
  "test/upgrade/{fatal-entries,to-a-secret}.test.ts",
];

/** What a file stands for: itself, or what was made of it. */
function loaded(path: string): string {
  if (!isBuilt || !SOURCES.some((folder) => path.startsWith(folder))) return path;
  return path.replace(ROOT, `${ROOT}dist/`).replace(/\.ts$/, ".js");
}

const builtFiles: Plugin = {
  name: "built-files",
  enforce: "pre",
  resolveId: (id, importer) =>
    importer === undefined || !id.startsWith(".") ? null : loadedIfOther(resolve(dirname(importer), id)),
};

function loadedIfOther(path: string): string | null {
  const other = loaded(path);
  return other === path ? null : other;
}

export default defineConfig({
  plugins: [builtFiles],
  resolve: {
    alias: {
      "crema-node/client": loaded(`${ROOT}src/client-index.ts`),
      "crema-node/local": loaded(`${ROOT}src/local/index.ts`),
      "crema-node": loaded(`${ROOT}src/index.ts`),
    },
  },
  test: {
    include: ["test/**/*.test.ts"],
    exclude: [...configDefaults.exclude, ...(process.env.npm_lifecycle_event === "test" ? LONG_ONLY : [])],
    setupFiles: ["test/support/property-seed.ts"],
    server: { deps: { external: [/\/dist\/(src|cli)\//] } },
    sequence: { sequencer: WaitingFirst },
    // Waits inside tests have limits of their own; this one is for what hangs, also on a machine that is busy with other things.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
    pool: "forks",
    execArgv: [...SHORT_LIFE],
    // Test files keep nothing in modules, so a worker loads the source once: a third less work.
    isolate: false,
    // Half of the time is spent waiting for nodes, so four keep two processors busy.
    maxWorkers: 4,
  },
});
