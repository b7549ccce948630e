/** Builds the single executable: a copy of the running Node.js with the launcher, and with scripts, bytecode and files as assets. */
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { ADDON, CACHE_SUFFIX, LAUNCHER } from "./assets.ts";
import { type BundledScript, bundleLauncher, bundlePackages, bundlePrograms } from "./scripts.ts";

const ADDONS: Readonly<Record<string, string>> = {
  "linux-x64": "linux-x64/classic-level.node",
  "linux-arm64": "linux-arm64/classic-level.armv8.node",
};
const NODE_FLAGS = [
  // This replaces `stayWarm`, whose change of a flag at run time would make V8 reject all prepared bytecode, that of Node.js included.
  "--no-memory-reducer",
  "--experimental-vfs",
];

export const PLATFORM = `${process.platform}-${process.arch}`;

/** Writes the executable to `output`, and returns the ids of all modules in it. The package must have been built. */
export async function buildExecutable(output: string): Promise<readonly string[]> {
  const addon = ADDONS[PLATFORM];
  if (addon === undefined)
    throw new Error(`the executable is built on ${Object.keys(ADDONS).join(" or ")}, not on ${PLATFORM}`);
  using folder = mkdtempDisposableSync(join(tmpdir(), "crema-executable-"));
  const assets: Record<string, string> = { [ADDON]: join("lib/level/prebuilds", addon) };
  for (const name of readdirSync("lib/dashboard")) assets[`dashboard/${name}`] = join("lib/dashboard", name);
  const add = (name: string, content: string | Buffer): void => {
    const file = join(folder.path, encodeURIComponent(name));
    writeFileSync(file, content);
    assets[name] = file;
  };

  const programs = await bundlePrograms();
  const packages = await bundlePackages();
  add(LAUNCHER, (await bundleLauncher()).code);
  for (const script of [...programs, ...packages]) add(script.name, asFunction(script));
  for (const script of programs) add(`${script.name}${CACHE_SUFFIX}`, bytecodeOf(asFunction(script)));

  const config = join(folder.path, "config.json");
  const main = assets[LAUNCHER];
  writeFileSync(
    config,
    JSON.stringify({ main, output, assets, execArgv: NODE_FLAGS, disableExperimentalSEAWarning: true }),
  );
  execFileSync(process.execPath, ["--build-sea", config], { stdio: ["ignore", "ignore", "inherit"] });
  return [...programs, ...packages].flatMap(({ moduleIds }) => moduleIds);
}

function asFunction({ code }: BundledScript): string {
  return `(function(exports,require,module,__filename,__dirname){${code}\n})`;
}

/** Compiles every function without running any. Node.js' own `useCodeCache` would leave inner functions to be compiled at each start. */
function bytecodeOf(source: string): Buffer {
  setFlagsFromString("--no-lazy");
  const script = new Script(source);
  // The bytecode records the flags, which must be those of a start.
  setFlagsFromString("--lazy");
  return script.createCachedData();
}
