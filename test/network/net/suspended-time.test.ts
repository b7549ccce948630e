import { expect, test } from "vitest";
import { SuspendedTime } from "../../../src/network/net/suspended-time.ts";

test.each([
  ["a suspend", { monotonic: 10, wall: 60_010, uptime: 60_010 }, 59_000],
  ["a step of the wall clock", { monotonic: 10, wall: 60_010, uptime: 10 }, 0],
  ["a pause that the monotonic clock counts", { monotonic: 60_000, wall: 60_000, uptime: 60_000 }, 0],
  ["a step of the uptime alone", { monotonic: 10, wall: 10, uptime: 60_010 }, 0],
  ["a jump without a readable uptime", { monotonic: 10, wall: 60_010, uptime: Number.NaN }, 0],
])("%s adds only the time that both clocks confirm", (_, after, expectedMs) => {
  let now = { monotonic: 0, wall: 0, uptime: 0 };
  const suspended = new SuspendedTime(() => now.monotonic, {
    wallMs: () => 1e12 + now.wall,
    uptimeMs: () => 5e6 + now.uptime,
  });
  now = after;
  expect(suspended.totalMs(now.monotonic)).toBe(expectedMs);
  now = { ...after, monotonic: after.monotonic + 10, wall: 0 };
  expect(suspended.totalMs(now.monotonic)).toBe(expectedMs);
});
