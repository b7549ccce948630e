import { expect, test } from "vitest";
import { IDLE, Tasks } from "../../../src/foundation/scheduler/tasks.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

function started() {
  const clock = new VirtualClock();
  const tasks = new Tasks(clock);
  const startMs = clock.nowMs();
  const times: number[] = [];
  const taskWith = (delayMs: number) => () => {
    times.push(clock.nowMs() - startMs);
    return delayMs;
  };
  tasks.start();
  return { clock, tasks, times, taskWith };
}

test.each([
  ["a delay is rounded up to a step", 250, 750, [100, 400, 700]],
  ["an overdue task runs once per step", -1, 350, [100, 200, 300]],
  ["a task that is never woken still runs", Number.POSITIVE_INFINITY, 6_000, [100, 100 + IDLE]],
])("%s", async (_, delayMs, forMs, expected) => {
  const { clock, tasks, times, taskWith } = started();
  tasks.add(taskWith(delayMs));
  await clock.runFor(forMs);
  expect(times).toEqual(expected);
});

test("wake-ups run a sleeping task once, and leave intervals alone", async () => {
  const { clock, tasks, times, taskWith } = started();
  tasks.add(taskWith(IDLE));
  tasks.every(1_000, taskWith(0));
  await clock.runFor(450);
  tasks.wake();
  tasks.wake();
  await clock.runFor(1_000);
  expect(times).toEqual([100, 100, 500, 1_100]);
});

test("a wake-up from a task reaches the tasks that ran before it", async () => {
  const { clock, tasks, times, taskWith } = started();
  tasks.add(taskWith(IDLE));
  tasks.every(IDLE, () => tasks.wake());
  await clock.runFor(1_000);
  expect(times).toEqual([100, 200]);
});

test("no task runs after one has closed the node", async () => {
  const { clock, tasks, times, taskWith } = started();
  tasks.every(100, () => tasks.close());
  tasks.add(taskWith(0));
  await clock.runFor(1_000);
  expect(times).toEqual([]);
});
