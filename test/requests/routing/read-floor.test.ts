/** How new a replica must be for local reads, told by what callers have heard. */
import { describe, expect, test } from "vitest";
import { ReadFloor } from "../../../src/requests/routing/read-floor.ts";

describe("the floor of local reads", () => {
  test("is the newest entry that acknowledged a write, in whatever order callers hear of them", () => {
    const floor = new ReadFloor();
    expect(floor.index).toBe(0);
    for (const [index, expected] of [
      [7, 7],
      [9, 9],
      [8, 9],
    ] as const) {
      floor.acknowledged(index);
      expect(floor.index).toBe(expected);
    }
  });

  test("admits replicas that are as new, and rises with what they show", () => {
    const floor = new ReadFloor();
    floor.acknowledged(5);
    expect(floor.admits(4)).toBe(false);
    expect(floor.admits(5)).toBe(true);
    expect(floor.admits(8)).toBe(true);
    expect(floor.admits(7)).toBe(false);
  });

  test("a confirmation says nothing of what was acknowledged after its question", () => {
    const floor = new ReadFloor();
    const { moment } = floor;
    floor.acknowledged(12);
    floor.confirmed(10, moment);
    expect(floor.index).toBe(12);
  });

  test("falls to what a leader confirms: after a recovery by force the log goes on from an earlier place", () => {
    const floor = new ReadFloor();
    floor.acknowledged(1_000);
    floor.confirmed(0, floor.moment);
    expect(floor.index).toBe(1_000);
    floor.confirmed(990, floor.moment);
    expect(floor.index).toBe(990);
  });
});
