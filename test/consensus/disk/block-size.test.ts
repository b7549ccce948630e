/**
 * Free space is counted in the blocks of the file system, not in transfers.
 */
// @tier main-timing
import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { askDf, blockBytes } from "../../../src/consensus/disk/free-space.ts";

const here = tmpdir();
const stats = statfsSync(here);

it("a file system that tells the size of its blocks is believed", async () => {
  expect(await blockBytes(here, { ...stats, bsize: 1024 * 1024, frsize: 4_096 })).toBe(4_096);
  expect(await blockBytes(here, { ...stats, bsize: 4_096, frsize: 0 })).toBe(4_096);
});

it("where transfers are too large to be blocks, df is asked", async () => {
  const real = await askDf(here, stats.blocks);
  expect(real).toBe(stats.bsize);
  expect(await blockBytes(here, { ...stats, bsize: 1024 * 1024, frsize: undefined } as never)).toBe(real);
  expect(await askDf("/nowhere at all", stats.blocks)).toBeNull();
});
