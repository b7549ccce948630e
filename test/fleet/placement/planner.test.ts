// @tier main-compute
import { describe, expect, test } from "vitest";
import { combineLimits } from "../../../src/control/reshard/growth-report.ts";
import { ReshardTimer } from "../../../src/control/reshard/reshard-timer.ts";
import { policyOf } from "../../../src/fleet/cluster/rebalancing/placement-plan.ts";
import { shardLimitsChanges, shardLimitsOf } from "../../../src/fleet/cluster/settings/shard-mode.ts";
import { planReplicas } from "../../../src/fleet/placement/plan.ts";
import { planFleet } from "../../../src/fleet/placement/planner.ts";
import { sizesAt } from "../../../src/fleet/placement/shard-sizes.ts";
import { NO_USAGE } from "../../../src/fleet/placement/usage.ts";
import { idOf } from "../cluster/example-map.ts";
import { ModelFleet, LIMITS as SHORT_WAITS } from "./model-fleet.ts";

const [NONE, MINUTE, HOUR] = [Number.POSITIVE_INFINITY, 60_000, 3_600_000];
const LIMITS = {
  shardsMin: 1,
  shardsMax: 1_024,
  splitSizeBytes: 1e9,
  splitAfterMs: 10_000,
  mergeAfterMs: 24 * HOUR,
  fewestShards: 1,
};
const SATURATED = { busy: 0.98, isDivisible: true };
const machine = (bytes = NONE, { zone = "", workers = 1, heap = NONE, entries = NONE } = {}) => ({
  zone,
  workers,
  limit: { bytes, entries, heapBytes: workers * heap },
  reserved: NO_USAGE,
  fatalBytes: NONE,
});
const machines = (count, ...args) => Array.from({ length: count }, () => machine(...args));
const sizes = (count, bytes, { entries = 1, heapBytes = 0 } = {}) =>
  Array(count).fill({ bytes, entries, heapBytes });
const others = (count, busy) => Array(count).fill({ busy, isDivisible: false });

function planOf(all, shards, samples = undefined) {
  const members = all.map(({ zone }, at) => ({ id: idOf(at + 1), zone, weight: 1, state: "alive" }));
  const input = { shards: shards.length, replicationFactor: 3, members };
  return planFleet({
    ...input,
    current: planReplicas({ ...input, current: [] }),
    sizes: { shards, samples, machines: new Map(members.map(({ id }, at) => [id, all[at]])) },
    isGrowing: true,
  });
}

/** The number of shards that is due at each of the `samples`, which are `[machines, sizes, loads]` and `everyMs` apart. */
function follow(samples, { everyMs = 1_000, ...limits } = {}) {
  const timer = new ReshardTimer();
  const plans = new Map();
  return samples.map((sample, at) => {
    const [all, shards, loads = others(1, 0)] = sample;
    const key = JSON.stringify([all, shards]);
    if (!plans.has(key)) plans.set(key, planOf(all, shards));
    const policy = { ...LIMITS, ...limits };
    const proposals = plans
      .get(key)
      .reshardings({ ...policy, ...timer.measure(loads, policy, at * everyMs) });
    return timer.due(shards.length, proposals, at * everyMs)?.shards;
  });
}
const atOnce = (all, shards, limits = {}) => follow([[all, shards]], limits)[0];

describe("splits", () => {
  test.each([
    ["three machines gain nothing", machines(3, 100), sizes(1, 99), undefined],
    ["many machines are no reason", machines(250, 100), sizes(1, 49), undefined],
    ["four machines", machines(4, 100), sizes(1, 51), 4],
    ["five machines", machines(5, 100), sizes(1, 90), 8],
    ["six machines", machines(6, 100), sizes(1, 51), 2],
    ["six machines that can lose one", machines(6, 100), sizes(2, 44), undefined],
    ["six machines that could not lose one", machines(6, 100), sizes(2, 65), 8],
    ["twelve machines that could not lose one", machines(12, 100), sizes(4, 65), 16],
    ["six full machines lose less with more shards", machines(6, 100), sizes(2, 99), 16],
    ["six full machines with enough shards", machines(6, 100), sizes(16, 12.4), undefined],
    ["nine machines use no more shards than the data needs", machines(9, 100), sizes(1, 51), 2],
    ["a backup that fits no machine", machines(30, 100), sizes(1, 300), 8],
    ["large machines have room", [...machines(3, 100), ...machines(4, 1_000)], sizes(1, 90), undefined],
    [
      "one large machine cannot hold three copies",
      [...machines(2, 100), machine(1_000)],
      sizes(1, 90),
      undefined,
    ],
    ["a limit of keys", machines(6, NONE, { entries: 100 }), sizes(1, 1, { entries: 60 }), 2],
    [
      "the heaps of workers",
      machines(3, NONE, { workers: 2, heap: 100 }),
      sizes(1, 60, { heapBytes: 60 }),
      2,
    ],
    [
      "a zone with one machine holds everything",
      [machine(100, { zone: "a" }), ...machines(3, 100, { zone: "b" }), ...machines(3, 100, { zone: "c" })],
      sizes(1, 80),
      undefined,
    ],
    [
      "a shard that is large for an unknown reason",
      machines(9, 100),
      [...sizes(1, 85), ...sizes(1, 1)],
      undefined,
    ],
  ])("memory: %s", (_, all, shards, wanted) => {
    expect(atOnce(all, shards)).toBe(wanted);
  });

  test("a large shard splits if its sample has several hash tags, and not if it has one", () => {
    const splitsWith = (...groups) =>
      planOf(machines(9, 100), [...sizes(1, 84), ...sizes(1, 1)], new Map([[0, { groups, explained: 1 }]]))
        .reshardings(LIMITS)
        .filter(({ cause }) => cause === "memory")
        .map(({ shards }) => shards);
    expect(splitsWith({ position: 8, share: 1 })).toEqual([]);
    expect(splitsWith({ position: 8, share: 0.5 }, { position: 2, share: 0.5 })).toEqual([4]);
    expect(splitsWith({ position: 8, share: 0.5 }, { position: 4, share: 0.5 })).toEqual([8]);
  });

  test("predicted sizes keep groups of keys together, and add up", () => {
    const samples = new Map([[1, { groups: [{ position: 7, share: 0.5 }], explained: 1 }]]);
    const bytesAt = (count) => sizesAt({ shards: sizes(2, 80), samples }, count).map(({ bytes }) => bytes);
    expect([1, 2, 4].map(bytesAt)).toEqual([[160], [80, 80], [40, 20, 40, 60]]);
  });

  test("the minimum applies at once, by doubling", () => {
    expect(atOnce(machines(3), sizes(3, 0), { shardsMin: 8 })).toBe(12);
  });

  test("size must last, and the wait begins again after a gap or a split", () => {
    const [large, small] = [1.1e9, 1e9].map((bytes) => [machines(3), sizes(2, bytes)]);
    const times = (count, sample) => Array(count).fill(sample);
    expect(follow(times(11, large)).slice(-2)).toEqual([undefined, 4]);
    expect(follow([...times(5, large), small, ...times(5, large)]).at(-1)).toBe(4);
    expect(follow([...times(5, large), ...times(3, small), ...times(5, large)]).at(-1)).toBeUndefined();
    expect(follow([...times(10, large), [machines(3), sizes(4, 1.1e9)]]).at(-1)).toBeUndefined();
  });

  test("twice the size splits at once and far enough", () => {
    expect(atOnce(machines(3), sizes(1, 2e9))).toBeUndefined();
    expect(atOnce(machines(3), sizes(1, 9e9))).toBe(8);
  });

  test("three machines keep one shard with 4 GiB, however many keys these are", () => {
    const stored = shardLimitsChanges({}, { ...LIMITS, splitSizeBytes: 2 ** 30 });
    const upgraded = { shared: { restore: new Map(stored.map(({ name, value }) => [name, value])) } };
    const proposed = (clusterVersion, limits, bytes, entries) =>
      planOf(machines(3), sizes(1, bytes, { entries }))
        .reshardings(policyOf({ shards: [], shardCount: 1, clusterVersion }, limits))
        .map(({ reason }) => reason);
    for (const limits of [combineLimits([]), combineLimits([], shardLimitsOf(upgraded))]) {
      expect(proposed(10, limits, 4 * 2 ** 30, 60e6)).toEqual([]);
      expect(proposed(10, limits, 4.1 * 2 ** 30, 1)).toEqual(["the shard holds more than 4096.0 MiB"]);
      expect(proposed(9, limits, 2 ** 28, 3e6)).toEqual(["the shard holds more than 2000000 keys"]);
    }
  });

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
    expect(follow(Array(11).fill([all, sizes(shards, 1), loads])).slice(-2)).toEqual([undefined, wanted]);
  });
});

describe("merges", () => {
  /** The first merge within three days, and its hour. `at` describes the cluster at each hour. */
  function firstMerge(at, limits = {}) {
    const samples = Array.from({ length: 72 * 12 }, (_, step) => {
      const { machines: count, shards, bytes = 1, busy = 0.05 } = at(step / 12);
      return [machines(count, 100), sizes(shards, bytes), others(1, busy)];
    });
    const due = follow(samples, { everyMs: 5 * MINUTE, splitAfterMs: 10 * MINUTE, ...limits });
    const first = due.findIndex((shards) => shards !== undefined);
    return first < 0 ? null : [due[first], Math.round(first / 12)];
  }

  test.each([
    ["three machines need one shard, however busy", () => ({ machines: 3, shards: 16, busy: 1 }), [1, 0]],
    [
      "six machines soon drop the shards that add nothing",
      () => ({ machines: 6, shards: 16, busy: 1 }),
      [2, 0],
    ],
    [
      "six machines keep the shards with which they can lose one",
      () => ({ machines: 6, shards: 8, bytes: 9 }),
      null,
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
    expect(firstMerge(at, { shardsMin: 3 })).toEqual([4, 0]);
    expect(firstMerge(at, { splitSizeBytes: 8 })).toEqual([4, 0]);
    expect(firstMerge(at, { fewestShards: 8 })).toEqual([8, 0]);
    expect(firstMerge(at, { hasRelapsed: true })).toEqual([1, 24]);
  });
});

describe("fleets over time", () => {
  const PATIENT = { limits: { ...SHORT_WAITS, splitAfterMs: 600_000 } };
  const filled = (limits, bytes, options = PATIENT, shards = 1) => {
    const fleet = new ModelFleet(limits, shards, options);
    for (const share of [0.1, 0.4, 0.7, 1]) {
      fleet.data.even = share * bytes;
      fleet.settle();
    }
    return fleet;
  };
  const fills = (fleet) => fleet.running.map((node) => Math.round(100 * fleet.fillOf(node)));

  test.each([6, 12, 24])("%i machines that are 65 % full lose one without overfilling another", (count) => {
    const fleet = filled(Array(count).fill(100), (count * 65) / 3);
    fleet.peak = 0;
    fleet.stop(fleet.running[0]);
    expect(fleet.settle().peak).toBeLessThanOrEqual(1);
    expect(Math.max(...fills(fleet))).toBeLessThanOrEqual(90);
  });

  test("a repair that would overfill a machine waits for a split", () => {
    const fleet = filled(Array(6).fill(100), 80);
    expect(fleet.map.shardCount).toBe(2);
    fleet.data.even = 130;
    fleet.stop(fleet.running[0]);
    expect(fleet.settle().peak).toBeLessThanOrEqual(1);
  });

  test("data moves to large machines long before the small ones are full", () => {
    const fleet = filled([100, 100, 100], 40);
    for (let count = 0; count < 3; count++) fleet.join(500);
    expect(fills(fleet.settle())).toEqual([0, 0, 0, 8, 8, 8]);
    expect(fleet.shardCounts).toEqual([1]);
  });

  test.each([3, 6])("adding a machine to %i before removing another splits nothing", (count) => {
    const fleet = filled(Array(count).fill(100), (count * 60) / 3);
    const { shardCount } = fleet.map;
    const [old] = fleet.running;
    fleet.join(100);
    fleet.settle().stop(old);
    expect(fleet.settle().map.shardCount).toBe(shardCount);
  });

  test("a fourth machine gets its share as soon as the data grows", () => {
    const fleet = filled([100, 100, 100], 60);
    fleet.join(100);
    fleet.settle().data.even = 66;
    expect(fills(fleet.settle())).toEqual([50, 50, 50, 50]);
  });

  /** Grows a cache in steps. Its fullest machine never exceeds `fill`, as if it evicted keys. */
  const grow = (fleet, fill) => {
    fleet.evicts = true;
    for (let step = 0; step < 16; step++) {
      const fullest = Math.max(...fleet.running.map((node) => fleet.fillOf(node)));
      fleet.data.even = step === 0 ? fleet.data.even || 30 : fleet.data.even * Math.min(1.3, fill / fullest);
      fleet.settle();
    }
    return fleet;
  };
  const cache = (count, options = {}) =>
    new ModelFleet(Array(count).fill(100), 1, { preset: "cache", ...options });

  test.each([
    [3, 1, 100],
    [4, 1, 75],
    [5, 4, 80],
    [6, 2, 100],
    [7, 2, 86],
    [8, 8, 100],
    [9, 8, 89],
    [12, 4, 100],
  ])("a full cache on %i machines has %i shards, which use %i % of the memory", (count, shards, percent) => {
    const fleet = grow(cache(count), 0.99);
    expect([fleet.map.shardCount, Math.round((3 * fleet.data.even) / 0.99 / count)]).toEqual([
      shards,
      percent,
    ]);
  });

  test.each([3, 6, 7, 12])("a machine that visits a growing cache of %i splits nothing", (count) => {
    const fleet = grow(cache(count, PATIENT), 0.62);
    const { shardCount } = fleet.map;
    const [old] = fleet.running;
    fleet.join(100);
    fleet.settle().data.even *= 1.2;
    fleet.settle().stop(old);
    expect(fleet.settle().map.shardCount).toBe(shardCount);
  });

  test("a cache that has lost a machine splits then, and regains its copies without evicting", () => {
    const fleet = grow(cache(6), 0.65);
    expect(fleet.map.shardCount).toBe(2);
    fleet.crash(fleet.running[0]);
    expect(fleet.settle().peak).toBeLessThanOrEqual(1);
    expect(fleet.voters.flat().every((node) => fleet.isUp(node))).toBe(true);
  });

  test("shards that a merge has left on the same machines move apart", () => {
    const fleet = filled(Array(6).fill(100), 60, { limits: { ...SHORT_WAITS, shardsMin: 2 } }, 8);
    expect(fleet.shardCounts.at(-1)).toBeLessThan(8);
    expect(fills(fleet)).toEqual(Array(6).fill(30));
  });

  test.each([1, 16])(
    "with %i shards, willing machines hold replicas before those that avoid leadership",
    (shards) => {
      const fleet = filled(
        Array(3).fill({ limit: 100, avoidsLeadership: true }),
        30,
        { limits: null },
        shards,
      );
      const willing = [100, 100, 100].map((limit) => fleet.join(limit));
      const held = fleet
        .settle()
        .voters.map((voters) => voters.filter((node) => willing.includes(node)).length);
      expect(Math.min(...held)).toBeGreaterThan(0);
      expect(held.reduce((sum, count) => sum + count)).toBe(shards === 1 ? 3 : 24);
    },
  );

  test("a program that keeps restarting gets no vote", () => {
    const fleet = filled([100, 100, 100], 10, { limits: null }, 16);
    for (let restart = 0; restart < 10; restart++) {
      const program = fleet.join(100);
      // Later instances outlive the first probation.
      for (let tick = 0; tick < (restart === 0 ? 2 : 4); tick++) fleet.tick();
      fleet.crash(program);
    }
    expect(fleet.settle().moves).toEqual([]);
    expect(fleet.map.systemVoters).toHaveLength(3);
  });

  test("a repair and a drain do not wait for the probation", () => {
    const fleet = filled([100, 100, 100], 10, { limits: null }, 16);
    fleet.stop(fleet.running[0]);
    fleet.join(100);
    fleet.tick();
    expect(fleet.moves).toHaveLength(16);
  });
});
