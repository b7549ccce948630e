import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  cutOfCrowdedLog,
  cutOfLog,
  type TailedLog,
  type TailLimits,
} from "../../../src/consensus/host/log-tail.ts";

const LIMITS: TailLimits = {
  logEntriesMax: 1_000,
  logBytesMax: 16_000,
  logBytesMin: 2_000,
  logEntriesMin: 16,
};
const needing = (...indexes: number[]) => ({ neededAfter: () => Math.min(...indexes) });
const NOBODY = needing();
const ALL = Number.POSITIVE_INFINITY;

/** A log of `kept` entries of 10 bytes from index 101 on, all applied. */
function logOf(kept: number, heldByAll = ALL, entryBytes = 10): TailedLog {
  return { firstIndex: 101, applied: 100 + kept, logBytes: kept * entryBytes, heldByAll };
}

describe("a tail that nobody is known to need", () => {
  test("stays while it is short, and is halved beyond", () => {
    expect(cutOfLog(logOf(200), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(201), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(301 - 100);
  });

  test("may be as long as a sixteenth of the machine, up to the limit", () => {
    expect(cutOfLog(logOf(400), { sizeBytes: 64_000 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(401), { sizeBytes: 64_000 }, NOBODY, LIMITS)).toBe(501 - 200);
    expect(cutOfLog(logOf(401), { sizeBytes: 1e9 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(900, ALL, 18), { sizeBytes: 1e9 }, NOBODY, LIMITS)).toBe(1_000 - 450);
  });

  test("has so many entries at most, however small they are", () => {
    expect(cutOfLog(logOf(1_000, ALL, 1), { sizeBytes: 1e9 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(1_001, ALL, 1), { sizeBytes: 1e9 }, NOBODY, LIMITS)).toBe(1_101 - 500);
  });
});

// A follower may lead next, and whoever lacks the last values then would need a snapshot before it could acknowledge anything.
test("a few entries stay, however large, within the limits", () => {
  expect(cutOfLog(logOf(1, ALL, 3_000), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
  expect(cutOfLog(logOf(16, ALL, 1_000), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
  expect(cutOfLog(logOf(22, ALL, 500), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(122 - 16);
  expect(cutOfLog(logOf(16, ALL, 1_001), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(116 - 8);
});

describe("what a member lacks", () => {
  test("stays up to the limit, and no further", () => {
    expect(cutOfLog(logOf(800, 90), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(800, 102, 20), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(801, 90, 20), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(901 - 400);
    expect(cutOfLog(logOf(1_001, 90, 1), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(1_101 - 500);
  });

  test("does not keep what it has, once that is worth a cut", () => {
    expect(cutOfLog(logOf(800, 299), { sizeBytes: 0 }, NOBODY, LIMITS)).toBeNull();
    expect(cutOfLog(logOf(800, 300), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(300);
    expect(cutOfLog(logOf(800, 700), { sizeBytes: 0 }, NOBODY, LIMITS)).toBe(900 - 400);
  });
});

test("the entries of a member that catches up stay beyond all limits, and those before them go once that is worth a cut", () => {
  expect(cutOfLog(logOf(40_000, ALL, 30), { sizeBytes: 0 }, needing(150), LIMITS)).toBeNull();
  expect(cutOfLog(logOf(40_000, ALL, 30), { sizeBytes: 0 }, needing(10_100), LIMITS)).toBe(10_100);
  expect(cutOfLog(logOf(40_000, ALL, 30), { sizeBytes: 0 }, needing(40_000), LIMITS)).toBe(40_100 - 500);
});

test("whatever is asked: only what is applied is cut, and what is left is within the limits or needed", async () => {
  await fc.assert(
    fc.property(
      fc.record({
        kept: fc.integer({ min: 0, max: 6_000 }),
        entryBytes: fc.integer({ min: 1, max: 200 }),
        held: fc.option(fc.integer({ min: 0, max: 7_000 }), { nil: ALL }),
        machineBytes: fc.integer({ min: 0, max: 1_000_000 }),
        snapshots: fc.array(fc.integer({ min: 0, max: 7_000 }), { maxLength: 3 }),
      }),
      ({ kept, entryBytes, held, machineBytes, snapshots }) => {
        const log = logOf(kept, held, entryBytes);
        const to = cutOfLog(log, { sizeBytes: machineBytes }, needing(...snapshots), LIMITS);
        const tooMuch = kept > LIMITS.logEntriesMax || log.logBytes > LIMITS.logBytesMax;
        if (to === null) {
          if (tooMuch) expect(Math.min(...snapshots)).toBeLessThan(log.firstIndex + kept / 4);
          return;
        }
        expect(to).toBeGreaterThanOrEqual(log.firstIndex);
        expect(to).toBeLessThanOrEqual(Math.min(log.applied, ...snapshots));
        const left = log.applied - to;
        if (!tooMuch) expect(to).toBeLessThanOrEqual(Math.min(held, log.applied - 16));
        else if (snapshots.every((index) => index >= to + 1))
          expect(left).toBeLessThanOrEqual(500 + kept / 2);
      },
    ),
  );
});

test("a crowded node drops large entries, except those that a member or a snapshot needs", () => {
  expect(cutOfCrowdedLog(logOf(3, ALL, 4_000), NOBODY, LIMITS)).toBe(103);
  expect(cutOfCrowdedLog(logOf(3, 101, 4_000), NOBODY, LIMITS)).toBe(101);
  expect(cutOfCrowdedLog(logOf(3, ALL, 4_000), needing(100), LIMITS)).toBeNull();
  expect(cutOfCrowdedLog(logOf(400), NOBODY, LIMITS)).toBeNull();
});
