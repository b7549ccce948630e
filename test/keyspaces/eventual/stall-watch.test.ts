import { expect, test } from "vitest";
import { StallWatch } from "../../../src/keyspaces/eventual/stall-watch.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

test("a stall is reported right after it, to requests whose timeout it exceeded", async () => {
  const clock = new VirtualClock();
  const process = clock.process();
  const watch = new StallWatch(process);
  expect(watch.hasStalled(100)).toBe(false);
  await clock.runFor(3_100);
  expect(watch.hasStalled(100)).toBe(false);
  process.pause();
  await clock.runFor(2_000);
  expect(watch.hasStalled(1_000)).toBe(true);
  process.resume();
  await clock.runFor(10);
  expect([1_000, 5_000].map((timeoutMs) => watch.hasStalled(timeoutMs))).toEqual([true, false]);
  await clock.runFor(500);
  expect(watch.hasStalled(1_000)).toBe(false);
});
