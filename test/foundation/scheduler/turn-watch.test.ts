import { expect, test } from "vitest";
import { type LongTurn, TurnWatch } from "../../../src/foundation/scheduler/turn-watch.ts";
import { HandClock } from "../../consensus/host/hand-clock.ts";

const LIMIT_MS = 50;

function watched(limitMs = LIMIT_MS) {
  const clock = new HandClock();
  const long: LongTurn[] = [];
  const turns = new TurnWatch(clock, limitMs, (turn) => long.push(turn));
  const work = (kind: string, name: string, tookMs: number): void => {
    turns.begins(kind, name);
    clock.now += tookMs;
  };
  return { clock, long, turns, work };
}

test("a turn that took longer than the limit is told with its longest piece of work", () => {
  const { clock, long, turns, work } = watched();
  clock.now = 1_000;
  work("command", "get", 1);
  work("command", "keys", 70);
  work("command", "set", 2);
  clock.turn();
  expect(long).toEqual([{ beganMs: 1_000, tookMs: 73, work: "command keys", times: 1, workMs: 70 }]);
  expect(turns.count).toBe(1);
});

test("many short pieces of work make a long turn, too", () => {
  const { clock, long, work } = watched();
  work("command", "set", 2);
  for (let at = 0; at < 60; at++) work("command", "get", 1);
  clock.turn();
  expect(long).toMatchObject([{ tookMs: 62, work: "command get", times: 60, workMs: 60 }]);
});

test("what lies in different turns is not added up, nor is the time in which there was nothing to do", () => {
  const { clock, long, turns, work } = watched();
  for (let at = 0; at < 10; at++) {
    work("command", "get", LIMIT_MS);
    clock.turn(10 * LIMIT_MS);
  }
  expect(long).toEqual([]);
  expect(turns.count).toBe(0);
});

test("deferred work ends with its call, whether the turn had begun before or not", () => {
  const { clock, long, turns, work } = watched();
  const deferred = (tookMs: number): void => {
    turns.beginsDeferred();
    work("apply", "", tookMs);
    turns.endsDeferred();
  };
  deferred(60);
  expect(long).toMatchObject([{ tookMs: 60, work: "apply" }]);
  clock.now += 1_000;
  work("command", "get", 30);
  deferred(30);
  clock.turn();
  expect(long.slice(1)).toMatchObject([{ tookMs: 60, workMs: 30 }]);
  clock.now += 1_000;
  work("command", "get", 1);
  clock.turn();
  expect(long).toHaveLength(2);
});

test("a piece of work that turned out to be long may get a more exact name", () => {
  const { clock, long, turns, work } = watched();
  work("apply", "", 1);
  expect(turns.isNotable).toBe(false);
  clock.now += LIMIT_MS;
  expect(turns.isNotable).toBe(true);
  turns.rename("clear");
  clock.turn();
  expect(long).toMatchObject([{ work: "apply clear" }]);
});

test("a limit of 0 watches nothing", () => {
  const { clock, long, turns, work } = watched(0);
  work("command", "keys", 1_000);
  expect(turns.isNotable).toBe(false);
  clock.turn();
  expect(long).toEqual([]);
});

test("time between the node's callbacks is attributed to the program around it, and interrupts no count", () => {
  const clock = new HandClock();
  const long: LongTurn[] = [];
  const afterCallback = [];
  const turns = new TurnWatch(
    clock,
    LIMIT_MS,
    (turn) => long.push(turn),
    (callback) => afterCallback.push(callback),
  );
  const callback = (kind: string, tookMs: number, outsideMs: number): void => {
    turns.begins(kind, "");
    clock.now += tookMs;
    afterCallback.pop()();
    clock.now += outsideMs;
  };
  callback("raft", 2, 700);
  clock.turn();
  for (let at = 0; at < 30; at++) callback("command", 2, 1);
  clock.turn();
  expect(long).toMatchObject([
    { tookMs: 702, work: "code outside Crema, such as the application", workMs: 700 },
    { tookMs: 90, work: "command", times: 30, workMs: 60 },
  ]);
});
