/**
 * The package as users install it: few files, which load several times as fast as hundreds, as ES modules. Node.js loads those for
 * `require` too, by the condition `module-sync`; the copy in CommonJS is for Jest. Tests start its programs, too; other tools of development run what `tsc` writes to `dist`.
 */
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type BuildOptions, build, type InputOptions, type OutputOptions, type Plugin } from "rolldown";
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
  client: "src/client-index.ts",
  keyv: "src/library/adapters/keyv.ts",
  opentelemetry: "src/opentelemetry.ts",
  "express-session": "src/library/adapters/express-session.ts",
  "fastify-session": "src/library/adapters/fastify-session.ts",
  "express-rate-limit": "src/library/adapters/express-rate-limit.ts",
  "rate-limiter-flexible": "src/library/adapters/rate-limiter-flexible.ts",
  next: "src/library/adapters/next.ts",
  unstorage: "src/library/adapters/unstorage.ts",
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
  // One file without modules of Node.js, for the edge runtime of Next.js.
  {
    platform: "neutral",
    input: "src/library/adapters/edge-runtime.ts",
    output: { file: "lib/edge-runtime.js", format: "esm", comments: false },
  },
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
writeDeclarations();
for (const folder of ["lib/cjs", "lib/types"])
  writeFileSync(join(folder, "package.json"), '{"type":"commonjs"}\n');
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

/**
 * Copies the declarations that `tsc` has written, as far as those of the library refer to them. They count as CommonJS, which
 * TypeScript lets every kind of module import. Beside each ES module lies a line that exports them again.
 */
function writeDeclarations(): void {
  const copied = new Set<string>();
  const copy = (file: string): void => {
    if (copied.has(file)) return;
    copied.add(file);
    const target = join("lib/types", relative("dist", file));
    mkdirSync(dirname(target), { recursive: true });
    copyFileSync(file, target);
    for (const [, path = ""] of readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]+)\.ts"/g))
      copy(join(dirname(file), `${path}.d.ts`));
  };
  for (const [name, source] of Object.entries({ ...LIBRARY, ...LOCAL })) {
    copy(join("dist", source.replace(/\.ts$/, ".d.ts")));
    writeFileSync(
      join("lib", `${name}.d.ts`),
      `export * from "./types/${source.replace(/\.ts$/, ".js")}";\n`,
    );
  }
}
