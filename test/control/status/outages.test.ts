/**
 * When groups without a leader are worth a line: looked at once a second, on a clock of the test.
 */
import { describe, expect, test } from "vitest";
import { Outages, type Trouble } from "../../../src/control/status/outages.ts";
import { groupId } from "../../../src/foundation/base/ids.ts";

const TIMES = { patienceMs: 5_000, settledMs: 5_000, notBeforeMs: 0 };

/** Looks once a second; `down` says which groups have no leader at a second, from 100 on no majority either. Answers what was told, by second. */
function told(
  seconds: number,
  down: (second: number) => readonly number[],
  { outages = new Outages(TIMES), failures = (_second: number): readonly number[] => [] } = {},
): readonly string[] {
  const lines: string[] = [];
  for (let second = 0; second < seconds; second++) {
    for (const group of failures(second)) outages.requestFailed(groupId(group), second * 1_000);
    const leaderless = new Map(down(second).map((group) => [groupId(group), troubleOf(group)]));
    const news = outages.look(second * 1_000, leaderless);
    if (news === null) continue;
    const what =
      news.type === "begun"
        ? `since ${news.sinceMs / 1_000}`
        : `after ${news.lastedMs / 1_000} s, ${news.requestsFailed} failed`;
    lines.push(`${second}: ${news.type} ${news.groups.join(" ")} ${what}`);
  }
  return lines;
}

const troubleOf = (group: number): Trouble => (group < 100 ? "no-leader" : "no-majority");

const between = (from: number, to: number, groups: readonly number[]) => (second: number) =>
  second >= from && second < to ? groups : [];

describe("groups without a leader", () => {
  test("are told once, all together, and once more when they have had leaders for a while", () => {
    expect(told(100, between(10, 40, [3, 0, 7]))).toEqual([
      "15: begun 0 3 7 since 10",
      "45: over 0 3 7 after 30 s, 0 failed",
    ]);
  });

  test("are no news while an election takes no longer than it may, however often", () => {
    expect(told(300, (second) => (second % 6 < 4 ? [1, 2] : []))).toEqual([]);
  });

  test("are told together when they lost their majority one after the other, and later ones in one more line", () => {
    const down = (second: number): readonly number[] => [
      ...between(10, 60, [101])(second),
      ...between(14, 60, [102])(second),
      ...between(30, 60, [104])(second),
      ...between(32, 60, [105])(second),
    ];
    expect(told(100, down)).toEqual([
      "15: begun 101 102 since 10",
      "35: begun 101 102 104 105 since 10",
      "65: over 101 102 104 105 after 50 s, 0 failed",
    ]);
  });

  test("are not named while they may still elect a leader in time", () => {
    const down = (second: number): readonly number[] => [
      ...between(10, 60, [101])(second),
      ...between(14, 17, [2])(second),
    ];
    expect(told(60, down)).toEqual(["15: begun 101 since 10"]);
  });

  test("are not over while leaders are gone again at once", () => {
    const down = (second: number): readonly number[] =>
      second >= 10 && second < 50 && second % 8 < 6 ? [1] : [];
    expect(told(100, down)).toEqual(["21: begun 1 since 16", "55: over 1 after 34 s, 0 failed"]);
  });

  test("are told again when they are lost again while others still are", () => {
    const down = (second: number): readonly number[] => [
      ...between(10, 80, [1])(second),
      ...between(10, 20, [2])(second),
      ...between(40, 80, [2])(second),
    ];
    expect(told(100, down)).toEqual([
      "15: begun 1 2 since 10",
      "45: begun 1 2 since 10",
      "85: over 1 2 after 70 s, 0 failed",
    ]);
  });

  test("are not told before all machines of a starting fleet can be there", () => {
    const outages = new Outages({ ...TIMES, notBeforeMs: 15_000 });
    expect(told(15, between(0, 14, [0, 1]), { outages })).toEqual([]);
    const late = new Outages({ ...TIMES, notBeforeMs: 15_000 });
    expect(told(40, between(0, 20, [0, 1]), { outages: late })).toEqual([
      "15: begun 0 1 since 0",
      "25: over 0 1 after 20 s, 0 failed",
    ]);
  });
});

test("requests that fail are counted where a group has no leader, until that is over", () => {
  const failures = (second: number): readonly number[] => (second < 60 ? [1, 1, 9] : []);
  // Group 9 has a leader: what fails there fails for another reason.
  expect(told(100, between(10, 40, [1]), { failures })).toEqual([
    "15: begun 1 since 10",
    `45: over 1 after 30 s, ${(45 - 10 + 1) * 2} failed`,
  ]);
});
