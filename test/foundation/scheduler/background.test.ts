import { expect, test } from "vitest";
import { Background } from "../../../src/foundation/scheduler/background.ts";
import { HandClock } from "../../consensus/host/hand-clock.ts";

/** Steps that take `stepMs` each, and when they were done. */
function stepsOf(clock: HandClock, background: Background, count: number, stepMs: number): number[] {
  const doneAt: number[] = [];
  for (let number = 0; number < count; number++) {
    background.queue("a job", () => {
      doneAt.push(Number(clock.now.toFixed(3)));
      clock.now += stepMs;
    });
  }
  return doneAt;
}

test("steps are done in their order, one in a turn, and none from within the call that queues it", () => {
  const clock = new HandClock();
  const background = new Background(clock);
  const done: string[] = [];
  background.queue("a job", () => {
    done.push("a");
    background.queue("a job", () => done.push("c"));
  });
  background.queue("a job", () => done.push("b"));
  expect(done).toEqual([]);
  for (const expected of [["a"], ["a", "b"], ["a", "b", "c"], ["a", "b", "c"]]) {
    clock.turn();
    expect(done).toEqual(expected);
  }
  background.queue("a job", () => done.push("d"));
  clock.turn();
  expect(done).toEqual(["a", "b", "c", "d"]);
});

test("after a turn with a step three turns like it pass without one", () => {
  const clock = new HandClock();
  const doneAt = stepsOf(clock, new Background(clock), 3, 1);
  for (let turn = 0; turn < 100; turn++) clock.turn(turn % 2 === 0 ? 3 : 0.5);
  const [first = 0, second = 0, third = 0] = doneAt;
  expect(first).toBe(0);
  // 1 ms of its own and 3 of others.
  expect(second).toBeGreaterThanOrEqual(4 + 12);
  expect(second).toBeLessThan(4 + 12 + 4);
  expect(third - second).toBeGreaterThanOrEqual(1.5 * 4);
});

test("rests that are too short for a timer are saved up", () => {
  const clock = new HandClock();
  const doneAt = stepsOf(clock, new Background(clock), 5, 0.2);
  for (let turn = 0; turn < 500; turn++) clock.turn(turn === 0 || doneAt.length === 5 ? 0 : 0.01);
  const gaps = doneAt.slice(1).map((at, index) => at - (doneAt[index] as number));
  expect(doneAt).toHaveLength(5);
  expect(gaps.filter((gap) => gap < 0.5).length).toBeGreaterThanOrEqual(2);
  expect(gaps.filter((gap) => gap > 1).length).toBeGreaterThanOrEqual(1);
  // A quarter of the time at most, over all.
  expect((doneAt.at(-1) as number) / 5).toBeGreaterThan(0.5);
});

test("a rest ends after 25 ms, however long turns are, and a long turn lets more steps into the next", () => {
  const clock = new HandClock();
  const doneAt = stepsOf(clock, new Background(clock), 6, 0.5);
  clock.turn(39.5);
  expect(doneAt).toEqual([0]);
  clock.turn(25);
  clock.turn();
  // A tenth of 40 ms: eight steps would fit.
  expect(doneAt).toEqual([0, 65, 65.5, 66, 66.5, 67]);
});

test("who hurries does not rest", () => {
  const clock = new HandClock();
  const background = new Background(clock);
  const doneAt = stepsOf(clock, background, 3, 1);
  clock.turn(3);
  background.hurry();
  clock.turn(3);
  clock.turn();
  expect(doneAt).toEqual([0, 4, 8]);
});

/** Runs urgent steps of 0.25 ms for ten seconds, while others take `othersMs` of each turn. Returns their share, and the longest run in a turn. */
function urgentBeside(othersMs: number) {
  const clock = new HandClock();
  const background = new Background(clock);
  let [stepsMs, longestMs] = [0, 0];
  const step = (): void => {
    clock.now += 0.25;
    stepsMs += 0.25;
    background.queueUrgent("a repair", step);
  };
  background.queueUrgent("a repair", step);
  while (clock.now < 10_000) {
    const beforeMs = stepsMs;
    clock.turn(othersMs);
    longestMs = Math.max(longestMs, stepsMs - beforeMs);
  }
  return { share: stepsMs / clock.now, longestMs };
}

test("urgent steps do not rest while turns are short, and delay a turn by one step", () => {
  expect(urgentBeside(0)).toEqual({ share: 1, longestMs: 0.25 });
  expect(urgentBeside(0.75)).toEqual({ share: 0.25, longestMs: 0.25 });
});

test.for([2, 5, 20])("urgent steps keep about a tenth of the time beside turns of %d ms", (othersMs) => {
  const { share } = urgentBeside(othersMs);
  expect(share).toBeGreaterThan(0.08);
  expect(share).toBeLessThan(0.14);
});

test("urgent steps rest for three times what a turn took beyond a millisecond", () => {
  const clock = new HandClock();
  const background = new Background(clock);
  const doneAt: number[] = [];
  for (let number = 0; number < 2; number++)
    background.queueUrgent("a repair", () => {
      doneAt.push(clock.now);
      clock.now += 0.5;
    });
  clock.turn(2.5);
  for (let turn = 0; turn < 20; turn++) clock.turn(0.5);
  expect(doneAt).toEqual([0, 3 + 6]);
});
