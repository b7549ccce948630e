import { expect, test } from "vitest";
import { GrowthPace } from "../../../src/replica/capacity/growth-pace.ts";

const HELD = { bytes: 0, entries: 0 };

test("writers that are ahead of the pace wait, but not for a replica that has arrived", () => {
  const pace = new GrowthPace();
  const allowedFill = (fill, nowMs) => fill * pace.allowedGrowth(fill, HELD, "2 6", nowMs);
  expect(allowedFill(0.5, 0)).toBeCloseTo(0.625);
  expect(allowedFill(0.64, 100)).toBeLessThan(0.64);
  expect(allowedFill(0.85, 200)).toBeCloseTo(0.85);
  expect(allowedFill(0.85, 300)).toBeGreaterThan(0.85);
});
