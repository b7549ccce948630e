import { expect, test } from "vitest";
import { bootNonce, nodeId } from "../../../../src/foundation/base/ids.ts";
import {
  type ClockReading,
  marksFrom,
  provenTime,
} from "../../../../src/requests/replica/clocks/elapsed-time.ts";

const HOUR = 3_600_000;
const MARKED_AT = 50_000;
const DOWN = 60_000;
/** The wall clocks disagree all the time. */
const SKEWS = [0, 5 * HOUR, -2 * HOUR];

function reading(at: number, life: number, monotonicMs: number, realMs: number): ClockReading {
  const [node, boot] = [nodeId(`${at + 1}`.padStart(16, "0")), bootNonce(`${life}${at}`.padStart(16, "0"))];
  return { node, boot, monotonicMs, wallMs: 1e12 + realMs + (SKEWS[at] ?? 0), askedMs: 0, answeredMs: 0 };
}

const MARKS = marksFrom(
  SKEWS.map((_, at) => reading(at, 1, 700, 0)),
  MARKED_AT,
  0,
);

test.each([
  { clocks: "three right clocks", jumps: [0, 0, 0], elapsed: DOWN, isFinal: true },
  { clocks: "two right clocks", jumps: [0, 0], elapsed: DOWN, isFinal: true },
  { clocks: "one of three ahead", jumps: [HOUR, 0, 0], elapsed: DOWN, isFinal: true },
  { clocks: "one of three behind", jumps: [0, -DOWN / 2, 0], elapsed: DOWN, isFinal: true },
  { clocks: "one of two ahead", jumps: [HOUR, 0], elapsed: DOWN, isFinal: false },
  { clocks: "one of two before its mark", jumps: [-HOUR, 0], elapsed: DOWN, isFinal: false },
  { clocks: "one of two a little behind", jumps: [-DOWN / 2, 0], elapsed: DOWN / 2, isFinal: false },
  { clocks: "one clock of three voters", jumps: [0], elapsed: null, isFinal: false },
  { clocks: "all before their marks", jumps: [-HOUR, -HOUR, -HOUR], elapsed: null, isFinal: true },
])("after a restart of all nodes, $clocks prove $elapsed ms", ({ jumps, elapsed, isFinal }) => {
  const readings = jumps.map((jumpMs, at) => reading(at, 2, 10, DOWN + jumpMs));
  expect(provenTime(MARKS, readings, 0, 3)).toEqual({
    machineMs: elapsed === null ? null : MARKED_AT + elapsed,
    isFinal,
  });
});

test("a process that kept running outweighs all wall clocks", () => {
  const readings = [reading(0, 2, 10, HOUR), reading(1, 2, 10, HOUR), reading(2, 1, 700 + DOWN, HOUR)];
  expect(provenTime(MARKS, readings, 0, 3)).toEqual({ machineMs: MARKED_AT + DOWN, isFinal: true });
});

test("the only voter trusts its own wall clock", () => {
  expect(provenTime(MARKS, [reading(0, 2, 10, DOWN)], 0, 1).machineMs).toBe(MARKED_AT + DOWN);
});

test("slow answers prove less time, never more", () => {
  // Each clock is read 200 ms into a round trip of 500 ms.
  const marks = marksFrom([{ ...reading(0, 1, 200, 200), answeredMs: 500 }], MARKED_AT, 500);
  const later = { ...reading(0, 2, 0, DOWN + 200), answeredMs: 500 };
  const elapsed = (provenTime(marks, [later], 500, 1).machineMs ?? 0) - MARKED_AT;
  expect(elapsed).toBeLessThanOrEqual(DOWN);
  expect(elapsed).toBeGreaterThan(DOWN - 510);
});

test("a leader whose wall clock is wrong does not date the keys by it", () => {
  const readings = [HOUR, 0, 0].map((wallMs, at) => ({ ...reading(at, 1, 0, 0), wallMs: 1e12 + wallMs }));
  expect(marksFrom(readings, MARKED_AT, 0).epochMs).toBe(1e12 - MARKED_AT);
});
