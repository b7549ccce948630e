import { expect, test } from "vitest";
import { AutoMergePolicy } from "../../src/reshard/auto-merge-policy.ts";

const [MINUTE, HOUR] = [60_000, 3_600_000];
const LIMITS = {
  shardsMin: 1,
  shardsMax: 1_024,
  splitSizeBytes: 1e9,
  splitAfterMs: 10 * MINUTE,
  mergeAfterMs: 24 * HOUR,
};
const NONE = Number.POSITIVE_INFINITY;

/** The first merge within three days, and its hour. `at` describes the cluster at each hour. */
function firstMerge(at, { limits = {}, bounds = {} } = {}) {
  const policy = new AutoMergePolicy();
  for (let nowMs = 0; nowMs < 72 * HOUR; nowMs += 5 * MINUTE) {
    const { machines, shards, bytes = 1, busy = 0.05 } = at(nowMs / HOUR);
    const machine = { zone: "", limit: { bytes: 100, entries: NONE, heapBytes: NONE }, heapLimits: [NONE] };
    const sample = {
      fleet: { replicationFactor: 3, machines: Array(machines).fill(machine) },
      sizes: Array(shards).fill({ bytes, entries: 1, heapBytes: 0 }),
      loads: [{ busy, isDivisible: false }],
    };
    const need = policy.need(
      sample,
      { ...LIMITS, ...limits },
      { fewestShards: 1, hasRelapsed: false, ...bounds },
      nowMs,
    );
    if (need !== null) return [need.wanted, Math.round(nowMs / HOUR)];
  }
  return null;
}

test.each([
  ["three machines need one shard, however busy", () => ({ machines: 3, shards: 16, busy: 1 }), [1, 0]],
  [
    "six machines soon drop the shards that add nothing",
    () => ({ machines: 6, shards: 16, busy: 1 }),
    [2, 0],
  ],
  ["an idle day ends the shards that add processors", () => ({ machines: 6, shards: 2 }), [1, 24]],
  [
    "a daily peak of load keeps them",
    (hour) => ({ machines: 6, shards: 2, busy: hour % 24 < 1 ? 0.5 : 0.05 }),
    null,
  ],
  [
    "a daily peak of data keeps them",
    (hour) => ({ machines: 6, shards: 2, bytes: hour % 24 < 1 ? 20 : 1 }),
    null,
  ],
  [
    "the wait begins after the last peak",
    (hour) => ({ machines: 6, shards: 2, busy: hour < 10 ? 0.5 : 0.05 }),
    [1, 34],
  ],
])("%s", (_, at, merge) => {
  expect(firstMerge(at)).toEqual(merge);
});

test("limits and an earlier relapse are obeyed", () => {
  const at = () => ({ machines: 3, shards: 16 });
  expect(firstMerge(at, { limits: { shardsMin: 3 } })).toEqual([4, 0]);
  expect(firstMerge(at, { limits: { splitSizeBytes: 8 } })).toEqual([4, 0]);
  expect(firstMerge(at, { bounds: { fewestShards: 8 } })).toEqual([8, 0]);
  expect(firstMerge(at, { bounds: { hasRelapsed: true } })).toEqual([1, 24]);
});
