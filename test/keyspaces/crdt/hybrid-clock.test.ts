import { describe, expect, it } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { DRIFT_MS_MAX, HybridClock } from "../../../src/keyspaces/crdt/hybrid-clock.ts";
import { compareStamps, STAMP_COUNT_MAX, type Stamp } from "../../../src/keyspaces/crdt/stamp.ts";
import { stamp, writer } from "./stamps.ts";

describe("a hybrid clock", () => {
  it("follows the wall clock", () => {
    const clock = new HybridClock(writer(1));
    expect(clock.next(1_000.7, null)).toEqual(stamp(1_000));
    expect(clock.next(1_000.9, null)).toEqual(stamp(1_000, 1));
    expect(clock.next(1_001, null)).toEqual(stamp(1_001));
  });

  it("gives later and later stamps while wall clocks step and others are heard", () => {
    for (let seed = 1; seed <= 30; seed++) {
      const random = new Random(seed, 1);
      const clock = new HybridClock(writer(1));
      let wallMs = 1_000_000;
      let last: Stamp = stamp(0);
      for (let step = 0; step < 100; step++) {
        wallMs += random.nextBetween(-5_000, 5_000);
        const heard = stamp(wallMs + random.nextBetween(-9_000, 9_000), random.nextBelow(9), 2);
        if (random.nextBelow(3) === 0 && clock.observe(heard, wallMs) && compareStamps(heard, last) > 0)
          last = heard;
        const next = clock.next(wallMs, null);
        expect(compareStamps(next, last)).toBeGreaterThan(0);
        expect(clock.read(wallMs)).toBeGreaterThanOrEqual(next.ms);
        last = next;
      }
    }
  });

  it("goes on when it has counted as far as it can within a millisecond", () => {
    const clock = new HybridClock(writer(1));
    clock.observe(stamp(1_000, STAMP_COUNT_MAX, 2), 1_000);
    expect(clock.next(1_000, null)).toEqual(stamp(1_001));
  });

  it("does not follow a clock that is far ahead, but writes over what that one has written", () => {
    const clock = new HybridClock(writer(1));
    const ahead = stamp(1_000 + DRIFT_MS_MAX + 1, 7, 2);
    expect(clock.observe(ahead, 1_000)).toBe(false);
    expect(clock.observe(stamp(1_000 + DRIFT_MS_MAX, 7, 2), 1_000)).toBe(true);
    const fresh = new HybridClock(writer(1));
    fresh.observe(ahead, 1_000);
    expect(fresh.next(1_000, ahead)).toEqual(stamp(ahead.ms, 8));
    expect(fresh.next(1_001, null)).toEqual(stamp(1_001));
  });
});
