import { expect, test } from "vitest";
import { shardModeChange } from "../../../../src/fleet/cluster/settings/shard-mode.ts";
import { GrowthPace, layoutToRelieve } from "../../../../src/requests/replica/capacity/growth-pace.ts";

const HELD = { bytes: 0, entries: 0 };

test("writers that are ahead of the pace wait, but not for a replica that has arrived", () => {
  const pace = new GrowthPace();
  const allowedFill = (fill, nowMs) => fill * pace.allowedGrowth(fill, HELD, "2 6", nowMs);
  expect(allowedFill(0.5, 0)).toBeCloseTo(0.625);
  expect(allowedFill(0.64, 100)).toBeLessThan(0.64);
  expect(allowedFill(0.85, 200)).toBeCloseTo(0.85);
  expect(allowedFill(0.85, 300)).toBeGreaterThan(0.85);
});

test("a node that holds all parents of a merge is paced, although the map still lists their children elsewhere", () => {
  const { name, value } = shardModeChange("auto");
  const map = {
    members: [..."abcdef"].map((nodeId) => ({ nodeId, state: "alive", weight: 1 })),
    shards: ["abc", "abd", "cef", "def"].map((row) => ({ wanted: [...row] })),
    shardCount: 4,
    replicationFactor: 3,
    settings: {},
    shared: { restore: new Map([[name, value]]) },
  };
  expect(layoutToRelieve(map, "a", 2, false)).toBeNull();
  expect(layoutToRelieve({ ...map, split: { target: 2, mergePhase: "halving" } }, "a", 2, false)).toBe("4 6");
});

test.each([
  [4, false, "1 4"],
  [4, true, null],
  [5, true, "1 5"],
])(
  "%i machines with one shard, evicting: %s, are paced only if a split will come",
  (count, evicts, layout) => {
    const { name, value } = shardModeChange("auto");
    const map = {
      members: [..."abcde".slice(0, count)].map((nodeId) => ({ nodeId, state: "alive", weight: 1 })),
      shards: [{ wanted: [..."abc"] }],
      shardCount: 1,
      replicationFactor: 3,
      settings: {},
      shared: { restore: new Map([[name, value]]) },
    };
    expect(layoutToRelieve(map, "a", 1, evicts)).toBe(layout);
  },
);
