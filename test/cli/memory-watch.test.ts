import { expect, onTestFinished, test, vi } from "vitest";
import { HeapGrowth } from "../../cli/daemon/heap-growth.ts";
import { MemoryWatch } from "../../cli/daemon/memory-watch.ts";
import { TransitGarbage } from "../../cli/daemon/transit-garbage.ts";

const MIB = 2 ** 20;

/** The samples at which garbage is collected. The last size stays. */
function collectedAt(gauge, mebibytes, others = {}): number[] {
  const samples = [];
  let sample = 0;
  const watch = new MemoryWatch({ isTight: false }, () => samples.push(sample));
  for (; sample < 20; sample++)
    watch.sample({ [gauge]: (mebibytes[sample] ?? mebibytes.at(-1)) * MIB, ...others });
  return samples;
}

test.each(["cache_off_heap_bytes", "cache_heap_bytes", "raft_log_bytes"])(
  "garbage is collected twice when %s has stopped falling",
  (gauge) => expect(collectedAt(gauge, [100, 400, 200, 10])).toEqual([7, 8]),
);

test("garbage is not collected for a small gain, during a snapshot, or if that would take long", () => {
  const gauge = "cache_off_heap_bytes";
  expect(collectedAt(gauge, [30, 0, 0])).toEqual([]);
  expect(collectedAt(gauge, [4_000, 3_800, 3_800])).toEqual([]);
  expect(collectedAt(gauge, [400, 0, 0], { cache_snapshots_open: 1 })).toEqual([]);
  expect(collectedAt(gauge, [4_000, 0, 0], { cache_heap_bytes: 500 * MIB })).toEqual([]);
});

test.each([
  { ratio: 0.9, mebibytes: 240, keys: 200_000, percent: 25 },
  { ratio: 0.9, mebibytes: 120, keys: 3_000, percent: 25 },
  { ratio: 0.5, mebibytes: 120, keys: 100_000, percent: 300 },
  { ratio: 0.98, mebibytes: 900, keys: 120_000, percent: 300 },
  { ratio: 0.9, mebibytes: 4_000, keys: 4e6, percent: 300 },
  { ratio: 0.9, mebibytes: 240, keys: 240, percent: 300 },
])(
  "with $keys keys at $ratio of the limit, the heap grows by $percent %",
  ({ ratio, mebibytes, keys, percent }) => {
    const set = [];
    const growth = new HeapGrowth({ usedBytes: () => 40 * MIB, setGrowingPercent: (each) => set.push(each) });
    new MemoryWatch(growth).sample({
      capacity_used_ratio: ratio,
      cache_accounted_bytes: mebibytes * MIB,
      cache_replica_keys: keys,
    });
    growth.look();
    expect(set).toEqual([percent]);
  },
);

test("one collection follows when memory first becomes tight, so that the lower growth applies", () => {
  let collections = 0;
  const watch = new MemoryWatch({ isTight: false }, () => collections++);
  const counts = [0.5, 0.8, 0.9, 1, 0.7, 1, 1].map((ratio) => {
    watch.sample({ capacity_used_ratio: ratio, cache_accounted_bytes: 1_000, cache_replica_keys: 10 });
    return collections;
  });
  expect(counts).toEqual([0, 0, 1, 1, 1, 1, 1]);
});

test.each([
  { data: 32, ratio: 1 / 8, transit: 16, allowed: 160 },
  { data: 32, ratio: 1 / 8, transit: 250, allowed: 32 },
  { data: 192, ratio: 3 / 4, transit: 16, allowed: 240 },
  { data: 260, ratio: 1.02, transit: 16, allowed: 260 },
  { data: 0, ratio: 0, transit: 16, allowed: 0 },
])("$data MiB at $ratio of the limit, and $transit MiB in transit, count as $allowed MiB", (row) => {
  const watch = vi.spyOn(TransitGarbage.prototype, "watch").mockImplementation(() => {});
  onTestFinished(() => watch.mockRestore());
  new MemoryWatch({ isTight: false }, () => {}).sample({
    capacity_used_ratio: row.ratio,
    cache_accounted_bytes: row.data * MIB,
    transit_bytes: row.transit * MIB,
  });
  expect(watch.mock.calls).toEqual([[row.allowed * MIB]]);
});
