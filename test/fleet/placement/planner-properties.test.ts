// @tier main-compute
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { placementPlan } from "../../../src/fleet/cluster/rebalancing/placement-plan.ts";
import { amount } from "../../support/amount.ts";
import { LIMITS, ModelFleet } from "./model-fleet.ts";

/** Machines of one type differ by a few percent. */
const limit = fc
  .tuple(fc.constantFrom(1_000, 1_000, 1_000, 1_500, 2_000, 4_000), fc.nat(3))
  .map(([bytes, percent]) => (bytes * (100 - percent)) / 100);
const fleets = fc.record({
  limits: fc.array(limit, { minLength: 3, maxLength: 24, size: "max" }),
  shards: fc.constantFrom("auto", "auto", 16, 64),
  percent: fc.integer({ min: 50, max: 90 }),
  /** Hash tags, each with its share of the data in percent. */
  tags: fc.array(fc.record({ position: fc.nat(4_095), percent: fc.integer({ min: 1, max: 9 }) }), {
    maxLength: 8,
  }),
  events: fc.array(
    fc.record({
      kind: fc.constantFrom("join", "stop", "crash", "replace", "replace-later", "crash-loop"),
      at: fc.nat(),
      limit,
    }),
    { minLength: 1, maxLength: 4 },
  ),
  movesMax: fc.constantFrom(2, 16),
  seed: fc.nat(),
});

/** Whether a simple packing from scratch, which shares no code with the planner, leaves 15 % of every machine free. */
function hasRoom(fleet, isAuto) {
  const counts = [1, 2, 4, 8].map((factor) => factor * fleet.map.shardCount).slice(0, isAuto ? 4 : 1);
  return counts.some((count) => {
    const machines = fleet.running.map((node) => ({ limit: fleet.machines.get(node).limit, used: 0 }));
    for (const bytes of fleet.sizesAt(count).sort((left, right) => right - left)) {
      machines.sort((left, right) => (left.used + bytes) / left.limit - (right.used + bytes) / right.limit);
      for (const machine of machines.slice(0, 3)) machine.used += bytes;
    }
    return machines.every(({ used, limit: most }) => used <= 0.85 * most);
  });
}

const hasAllCopies = (fleet) =>
  fleet.voters.every((row) => row.filter((node) => fleet.isUp(node)).length === 3);

/** The most data that the machines can hold three times, if none has two copies. */
function capacityOf(limits) {
  const sorted = limits.toSorted((left, right) => right - left);
  const rest = (from) => sorted.slice(from).reduce((sum, each) => sum + each, 0) / (3 - from);
  return Math.min(rest(0), rest(1), rest(2));
}

/** Grows the data step by step, and then plays the events. */
function checkFleet({ limits, shards, percent, tags, events, movesMax, seed }) {
  const isAuto = shards === "auto";
  const fleet = new ModelFleet(limits, isAuto ? 1 : shards, {
    limits: isAuto ? LIMITS : null,
    movesMax,
    seed,
  });
  fleet.onMove = ({ from, to }) => {
    const up = (nodes) => nodes.filter((node) => fleet.isUp(node)).length;
    const givers = from.filter((node) => !to.includes(node) && fleet.running.includes(node));
    expect(up(to), "no step lowers fault tolerance").toBeGreaterThanOrEqual(up(from));
    if (givers.length > 0) expect(up(to), "a shard is repaired before it is balanced").toBe(to.length);
  };
  const settle = (what) => {
    const [wasFitting, counts] = [
      fleet.running.every((node) => fleet.fillOf(node) <= 1),
      fleet.shardCounts.length,
    ];
    fleet.peak = 0;
    fleet.settle();
    const steps = fleet.shardCounts.slice(counts - 1);
    expect(new Set(steps).size, `${what}: shards ${steps}`).toBe(steps.length);
    if (!hasRoom(fleet, isAuto)) return;
    const fills = fleet.running.map((node) => fleet.fillOf(node));
    expect(Math.max(...fills), `${what}: overfilled at the end`).toBeLessThanOrEqual(1);
    if (wasFitting) expect(fleet.peak, `${what}: overfilled on the way`).toBeLessThanOrEqual(1);
    for (const voters of fleet.voters) expect(voters.filter((node) => fleet.isUp(node))).toHaveLength(3);
  };
  for (const share of [0.1, 0.2, 0.35, 0.5, 0.65, 0.8, 0.9, 1]) {
    const total = (share * percent * capacityOf(limits)) / 100;
    const groups = tags.map(({ position, percent: part }) => ({ position, bytes: (total * part) / 100 }));
    fleet.data = { groups, even: groups.reduce((left, { bytes }) => left - bytes, total) };
    settle(`growth to ${share}`);
  }
  for (const { kind, at, limit: bytes } of events) {
    const victim = fleet.running[at % fleet.running.length];
    if (kind === "replace-later") {
      const hadCopies = hasAllCopies(fleet) && fleet.running.every((node) => fleet.fillOf(node) <= 0.9);
      // Fewer copies are the right outcome of the stop, so the properties apply only after the join.
      const { onMove } = fleet;
      fleet.onMove = () => {};
      fleet.stop(victim);
      fleet.settle().onMove = onMove;
      fleet.join(0.97 * fleet.machines.get(victim).limit);
      settle(kind);
      if (hadCopies) expect(hasAllCopies(fleet), "a nearly equal machine restores all copies").toBe(true);
      continue;
    }
    if (kind === "crash-loop")
      for (let restart = 0; restart < 4; restart++) {
        const program = fleet.join(bytes);
        fleet.tick();
        fleet.crash(program);
      }
    if (kind === "join" || kind === "replace") fleet.join(bytes);
    if (kind === "join" || kind === "crash-loop" || fleet.running.length === 3) {
      settle(kind);
      continue;
    }
    const [predicted] = placementPlan(fleet.map, fleet.usage).fitsAfter([[victim]]);
    const wasFitting = fleet.running.every((node) => fleet.fillOf(node) <= 1);
    if (kind === "crash") fleet.crash(victim);
    else fleet.stop(victim);
    settle(kind);
    if (wasFitting && predicted.excess.bytes === 0)
      expect(fleet.peak, `${kind}: it was called safe`).toBeLessThanOrEqual(1);
  }
}

test(
  "plans end, keep fault tolerance, and overfill no machine while there is room",
  async () => {
    await fc.assert(fc.property(fleets, checkFleet), { numRuns: amount(25, 1_000), endOnFailure: true });
  },
  amount(120_000, 3_600_000),
);

test.each([
  [
    "as the data grows",
    {
      limits: [1000, 1000, 2000, 1500],
      shards: "auto",
      percent: 79,
      tags: [
        { position: 1114, percent: 1 },
        { position: 3750, percent: 1 },
        { position: 3024, percent: 6 },
        { position: 4023, percent: 3 },
        { position: 73, percent: 5 },
        { position: 74, percent: 1 },
        { position: 2, percent: 6 },
        { position: 3976, percent: 7 },
      ],
      events: [
        { kind: "stop", at: 324987805, limit: 2000 },
        { kind: "crash-loop", at: 1495910078, limit: 1000 },
        { kind: "stop", at: 1539813339, limit: 1000 },
      ],
      movesMax: 16,
      seed: 757947676,
    },
  ],
  [
    "after a join",
    {
      limits: [3960, 2000, 4000, 4000, 1000],
      shards: "auto",
      percent: 54,
      tags: [{ position: 3967, percent: 9 }],
      events: [
        { kind: "join", at: 2139706317, limit: 4000 },
        { kind: "crash-loop", at: 1460355574, limit: 4000 },
        { kind: "crash-loop", at: 1638273617, limit: 990 },
        { kind: "crash", at: 863660528, limit: 1980 },
      ],
      movesMax: 16,
      seed: 28,
    },
  ],
])("shards do not split and merge in turn %s", (_, fleet) => checkFleet(fleet));
