import { expect, test } from "vitest";
import { shardModeChange } from "../../../../src/fleet/cluster/settings/shard-mode.ts";
import { GrowthPace, splitRelief } from "../../../../src/requests/replica/capacity/growth-pace.ts";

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
  expect(splitRelief(map, "a", 2).hasSpareMachines).toBe(false);
  expect(splitRelief({ ...map, split: { target: 2, mergePhase: "halving" } }, "a", 2).hasSpareMachines).toBe(
    true,
  );
});
