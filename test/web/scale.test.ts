import { expect, test } from "vitest";
import { axisTop } from "../../web/scale.ts";

test.each([
  [0, false, 1],
  [0.37, false, 0.4],
  [1_000, false, 1_000],
  [8_100, false, 10_000],
  [250 * 2 ** 20, true, 300 * 2 ** 20],
  [1_010 * 2 ** 20, true, 2 ** 30],
])("the axis for %d (bytes: %s) ends at %d", (highest, isBytes, top) => {
  expect(axisTop(highest, isBytes)).toBeCloseTo(top);
});
