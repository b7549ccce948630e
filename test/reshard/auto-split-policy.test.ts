import { expect, test } from "vitest";
import { AutoSplitPolicy } from "../../src/reshard/auto-split-policy.ts";

const LIMITS = { shardsMax: 1_024, splitSizeBytes: 1_000, splitAfterMs: 600 };
const members = (count, first = 0) => Array.from({ length: count }, (_, at) => `node-${first + at}`);
const sizes = (count, bytes, keys = 1) => Array(count).fill({ bytes, keys });

test.each([
  [8, 16, 1_024, undefined],
  [9, 16, 1_024, 32],
  [250, 16, 1_024, 512],
  [250, 16, 100, 64],
  [9, 16, 31, 16],
  [40, 64, 16, 64],
  [9, 5, 1_024, 20],
])("%i members with %i shards and a limit of %i aim at %s", (count, shards, shardsMax, target) => {
  const policy = new AutoSplitPolicy();
  policy.noteMembers(members(count), 0);
  expect(policy.need(shards, [], { ...LIMITS, shardsMax }, 599)).toBeNull();
  expect(policy.need(shards, [], { ...LIMITS, shardsMax }, 600)?.target).toBe(target);
});

test("a rolling replacement with a spare member does not split, however long it takes", () => {
  const policy = new AutoSplitPolicy();
  for (let step = 0; step < 50; step++) {
    policy.noteMembers(members(9, step), step * 500);
    expect(policy.need(16, [], LIMITS, step * 500 + 499)).toBeNull();
  }
});

test("data must stay large for the whole wait, and the wait begins again after a split", () => {
  const policy = new AutoSplitPolicy();
  const need = (shards, bytes, nowMs) => policy.need(shards, sizes(shards, bytes), LIMITS, nowMs)?.target;
  expect([need(16, 1_001, 0), need(16, 1_000, 300), need(16, 1_001, 600)]).toEqual(Array(3).fill(undefined));
  expect(need(16, 9_000, 1_200)).toBe(32);
  expect([need(32, 4_500, 1_300), need(32, 4_500, 1_900)]).toEqual([undefined, 64]);
});

test("many keys split after the wait, and close to the limit of a shard at once", () => {
  const policy = new AutoSplitPolicy();
  expect(policy.need(16, sizes(16, 1, 2_000_001), LIMITS, 0)).toBeNull();
  expect(policy.need(16, sizes(16, 1, 2_000_001), LIMITS, 600)?.reason).toContain("2000000 keys");
  expect(policy.need(32, sizes(32, 1, 6_000_001), LIMITS, 601)?.target).toBe(64);
});

test.each([2, 16])("one huge shard of %i does not split, even if the others are not measured", (count) => {
  const policy = new AutoSplitPolicy();
  const huge = sizes(1, 1e9, 7_000_000);
  for (const nowMs of [0, 600])
    expect(policy.need(count, [...huge, ...sizes(count - 1, 10)], LIMITS, nowMs)).toBeNull();
  expect(policy.need(count, huge, LIMITS, 1_200)).toBeNull();
});
