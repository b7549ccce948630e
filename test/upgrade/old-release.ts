/**
 * The releases that the present one is upgraded from.
 */
import type { TestContext } from "vitest";
import { LONG_TESTS } from "../support/amount.ts";
import { RELEASES, type Release, releasedBuild } from "./releases.ts";

export const OLD_RELEASES = Object.keys(RELEASES) as Release[];

/** The newest cluster version that each release speaks. */
export const VERSION_OF: Readonly<Record<Release, number>> = { "0.1.0": 1, "0.2.0": 2 };

/** For slow tests: only `release` in `npm test`, every release in `npm run test:long`. */
export const inShortRun = (release: Release): Release[] => (LONG_TESTS ? OLD_RELEASES : [release]);

/** The folder of the package of `release`. Ends the test as skipped, with the reason, where it cannot be built. */
export function oldRelease({ skip }: TestContext, release: Release = "0.1.0"): string {
  const { folder, missing } = releasedBuild(release);
  if (folder !== null) return folder;
  // Most reporters do not show why something was skipped.
  process.stderr.write(`skipped: ${missing}\n`);
  return skip(missing);
}

/** `oldRelease` for tests whose nodes link without a secret, which 0.2.0 cannot do on Node.js 26. */
export function oldReleaseWithPlainLinks(context: TestContext, release: Release): string {
  if (release === "0.2.0" && Number.parseInt(process.versions.node, 10) >= 26)
    context.skip("release 0.2.0 accepts no links without a secret on Node.js 26");
  return oldRelease(context, release);
}
