import { expect, test } from "vitest";
import { PooledPages } from "../../cli/daemon/pooled-pages.ts";

/** Returns the numbers of the samples that release the pages. Each sample is the heap and the data, in MiB. */
function releasesOf(...samples: readonly [heap: number, data: number][]): number[] {
  const releases: number[] = [];
  let at = 0;
  const pages = new PooledPages(
    () => releases.push(at),
    () => samples[at][0] * 2 ** 20,
  );
  for (; at < samples.length; at++) pages.sample(samples[at][1] * 2 ** 20);
  return releases;
}

test("pages are released once when data grows after a large heap", () => {
  expect(releasesOf([200, 10], [70, 20], [70, 100], [70, 200])).toEqual([2]);
});

test("a large heap alone releases nothing, nor does growing data", () => {
  expect(releasesOf([200, 10], [250, 30], [200, 10])).toEqual([]);
  expect(releasesOf([70, 10], [70, 100], [70, 200])).toEqual([]);
});

test("a node with much data is not paused for the pool", () => {
  expect(releasesOf([200, 2_000], [200, 2_100])).toEqual([]);
});
