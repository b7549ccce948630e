// @tier main-compute
import { describe, expect, test } from "vitest";
import { stopVerdict } from "../../../src/control/status/health/safe-to-stop.ts";
import { FleetSnapshot } from "../../../src/fleet/cluster/fleet-snapshot.ts";
import { LIMITS, ModelFleet } from "./model-fleet.ts";

function filled(bytes, shards, { evicts = false, preset = null, limits = [1_000, 1_000, 1_000] } = {}) {
  const isAuto = shards === "auto";
  const fleet = new ModelFleet(limits, isAuto ? 1 : shards, { limits: isAuto ? LIMITS : null, preset });
  fleet.evicts = evicts;
  fleet.data.even = bytes;
  return fleet.settle();
}

const fewestCopies = (fleet) =>
  Math.min(...fleet.settle().voters.map((row) => row.filter((node) => fleet.running.includes(node)).length));

/** Plays `steps`, such as "join settle stop". The oldest machine is the one that stops or crashes. */
function play(fleet, steps, limit) {
  for (const step of steps.split(" "))
    if (step === "join") fleet.join(limit);
    else if (step === "settle") fleet.settle();
    else fleet[step](fleet.running[0]);
  return fleet;
}

describe.each([1, 16, "auto"])("with %s shards", (shards) => {
  describe.each([
    "stop settle join",
    "crash settle join",
    "join stop",
    "join settle stop",
    "join settle crash",
    "join join settle stop stop",
    "join join settle stop settle stop",
  ])("after %s", (steps) => {
    test.each([
      ["a full cache", 995, true],
      ["a store at 90 percent", 900, false],
      ["a store at 94 percent", 940, false],
    ])("%s has three copies on slightly smaller machines", (_, bytes, evicts) => {
      const fleet = filled(bytes, shards, { evicts });
      for (const limit of [990, 965, 980]) {
        expect(fewestCopies(play(fleet, steps, limit)), `limit ${limit}`).toBe(3);
        if (evicts) fleet.data.even = Math.min(fleet.data.even, limit);
        else expect(fleet.peak).toBeLessThan(0.99);
        fleet.settle();
      }
    });
  });

  test("a store gets no copy that would make it refuse writes", () => {
    const fleet = play(filled(970, shards), "stop settle join", 965);
    expect(fewestCopies(fleet)).toBe(2);
    expect(fleet.peak).toBeLessThan(0.99);
  });

  test("a machine without room for third copies does not prevent second ones", () => {
    const fleet = filled(920, shards, { limits: [1_000] });
    for (const limit of [990, 10]) fleet.join(limit);
    expect(fewestCopies(fleet)).toBe(2);
  });
});

test.each([
  ["evicts for its copies with the preset", "cache", [1_200], 3],
  ["keeps its keys without the preset", null, [1_200], 2],
  ["keeps its keys if it was emptied meanwhile", "cache", [100, 1_200], 2],
])("a full cache that has grown into a fourth machine and loses it %s", (_, preset, sizes, copies) => {
  const fleet = play(filled(995, 16, { evicts: true, preset }), "join settle", 980);
  for (const bytes of sizes) {
    fleet.data.even = bytes;
    fleet.settle();
  }
  expect(fewestCopies(play(fleet, "stop"))).toBe(copies);
});

describe.each([1, 16])("a full cache of %i shards with a replacement of half the size", (shards) => {
  const reasons = ({ map, usage, running }, isExpectedBack) =>
    running.map((node) => stopVerdict(new FleetSnapshot({ map, usage }), node, isExpectedBack).reason);

  test("may stop only that replacement while it has all copies", () => {
    const fleet = play(filled(995, shards, { evicts: true }), "join settle", 500);
    expect(reasons(fleet, false)).toEqual([...Array(3).fill(expect.stringMatching(/lack a copy/)), null]);
  });

  test.each([false, true])("may not go down to one copy, with disks: %s", (hasDisks) => {
    const fleet = play(filled(995, shards, { evicts: true }), "stop settle join settle", 500);
    expect(reasons(fleet, hasDisks)).toEqual([
      ...Array(2).fill(expect.stringMatching(/left with one/)),
      null,
    ]);
  });
});
