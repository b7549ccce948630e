/**
 * `npm run build`: compiles and bundles the package, unless neither its inputs nor its outputs have changed since the last build.
 * In a clone, `npx crema-node` runs the `prepare` script first, and should start at once. This file is JavaScript because it runs
 * before the compiler.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";

const INPUTS = [
  "package.json",
  "package-lock.json",
  "tsconfig.json",
  "tsconfig.build.json",
  "src",
  "cli",
  "web",
  "examples",
  "packaging",
  "test/conformance",
];
const OUTPUTS = ["lib", "dist/src", "dist/cli", "dist/examples", "dist/packaging"];
const STAMP = "dist/build-stamp";
/** The compiler's own record, by which it skips files although their output may be missing. */
const COMPILER_STATE = "dist/tsconfig.build.tsbuildinfo";

const last = existsSync(STAMP) ? readFileSync(STAMP, "utf8").split("\n") : [];
const inputs = digest(INPUTS, (file) => readFileSync(file));
const outputs = () => digest(OUTPUTS, (file) => String(statSync(file).size));
const areOutputsIntact = last[1] === outputs();

if (last[0] !== inputs || !areOutputsIntact) {
  rmSync(STAMP, { force: true });
  if (last.length > 0 && !areOutputsIntact) rmSync(COMPILER_STATE, { force: true });
  run("node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json");
  run("dist/packaging/bundle.js");
  writeFileSync(STAMP, `${inputs}\n${outputs()}\n`);
}

/** Hashes the names of all files under `paths`, and what `describe` returns for each. */
function digest(paths, describe) {
  const hash = createHash("sha256");
  for (const file of paths.filter(existsSync).flatMap(filesUnder))
    hash.update(`\0${file}\0`).update(describe(file));
  return hash.digest("hex");
}

function filesUnder(path) {
  if (!statSync(path).isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => name !== "node_modules");
  return names.sort().flatMap((name) => filesUnder(`${path}/${name}`));
}

function run(...argv) {
  const { status, error } = spawnSync(process.execPath, argv, { stdio: "inherit" });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
