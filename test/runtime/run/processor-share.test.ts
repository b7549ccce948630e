import { expect, test } from "vitest";
import { processorShareMeter } from "../../../src/runtime/run/processor-share.ts";

function meterWith(quota) {
  const times = { usedMs: 0, busyMs: 0 };
  const share = processorShareMeter(() => ({ ...times }), quota);
  return (usedMs, busyMs) => {
    times.usedMs += usedMs;
    times.busyMs += busyMs;
    return share();
  };
}

test("a process that is throttled while it works has that share, until the throttling ends", () => {
  const after = meterWith(() => Number.POSITIVE_INFINITY);
  expect(after(100, 500)).toBe(0.2);
  expect([1, 2, 3, 4].map(() => after(120, 100)).at(-1)).toBe(1);
});

test("an idle process has the share of its quota, and notices when that changes", () => {
  let cores = 0.15;
  const after = meterWith(() => cores);
  expect([after(0, 0), after(5, 5)]).toEqual([0.15, 0.15]);
  cores = 4;
  expect(Array.from({ length: 10 }, () => after(5, 5)).at(-1)).toBe(1);
});
