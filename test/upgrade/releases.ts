/** Released programs, built from the history of this repository by `.ci/install`, to be run beside the current one. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { ROOT, readSource } from "../architecture/imports.ts";
import { TOOL_CACHE } from "../support/tool-cache.ts";

export type Release = `${number}.${number}.${number}`;

/** The commit of every release. */
export const RELEASES: Readonly<Record<Release, string>> = JSON.parse(
  readSource("test/upgrade/releases.json"),
);

/** A folder with a package that can be started, or why there is none, for people. */
export type ReleasedBuild =
  { readonly folder: string; readonly missing: null } | { readonly folder: null; readonly missing: string };

/** Returns the command of Node.js for a node of the package in `folder`, if that is a release before 0.9.0, whose users had Node.js 20. */
export function runtimeOfRelease(folder: string): readonly string[] | null {
  if (dirname(folder) !== TOOL_CACHE || !/^release-0\.[1-8]\./.test(basename(folder))) return null;
  // The flags mean the same to that version as `SHORT_LIFE`.
  return [join(TOOL_CACHE, "bin/node-20"), "--interrupt-budget=600000", "--min-semi-space-size=16"];
}

/** Builds `release`, unless that was done before. */
export function releasedBuild(release: Release): ReleasedBuild {
  const folder = join(TOOL_CACHE, `release-${release}`);
  const stamp = join(folder, ".installed");
  if (existsSync(stamp) && readFileSync(stamp, "utf8").trim() === RELEASES[release])
    return { folder, missing: null };
  const { status, stderr } = spawnSync("bash", [join(ROOT, ".ci/install"), "release", release], {
    encoding: "utf8",
  });
  return status === 0 ? { folder, missing: null } : { folder: null, missing: stderr.trim() };
}
