import { expect, test } from "vitest";
import { MixCounter } from "./mix.ts";

function countOf(period, successes) {
  const counter = new MixCounter(period);
  for (const number of successes) counter.add(number);
  return counter.count;
}

test("every request of a uniform workload counts", () => {
  expect(countOf(1, [0, 3, 4])).toBe(3);
});

test("requests in the offered proportions all count, whichever of them succeeded", () => {
  expect(countOf(2, [0, 2, 7, 9])).toBe(4);
});

test("reads do not make up for writes that failed", () => {
  expect(countOf(2, [0, 1, 3, 5, 7])).toBe(2);
  expect(countOf(4, [1, 2, 3, 5, 6, 7])).toBe(0);
});
