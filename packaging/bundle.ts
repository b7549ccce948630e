/**
 * The package as users install it: few files, which load several times as fast as hundreds, as ES modules. Node.js loads those for
 * `require` too, by the condition `module-sync`; the copy in CommonJS is for Jest. Tests start its programs, too; other tools of development run what `tsc` writes to `dist`.
 */
import { chmodSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { type BuildOptions, build, type InputOptions, type OutputOptions, type Plugin } from "rolldown";
import { CLIENT_ENTRIES, edgeBuild, writeDeclarations } from "./entries.ts";
import { buildDatabase, DATABASE, isInside, licences } from "./packages-inside.ts";
import { earlyTimers, inlineLz4, PORTABLE_GLOBALS } from "./portable.ts";

const PROGRAMS = {
  "crema-node": "cli/crema-node.ts",
  "crema-worker": "cli/crema-worker.ts",
  crema: "cli/crema.ts",
  "seed-worker": "cli/sim/seed-worker.ts",
  "scenario-worker": "cli/sim/scenario-worker.ts",
};
const LIBRARY = {
  index: "src/index.ts",
  ...CLIENT_ENTRIES,
  sqlite: "src/keyspaces/eventual-disk/sqlite-eventual-storage.ts",
  lmdb: "src/keyspaces/eventual-disk/lmdb-eventual-storage.ts",
  testing: "test/conformance/testing.ts",
};

/**
 * The embedded store is built apart, as one file: it must load quickly, and V8 does not fold constants that come from another module.
 * It shares only the file with `CremaError`, so that `instanceof` holds across the entry points.
 */
const LOCAL = { local: "src/library/local/index.ts" };
const ERRORS = { errors: "src/foundation/base/errors.ts" };

const INPUT: InputOptions = {
  platform: "node",
  transform: PORTABLE_GLOBALS,
  // No module does anything but offer what it exports, so a program loads only what it uses.
  treeshake: { moduleSideEffects: false },
  external: (id) => !id.startsWith(".") && !id.startsWith("/") && !isInside(id),
};
const OUTPUT: OutputOptions = {
  // One folder, for programs are started and threads begun from the file beside one's own.
  chunkFileNames: "[name]-[hash].js",
  cleanDir: true,
  comments: false,
};

const PACKAGE: BuildOptions[] = [
  {
    ...INPUT,
    input: { ...LIBRARY, ...ERRORS, ...PROGRAMS },
    output: { ...OUTPUT, dir: "lib", format: "esm", paths: { [DATABASE]: "./level/index.js" } },
    plugins: [earlyTimers(Object.values(LIBRARY)), inlineLz4(), licences("lib")],
  },
  {
    ...INPUT,
    input: { ...LIBRARY, ...ERRORS },
    // Jest has no `import()`.
    output: {
      ...OUTPUT,
      dir: "lib/cjs",
      format: "cjs",
      dynamicImportInCjs: false,
      paths: { [DATABASE]: "../level/index.js" },
    },
    plugins: [earlyTimers(Object.values(LIBRARY)), inlineLz4()],
  },
  localBuild("lib", "esm"),
  localBuild("lib/cjs", "cjs"),
  edgeBuild("lib"),
  // The dashboard, for browsers.
  {
    platform: "browser",
    input: { dashboard: "web/main.ts" },
    output: { dir: "lib/dashboard", format: "esm", codeSplitting: false, minify: true },
  },
];

// One after the other: the other folders lie in the first.
for (const each of PACKAGE) await build(each);
await buildDatabase("lib/level");
writeDeclarations("lib", { ...LIBRARY, ...LOCAL });
for (const file of ["index.html", "dashboard.css", "icon.svg"])
  copyFileSync(join("web", file), join("lib/dashboard", file));
// npm does this when it installs a package, and never again: without it `npx crema` fails here after the next build.
for (const program of ["crema-node", "crema"]) chmodSync(join("lib", `${program}.js`), 0o755);

function localBuild(dir: string, format: "esm" | "cjs"): BuildOptions {
  const sharedErrors: Plugin = {
    name: "shared-errors",
    resolveId: (id) => (id.endsWith("/errors.ts") ? { id: "./errors.js", external: true } : null),
  };
  return {
    ...INPUT,
    transform: {},
    input: LOCAL,
    output: { dir, format, comments: false, dynamicImportInCjs: false },
    plugins: [sharedErrors],
  };
}
