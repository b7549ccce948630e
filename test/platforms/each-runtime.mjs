/**
 * `npm run test:runtimes [major ...]`: runs the tests that depend on the runtime under each supported Node.js except the current one,
 * which `npm test` covers. The runtimes come from the npm package `node` and are kept in node_modules/.cache.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const SUPPORTED = ["20", "22", "24", "26"];
const TESTS = [
  "test/platforms/",
  "test/net/secret/link-proof.test.ts",
  "test/net/secret/secure-links.test.ts",
  "test/net/shared-input.test.ts",
  "test/net/streams.test.ts",
  "test/upgrade/security.test.ts",
];
const ROOT = fileURLToPath(new URL("../../", import.meta.url));

function runtimeOf(major) {
  const folder = join(ROOT, "node_modules/.cache/crema-runtimes", major);
  const program = join(folder, "node_modules/node/bin/node");
  if (!existsSync(program)) {
    mkdirSync(folder, { recursive: true });
    // The package's install script fetches the binary for this platform.
    writeFileSync(
      join(folder, "package.json"),
      JSON.stringify({ private: true, allowScripts: { node: true } }),
    );
    const flags = ["--prefix", folder, "--no-audit", "--no-fund"];
    execFileSync("npm", ["install", ...flags, `node@${major}`], { cwd: folder, stdio: "inherit" });
  }
  return program;
}

const others = SUPPORTED.filter((major) => !process.version.startsWith(`v${major}.`));
const wanted = process.argv.length > 2 ? process.argv.slice(2) : others;
const unknown = wanted.find((major) => !/^\d+$/.test(major));
if (unknown !== undefined) throw new Error(`name major versions of Node.js, such as 24, not '${unknown}'`);

for (const major of wanted) {
  const program = runtimeOf(major);
  const version = execFileSync(program, ["--version"], { encoding: "utf8" }).trim();
  if (!version.startsWith(`v${major}.`)) throw new Error(`${program} is ${version}, not Node.js ${major}`);
  const { status } = spawnSync(
    program,
    ["node_modules/vitest/vitest.mjs", "run", "--maxWorkers", "2", ...TESTS],
    {
      cwd: ROOT,
      env: { ...process.env, CREMA_BUILT: "1", PATH: `${dirname(program)}${delimiter}${process.env.PATH}` },
      stdio: "inherit",
    },
  );
  console.log(`Node.js ${version}: ${status === 0 ? "passed" : "FAILED"}`);
  if (status !== 0) process.exitCode = 1;
}
