import { expect, test } from "vitest";
import { Listening } from "../../../../src/fleet/cluster/founding/listening.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

test("the moment ends after its time", async () => {
  const clock = new VirtualClock();
  const listening = new Listening(clock, 1_000);
  await clock.runFor(999);
  expect(listening.isOver).toBe(false);
  await clock.runFor(1);
  expect(listening.isOver).toBe(true);
  await listening.over;
});

test("of a process that stood still not much of it has passed: what arrived has yet to be read", async () => {
  const clock = new VirtualClock();
  const process = clock.process();
  const listening = new Listening(process, 1_000);
  await clock.runFor(300);
  process.pause();
  await clock.runFor(10_000);
  process.resume();
  await clock.runFor(500);
  expect(listening.isOver).toBe(false);
  await clock.runFor(500);
  expect(listening.isOver).toBe(true);
});

test("where there is nothing to listen for it is over before it begins", () => {
  expect(new Listening(new VirtualClock(), 0).isOver).toBe(true);
});
