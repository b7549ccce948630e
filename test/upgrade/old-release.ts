/**
 * The earlier releases. The last one runs beside the present one, and the data of all of them opens.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { TestContext } from "vitest";
import { CLUSTER_VERSION_MAX, firstRelease } from "../../src/foundation/base/cluster-version.ts";
import { skipWithout } from "../support/requirements.ts";
import { RELEASES, type Release, releasedBuild } from "./releases.ts";

export const OLD_RELEASES = Object.keys(RELEASES) as Release[];

/** Returns the newest cluster version that `release` speaks. */
export const versionOf = (release: Release): number => OLD_RELEASES.indexOf(release) + 1;

export const LAST_RELEASE = OLD_RELEASES.at(-1) as Release;

/** The release of this checkout. */
export const NEW_RELEASE = firstRelease(CLUSTER_VERSION_MAX);

/** Returns `first` and all later releases. */
export function releasesSince(first: Release): Release[] {
  return OLD_RELEASES.filter((release) => versionOf(release) >= versionOf(first));
}

/** The folder of the package of `release`. Where it cannot be built, the test is skipped, or fails in CI. */
export function oldRelease(context: TestContext, release: Release = LAST_RELEASE): string {
  const { folder, missing } = releasedBuild(release);
  return folder ?? skipWithout(context, `release ${release} (${missing})`);
}

/** Imports a compiled file, such as `src/client-index`, from the package in `folder`. */
export function importFrom(folder: string, file: string) {
  return import(/* @vite-ignore */ pathToFileURL(join(folder, "dist", `${file}.js`)).href);
}
