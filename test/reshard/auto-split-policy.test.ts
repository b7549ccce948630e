import { expect, test } from "vitest";
import { AutoSplitPolicy } from "../../src/reshard/auto-split-policy.ts";

const LIMITS = { shardsMin: 1, shardsMax: 1_024, splitSizeBytes: 1e9, splitAfterMs: 10_000 };
const NONE = Number.POSITIVE_INFINITY;
const SATURATED = { busy: 0.98, isDivisible: true };
const machine = (bytes = NONE, { zone = "", workers = 1, heap = NONE, entries = NONE } = {}) => ({
  zone,
  limit: { bytes, entries, heapBytes: workers * heap },
  heapLimits: Array(workers).fill(heap),
});
const machines = (count, ...args) => Array.from({ length: count }, () => machine(...args));
const sizes = (count, bytes, { entries = 1, heapBytes = 0 } = {}) =>
  Array(count).fill({ bytes, entries, heapBytes });
const sample = (all, shards, loads = []) => ({
  fleet: { replicationFactor: 3, machines: all },
  sizes: shards,
  loads,
});
const atOnce = (...args) => new AutoSplitPolicy().need(sample(...args), LIMITS, 0)?.wanted;

/** The need after each second of `samples`. */
function follow(samples) {
  const policy = new AutoSplitPolicy();
  return samples.map((each, second) => policy.need(each, LIMITS, 1_000 * second)?.wanted);
}

test.each([
  ["three machines gain nothing", machines(3, 100), sizes(1, 99), undefined],
  ["many machines are no reason", machines(250, 100), sizes(1, 49), undefined],
  ["four machines", machines(4, 100), sizes(1, 51), 4],
  ["five machines", machines(5, 100), sizes(1, 90), 8],
  ["six machines", machines(6, 100), sizes(1, 51), 2],
  ["six evenly full machines", machines(6, 100), sizes(2, 99), undefined],
  ["nine machines use no more shards than the data needs", machines(9, 100), sizes(1, 51), 2],
  ["nine machines with more data", machines(9, 100), sizes(2, 51), 8],
  ["a backup that fits no machine", machines(30, 100), sizes(1, 300), 8],
  [
    "large machines have room for the shard",
    [...machines(3, 100), ...machines(3, 1_000)],
    sizes(1, 90),
    undefined,
  ],
  [
    "one large machine cannot hold three copies",
    [...machines(2, 100), machine(1_000)],
    sizes(1, 90),
    undefined,
  ],
  ["a limit of keys", machines(6, NONE, { entries: 100 }), sizes(1, 1, { entries: 60 }), 2],
  ["the heaps of workers", machines(3, NONE, { workers: 2, heap: 100 }), sizes(1, 60, { heapBytes: 60 }), 2],
  [
    "a zone with one machine holds everything",
    [machine(100, { zone: "a" }), ...machines(3, 100, { zone: "b" }), ...machines(3, 100, { zone: "c" })],
    sizes(1, 90),
    undefined,
  ],
  ["one hash tag", machines(9, 100), [...sizes(1, 95), ...sizes(1, 1)], undefined],
])("memory: %s", (_, all, shards, wanted) => {
  expect(atOnce(all, shards)).toBe(wanted);
});

test("the minimum applies at once, by doubling", () => {
  const need = new AutoSplitPolicy().need(sample(machines(3), sizes(3, 0)), { ...LIMITS, shardsMin: 8 }, 0);
  expect(need).toEqual({ wanted: 12, reason: "--shards-min is 8" });
});

test("size must last, and the wait begins again after a gap or a split", () => {
  const [large, small] = [1.1e9, 1e9].map((bytes) => sample(machines(3), sizes(2, bytes)));
  expect(follow(Array(11).fill(large)).slice(-2)).toEqual([undefined, 4]);
  expect(follow([...Array(5).fill(large), small, ...Array(5).fill(large)]).at(-1)).toBe(4);
  expect(
    follow([...Array(5).fill(large), ...Array(3).fill(small), ...Array(5).fill(large)]).at(-1),
  ).toBeUndefined();
  expect(follow([...Array(10).fill(large), sample(machines(3), sizes(4, 1.1e9))]).at(-1)).toBeUndefined();
});

test("twice the size, or half of a shard's keys, splits at once and far enough", () => {
  expect(atOnce(machines(3), sizes(1, 2e9))).toBeUndefined();
  expect(atOnce(machines(3), sizes(1, 9e9))).toBe(8);
  expect(atOnce(machines(3), sizes(1, 1, { entries: 4_000_001 }))).toBe(2);
  expect(atOnce(machines(3), [...sizes(1, 1, { entries: 7e6 }), ...sizes(15, 1)])).toBeUndefined();
});

const others = (count, busy) => Array(count).fill({ busy, isDivisible: false });

test.each([
  ["six machines", machines(6), 1, [SATURATED, ...others(5, 0.5)], 2],
  ["six machines that all have a replica", machines(6), 2, [SATURATED, ...others(5, 0.3)], undefined],
  [
    "nine machines would gain less than the shards cost",
    machines(9),
    2,
    [SATURATED, ...others(8, 0.5)],
    undefined,
  ],
  ["twelve machines", machines(12), 2, [SATURATED, ...others(11, 0.5)], 4],
  ["three machines", machines(3), 1, [SATURATED, ...others(2, 0.2)], undefined],
  ["the workers of one machine", machines(1, NONE, { workers: 4 }), 1, [SATURATED, ...others(3, 0.2)], 2],
  ["all are busy", machines(6), 1, [SATURATED, ...others(5, 0.85)], undefined],
  ["a hot key", machines(6), 1, [{ busy: 1, isDivisible: false }, ...others(5, 0.2)], undefined],
  ["nobody is saturated", machines(6), 1, [{ busy: 0.8, isDivisible: true }, ...others(5, 0.1)], undefined],
])("load: %s", (_, all, shards, loads, wanted) => {
  expect(follow(Array(11).fill(sample(all, sizes(shards, 1), loads))).slice(-2)).toEqual([undefined, wanted]);
});
