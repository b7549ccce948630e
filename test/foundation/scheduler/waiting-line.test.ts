import { expect, test } from "vitest";
import { WaitingLine } from "../../../src/foundation/scheduler/waiting-line.ts";

/** Returns what becomes of four requests that have waited for `waitedMs`, when one at a time may start. */
function outcomesAfter(waitedMs, fieldsOf = (_name) => ({})) {
  const line = new WaitingLine({ nowMs: () => waitedMs, defer() {} });
  const outcomes = [];
  let isFree = false;
  for (const name of "abcd")
    line.waiters.add({
      sinceMs: 0,
      fits: (isFirst) => isFirst && isFree,
      start() {
        isFree = false;
        outcomes.push(name);
      },
      drop: (outcome) => outcomes.push(`${name} ${outcome}`),
      ...fieldsOf(name),
    });
  while (line.waiters.size > 0) {
    isFree = true;
    line.advance();
  }
  return outcomes.join(", ");
}

const write = (name) => ({ writeTimeoutMs: 5_000, hasLeft: name === "b" });

test.for([
  ["the oldest goes first", 1_000, undefined, "a, b, c, d"],
  ["the newest goes first after a long wait", 3_000, undefined, "d, c, b, a"],
  [
    "the newest goes first after a cancellation",
    1_000,
    (name) => ({ hasLeft: name === "b" }),
    "b cancelled, d, c, a",
  ],
  ["a patient request gets every other start", 11_000, undefined, "a, d, b, c"],
  [
    "a request is refused before its timeout",
    800,
    (name) => (name === "c" ? { timeoutMs: 1_000 } : {}),
    "c refused, a, b, d",
  ],
  ["writes keep their order, and outlive their clients", 4_000, write, "a, b, c, d"],
  ["a write of a departed client is dropped after the request timeout", 6_000, write, "b cancelled, a, c, d"],
])("%s", ([, waitedMs, fieldsOf, expected]) => {
  expect(outcomesAfter(waitedMs, fieldsOf)).toBe(expected);
});
