/**
 * The releases that the present one is upgraded from.
 */
import type { TestContext } from "vitest";
import { CLUSTER_VERSION_MAX, firstRelease } from "../../src/foundation/base/cluster-version.ts";
import { skipWithout } from "../support/requirements.ts";
import { RELEASES, type Release, releasedBuild } from "./releases.ts";

export const OLD_RELEASES = Object.keys(RELEASES) as Release[];

/** The newest cluster version that each release speaks. */
export const VERSION_OF: Readonly<Record<Release, number>> = {
  "0.1.0": 1,
  "0.2.0": 2,
  "0.3.0": 3,
  "0.4.0": 4,
  "0.5.0": 5,
  "0.6.0": 6,
  "0.7.0": 7,
  "0.8.0": 8,
};

export const LAST_RELEASE = OLD_RELEASES.at(-1) as Release;

/** The release of this checkout. */
export const NEW_RELEASE = firstRelease(CLUSTER_VERSION_MAX);

/** Returns `first` and all later releases. */
export function releasesSince(first: Release): Release[] {
  return OLD_RELEASES.filter((release) => VERSION_OF[release] >= VERSION_OF[first]);
}

/** The folder of the package of `release`. Where it cannot be built, the test is skipped, or fails in CI. */
export function oldRelease(context: TestContext, release: Release = "0.1.0"): string {
  const { folder, missing } = releasedBuild(release);
  return folder ?? skipWithout(context, `release ${release} (${missing})`);
}

/** `oldRelease` for tests whose nodes link without a secret, which 0.2.0 cannot do on Node.js 26. */
export function oldReleaseWithPlainLinks(context: TestContext, release: Release): string {
  if (release === "0.2.0" && Number.parseInt(process.versions.node, 10) >= 26)
    context.skip("release 0.2.0 accepts no links without a secret on Node.js 26");
  return oldRelease(context, release);
}
