import { availableParallelism } from "node:os";
import { delimiter, dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig, type Plugin } from "vitest/config";
import { FailureReporter } from "./test/support/failure-reporter.ts";
import { LongestFirst } from "./test/support/longest-first.ts";
import { ProcessorTimeReporter } from "./test/support/processor-time-reporter.ts";
import { IS_CI } from "./test/support/requirements.ts";
import { LONG_COMPUTATION, SHORT_LIFE } from "./test/support/short-life.ts";
import { SkipReporter } from "./test/support/skip-reporter.ts";
import { filesOf, type Project } from "./test/support/tiers.ts";
import { TOOL_CACHE } from "./test/support/tool-cache.ts";

const ROOT = fileURLToPath(new URL("./", import.meta.url));
const SOURCES = [`${ROOT}src/`, `${ROOT}cli/`];

/**
 * `npm test` has just built everything, so tests load the built files: a third less work than to transform the sources, and to run them
 * as modules of vitest. `npx vitest` takes the sources as they are, and the built files with CREMA_BUILT=1.
 */
const isBuilt = process.env.CREMA_BUILT === "1" || /^test(:|$)/.test(process.env.npm_lifecycle_event ?? "");

/** Vitest shuffles files only with its own sequencer. */
const isShuffled = process.argv.some((word) => word.startsWith("--sequence.shuffle"));

/** The pools run one after the other. @see test/support/tiers.ts */
const COMPUTE = {
  sequence: { groupOrder: 0 },
  maxWorkers: availableParallelism(),
  execArgv: [...LONG_COMPUTATION],
};
/** These tests often wait, but each runs several nodes, which more workers would starve on a slow machine. */
const TIMING = {
  sequence: { groupOrder: 1 },
  maxWorkers: availableParallelism(),
  execArgv: [...SHORT_LIFE],
};

const BROWSER = { ...TIMING, sequence: { groupOrder: 2 } };
const ALONE = { ...TIMING, sequence: { groupOrder: 3 }, maxWorkers: 1 };

const WITH_TOOLS = { env: { PATH: `${TOOL_CACHE}/bin${delimiter}${process.env.PATH}` } };

function project(name: Project, pool: typeof COMPUTE, settings = {}) {
  return { extends: true, test: { name, include: filesOf(name), ...pool, ...settings } } as const;
}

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
      "crema-node/local": loaded(`${ROOT}src/library/local/index.ts`),
      "crema-node": loaded(`${ROOT}src/index.ts`),
    },
  },
  test: {
    projects: [
      project("unit", COMPUTE, { setupFiles: ["test/support/unit-guard.ts"] }),
      project("tour", TIMING),
      project("main-compute", COMPUTE),
      project("main-timing", TIMING),
      project("full-compute", COMPUTE, WITH_TOOLS),
      project("full-timing", TIMING, WITH_TOOLS),
      project("full-browser", BROWSER, WITH_TOOLS),
      project("full-alone", ALONE, WITH_TOOLS),
      project("long", TIMING, WITH_TOOLS),
    ],
    reporters: [
      "default",
      new ProcessorTimeReporter(),
      ...(IS_CI ? [new SkipReporter(), new FailureReporter()] : []),
    ],
    setupFiles: [
      "test/support/processor-time.ts",
      "test/support/poison-buffers.ts",
      "test/support/property-seed.ts",
      "test/support/remove-folders.ts",
      "test/support/state-home.ts",
    ],
    // Tests start many short-lived programs. A shared cache of compiled code saves about a fifth of the start of a node.
    env: { NODE_COMPILE_CACHE: `${ROOT}node_modules/.cache/crema-tests/compiled` },
    server: { deps: { external: [/\/dist\/(src|cli)\//] } },
    sequence: isShuffled ? {} : { sequencer: LongestFirst },
    // Waits inside tests have limits of their own; this one is for what hangs, also on a machine that is busy with other things.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
    pool: "forks",
    // Test files keep nothing in modules, so a worker loads the source once: a third less work.
    isolate: false,
  },
});
