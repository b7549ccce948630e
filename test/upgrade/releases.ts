/**
 * Released programs, as they were: built from the history of this repository, to be run beside the one at hand.
 *
 * Only their own sources are compiled, without checking their types: that was done when they were released, and what the compiler makes of
 * them is the same code without the annotations. They run on the packages that they were locked to.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../architecture/imports.ts";

/** Every release, and the commit that it was made of. */
export const RELEASES = Object.freeze({
  "0.1.0": "e26bf37f24d30fa25f8bbf37a31c072f4be2d7a4",
  "0.2.0": "2a035d8443c0bf81b7ff736f8b147669ef9db311",
  "0.3.0": "804616b37e175efb1ac2a2f3241d4473d0e9164b",
  "0.4.0": "50813f417bf1812db6a651326bc67e32e3acb21d",
});

export type Release = keyof typeof RELEASES;

/** A folder with a package that can be started, or why there is none, for people. */
export type ReleasedBuild =
  | { readonly folder: string; readonly missing: null }
  | { readonly folder: null; readonly missing: string };

const CACHE = join(ROOT, "node_modules", ".cache", "crema-releases");
const BUNDLER = "dist/packaging/bundle.js";
const ARCHIVE_BYTES_MAX = 64 * 1024 * 1024;

/** Builds `release`, unless that was done before. */
export function releasedBuild(release: Release): ReleasedBuild {
  const commit = RELEASES[release];
  const folder = join(CACHE, `${release}-${commit.slice(0, 12)}`);
  if (existsSync(folder)) return { folder, missing: null };
  if (!isInHistory(commit))
    return {
      folder: null,
      missing: `commit ${commit.slice(0, 7)} of release ${release} is not in the history here`,
    };
  try {
    build(commit, folder);
    return { folder, missing: null };
  } catch (error) {
    if (!(error instanceof NoPackages)) throw error;
    return {
      folder: null,
      missing: `the packages of release ${release} cannot be installed: ${error.message}`,
    };
  }
}

function build(commit: string, folder: string): void {
  // The compiler takes sources within `node_modules` for somebody else's, so they lie elsewhere.
  const workshop = mkdtempSync(join(tmpdir(), "crema-release-"));
  // Two workers may build at the same time: each on its own, and the first one done is kept.
  const made = `${folder}.${process.pid}`;
  try {
    const archive = git("archive", commit);
    execFileSync("tar", ["-x", "-C", workshop], { input: archive });
    symlinkSync(join(ROOT, "node_modules"), join(workshop, "node_modules"));
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    execFileSync(process.execPath, [compiler, "-p", "tsconfig.build.json", "--noCheck"], { cwd: workshop });
    // Release 0.1.0 was not bundled. Bundled programs start several times faster.
    const isBundled = existsSync(join(workshop, BUNDLER));
    if (isBundled) execFileSync(process.execPath, [BUNDLER], { cwd: workshop });
    for (const output of isBundled ? ["dist", "lib"] : ["dist"])
      cpSync(join(workshop, output), join(made, output), { recursive: true });
    execFileSync("tar", ["-x", "-C", made, "package.json", "package-lock.json"], { input: archive });
    installPackages(made);
    if (!existsSync(folder)) renameSync(made, folder);
  } finally {
    rmSync(workshop, { recursive: true, force: true });
    rmSync(made, { recursive: true, force: true });
  }
}

/** False too where this is no repository: a package from the registry, a folder out of an archive, a shallow clone. */
function isInHistory(commit: string): boolean {
  try {
    git("cat-file", "-e", `${commit}^{commit}`);
    return true;
  } catch {
    return false;
  }
}

class NoPackages extends Error {}

/** Those of the lock file in `folder` that a program needs to run. None of them has to be compiled. */
function installPackages(folder: string): void {
  const flags = ["--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"];
  const { status, stderr } = spawnSync("npm", ["ci", ...flags], { cwd: folder, encoding: "utf8" });
  if (status !== 0) throw new NoPackages(stderr.trim().split("\n").slice(0, 3).join("; "));
}

function git(...argv: readonly string[]): Buffer {
  return execFileSync("git", argv, {
    cwd: ROOT,
    maxBuffer: ARCHIVE_BYTES_MAX,
    stdio: ["ignore", "pipe", "pipe"],
  });
}
