import { describe, expect, test } from "vitest";
import { FleetSnapshot } from "../../../src/fleet/cluster/fleet-snapshot.ts";
import { ModelFleet } from "./model-fleet.ts";

/** Equal machines in the given zones, each `percent` full. */
function filled(zones, percent, { evicts = false, shards = 16 } = {}) {
  const machines = [...zones].map((zone) => ({ limit: 1_600, zone }));
  const fleet = new ModelFleet(machines, shards, { limits: null });
  fleet.evicts = evicts;
  fleet.data.even = (16 * percent * zones.length) / 3;
  return fleet.settle();
}

function loseZone(fleet, lost) {
  for (const { nodeId, zone } of fleet.map.members) if (zone === lost) fleet.crash(nodeId);
  // This outlasts every timeout of the cluster.
  fleet.settle().nowMs += 3_600_000;
  return fleet.settle();
}

const copies = (fleet) => fleet.voters.map((voters) => voters.filter((node) => fleet.isUp(node)).length);
const missing = ({ map, usage }) => new FleetSnapshot({ map, usage }).missingCopies;

describe.each([true, false])("with eviction %s", (evicts) => {
  test.each([
    [66, 16],
    [75, 2],
    [75, 64],
    [85, 16],
  ])(
    "a zone outage at %i percent and %i shards leaves room for writes, and is reported",
    (percent, shards) => {
      const fleet = loseZone(filled("abcabc", percent, { evicts, shards }), "c");
      expect(fleet.peak).toBeLessThanOrEqual(Math.max(80, percent) / 100);
      expect(fleet.voters.every(({ length }) => length === 3)).toBe(true);
      const lacking = copies(fleet).filter((count) => count === 2).length;
      const bytes = Math.ceil((lacking * fleet.data.even) / shards);
      expect(missing(fleet)).toEqual({ shards: lacking, copies: lacking, bytes, keys: bytes });

      for (const zone of "cc") fleet.join({ limit: 1_600, zone });
      expect(copies(fleet.settle())).toEqual(Array(shards).fill(3));
      expect(fleet.peak).toBeLessThanOrEqual(0.95);
      expect(missing(fleet)).toBeNull();
    },
  );

  test("a repair does not count on a machine that is down, but still within its grace", () => {
    const fleet = filled("abcabc", 75, { evicts });
    const [first, second] = fleet.map.members.filter(({ zone }) => zone === "c");
    const { usage } = fleet;
    // The leader keeps the last limit that a member has reported.
    Object.defineProperty(fleet, "usage", {
      get: () => ({ ...Reflect.get(ModelFleet.prototype, "usage", fleet), machines: usage.machines }),
    });
    fleet.crash(first.nodeId);
    fleet.tick();
    fleet.tick();
    fleet.crash(second.nodeId);
    expect(fleet.settle().peak).toBeLessThanOrEqual(0.8);
  });

  test("a zone outage is repaired if all copies fit", () => {
    expect(copies(loseZone(filled("abcabc", 60, { evicts }), "c"))).toEqual(Array(16).fill(3));
  });

  test("a machine that leaves overfills no other", () => {
    const fleet = filled("aaaa", 84, { evicts });
    fleet.stop(fleet.running[0]);
    expect(fleet.settle().peak).toBeLessThanOrEqual(0.9);
    expect(missing(fleet).copies).toBe(12);
  });

  test.each([
    ["aaa", 97, 1],
    ["aaa", 101, 16],
    ["aaaa", 99, 16],
  ])("an equal machine replaces one of %s at %i percent", (zones, percent, shards) => {
    const fleet = filled(zones, percent, { evicts, shards });
    fleet.crash(fleet.running[0]);
    fleet.join({ limit: 1_600, zone: "a" });
    expect(copies(fleet.settle())).toEqual(Array(shards).fill(3));
  });
});

test("a full fleet regains its copies only while its policy evicts", () => {
  const fleet = loseZone(filled("abcabc", 99), "c");
  expect(copies(fleet)).toEqual(Array(16).fill(2));
  fleet.evicts = true;
  expect(copies(fleet.settle())).toEqual(Array(16).fill(3));
});

test("a full cache keeps its copies when a machine is added before another leaves", () => {
  const fleet = filled("aaa", 99, { evicts: true });
  fleet.join({ limit: 1_600, zone: "a" });
  fleet.settle().stop(fleet.running[0]);
  expect(copies(fleet.settle())).toEqual(Array(16).fill(3));
});

test("the last copy of a shard is kept even beyond a limit", () => {
  const fleet = filled("aaa", 75);
  for (const node of fleet.running) fleet.stop(node);
  const small = fleet.join({ limit: 1_000, zone: "a" });
  expect(fleet.settle().voters).toEqual(Array(16).fill([small]));
});
