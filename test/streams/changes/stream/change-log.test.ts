import { expect, test } from "vitest";
import { BacklogMemory, ChangeLog } from "../../../../src/streams/changes/stream/change-log.ts";

const mark = (sequence: number) => ({ sequence, check: sequence });

test("large entries are a gap for ordinary consumers, and are kept for backups within a size and a time", () => {
  const timers = new Set<() => void>();
  const setTimer = (_ms: number, fire: () => void) =>
    timers.add(fire) && { cancel: () => timers.delete(fire) };
  const memory = new BacklogMemory(100_000, { setTimer });
  const log = new ChangeLog(memory, mark(0));
  const oldestHeld = (takesLarge: boolean) =>
    [0, 1, 2, 3, 4, 5].find((at) => log.statusOf(mark(at), takesLarge) === "held");
  const large = { bytes: 1_000_000 };
  log.append(mark(1), Uint8Array.of(1));
  log.appendLarge(mark(2), large);
  log.append(mark(3), Uint8Array.of(3));
  log.appendLarge(mark(4), large);
  expect([oldestHeld(false), oldestHeld(true)]).toEqual([4, 0]);
  expect(
    [0, 1, 2, 3].map((at) => log.largeAfter(at) ?? [...Buffer.concat(log.framesAfter(at, 100))]),
  ).toEqual([[1], large, [3], large]);
  log.appendLarge(mark(5), large);
  expect([oldestHeld(false), oldestHeld(true)]).toEqual([5, 2]);
  for (const fire of timers) fire();
  expect([oldestHeld(true), memory.bytes, timers.size]).toEqual([5, 0, 0]);
});

test("a large entry that is being read outlasts its time, and the writes to other shards", () => {
  const timers = [];
  const memory = new BacklogMemory(100_000, {
    setTimer: (_ms, fire) => timers.push(fire) && { cancel() {} },
  });
  const [log, other] = [new ChangeLog(memory, mark(0)), new ChangeLog(memory, mark(0))];
  const large = { bytes: 1_000_000, wasRead: false };
  log.appendLarge(mark(1), large);
  large.wasRead = true;
  for (let at = 1; at <= 50; at++) other.append(mark(at), new Uint8Array(10_000));
  timers.shift()();
  expect(log.statusOf(mark(0), true)).toBe("held");
  timers.shift()();
  expect(log.statusOf(mark(0), true)).toBe("compacted");
});
