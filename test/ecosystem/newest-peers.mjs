/**
 * `npm run test:peers [-- PACKAGE ...]`: tests each adapter against the newest release in its peer range. Lock files keep CI on known releases,
 * but a new user gets the newest. It installs into a temporary copy of the working tree.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const TESTS = {
  "@aws-sdk/client-ec2": "network/discovery/platforms",
  "@aws-sdk/client-s3": "streams/buckets/s3-store",
  "@fastify/session": "ecosystem/adapters",
  "@opentelemetry/api": "requests/contracts/tracing",
  "express-rate-limit": "ecosystem/adapters",
  "express-session": "ecosystem/adapters",
  keyv: "ecosystem/keyv",
  lmdb: "keyspaces/eventual-disk/eventual-storages",
  next: "ecosystem/next-sites",
  "rate-limiter-flexible": "ecosystem/adapters",
  unstorage: "ecosystem/adapters",
};
const HOSTS = "test/ecosystem/hosts";
/** The releases that are installed in HOSTS, and their names there. */
const HOSTED = { "next@16": "next", "keyv@5": "keyv" };

const { peerDependencies } = JSON.parse(readFileSync("package.json", "utf8"));
const peers = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(peerDependencies);
const output = (program, ...args) => execFileSync(program, args, { encoding: "utf8" });

const wanted = { ".": [], [HOSTS]: [] };
for (const name of peers) {
  if (!Object.hasOwn(TESTS, name)) throw new Error(`no test is listed for the peer dependency ${name}`);
  for (const range of peerDependencies[name].split(" || ")) {
    const versions = [JSON.parse(output("npm", "view", `${name}@${range}`, "version", "--json"))].flat();
    const version = versions.sort(new Intl.Collator("en", { numeric: true }).compare).at(-1);
    console.log(`${name} ${range}: ${version}`);
    const alias = HOSTED[`${name}@${Number.parseInt(version, 10)}`];
    if (alias === undefined) wanted["."].push(`${name}@${version}`);
    else wanted[HOSTS].push(`${alias}@npm:${name}@${version}`);
  }
}

const copy = mkdtempSync(join(tmpdir(), "crema-peers-"));
// With CI=true, a test whose tools are missing fails instead of being skipped.
const npm = (folder, ...args) =>
  execFileSync("npm", args, {
    cwd: join(copy, folder),
    stdio: "inherit",
    env: { ...process.env, CI: "true" },
  });
try {
  for (const file of output("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").split(
    "\0",
  ))
    if (existsSync(file)) cpSync(file, join(copy, file));
  for (const [folder, packages] of Object.entries(wanted))
    if (folder === "." || packages.length > 0)
      npm(
        folder,
        "install",
        "--ignore-scripts",
        "--no-audit",
        "--no-fund",
        "--no-save",
        ...(folder === HOSTS ? ["--legacy-peer-deps"] : []),
        ...packages,
      );
  npm(".", "run", "build");
  npm(".", "exec", "--", "vitest", "run", ...new Set(peers.map((name) => `test/${TESTS[name]}.test.ts`)));
} finally {
  rmSync(copy, { recursive: true });
}
