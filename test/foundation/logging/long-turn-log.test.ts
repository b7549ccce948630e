import { expect, test } from "vitest";
import { LongTurnLog } from "../../../src/foundation/logging/long-turn-log.ts";
import { HandClock } from "../../consensus/host/hand-clock.ts";

function opened(garbageMs = 0) {
  const clock = new HandClock();
  const lines: string[] = [];
  const log = new LongTurnLog({ clock, garbageMs: () => garbageMs, write: (line) => lines.push(line) });
  const note = (work: string, tookMs: number, times = 1): void =>
    log.note({ beganMs: clock.now, tookMs, work, times, workMs: tookMs - 1 });
  const pass = (ms: number): void => {
    clock.now += ms;
    clock.turn();
  };
  return { lines, log, note, pass };
}

test("a long turn is logged with what it was spent on", () => {
  const { lines, note, pass } = opened();
  note("command keys", 73);
  pass(100);
  expect(lines).toEqual(["event loop blocked for 73 ms: 72 ms in command keys"]);
});

test("how much of it was garbage collection is said, and how many equal requests took it", () => {
  const { lines, note, pass } = opened(40);
  note("command get", 61, 17);
  pass(100);
  expect(lines).toEqual([
    "event loop blocked for 61 ms: 60 ms in 17 x command get, 40 ms for garbage collection",
  ]);
});

test("there is a line every ten seconds at most, about the longest, with the number of the others", () => {
  const { lines, note, pass } = opened();
  note("command keys", 73);
  pass(100);
  for (const ms of [60, 200, 70]) note(`GET /${ms}`, ms);
  pass(9_900);
  expect(lines).toHaveLength(1);
  pass(100);
  expect(lines.slice(1)).toEqual(["event loop blocked for 200 ms: 199 ms in GET /200; 2 more long turns"]);
  pass(60_000);
  expect(lines).toHaveLength(2);
});

test("nothing is left out when the node ends", () => {
  const { lines, log, note } = opened();
  note("command keys", 73);
  log.close();
  log.close();
  expect(lines).toHaveLength(1);
});
