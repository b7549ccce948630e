import { describe, expect, it } from "vitest";
import { findAnomaly, type ListTransaction } from "../../../src/sim/serializability/check-lists.ts";

/** `reads`: as "a:1 2, b:"; null: not answered. */
function transaction(
  id: number,
  appends: string,
  reads: string | null,
  fromMs: number,
  toMs: number,
): ListTransaction {
  const lists = reads?.split(",").map((text): [string, number[]] => {
    const [key = "", list = ""] = text.trim().split(":");
    return [
      key,
      list
        .split(" ")
        .filter((entry) => entry !== "")
        .map(Number),
    ];
  });
  return {
    id,
    appends: appends === "" ? [] : appends.split(" "),
    reads: lists === undefined ? null : new Map(lists),
    invokedAtMs: fromMs,
    returnedAtMs: reads === null ? Number.POSITIVE_INFINITY : toMs,
  };
}

describe("a history of lists", () => {
  it.each<[string, readonly ListTransaction[]]>([
    ["nothing", []],
    [
      "two at once, in either order",
      [transaction(1, "a b", "a:2 1, b:2 1", 0, 9), transaction(2, "a b", "a:2, b:2", 0, 9)],
    ],
    [
      "one that was never answered and happened late",
      [transaction(1, "a", null, 0, 0), transaction(2, "a", "a:2", 5, 6), transaction(3, "", "a:2 1", 7, 8)],
    ],
    [
      "one that was answered at the moment when another was asked",
      [transaction(1, "a", "a:2 1", 0, 5), transaction(2, "a", "a:2", 5, 9)],
    ],
  ])("is fine: %s", (_what, history) => {
    expect(findAnomaly(history)).toBeNull();
  });

  it.each<[string, readonly ListTransaction[], RegExp]>([
    [
      "half of a transaction",
      [transaction(1, "a b", "a:1, b:1", 0, 9), transaction(2, "", "a:1, b:", 0, 9)],
      /no serial order explains (1, 2|2, 1)/,
    ],
    [
      "two readers that disagree about the order of two writers",
      [
        transaction(1, "a", "a:1", 0, 9),
        transaction(2, "b", "b:2", 0, 9),
        transaction(3, "", "a:1, b:", 0, 9),
        transaction(4, "", "a:, b:2", 0, 9),
      ],
      /no serial order explains/,
    ],
    [
      "a read that misses what was answered before it was asked",
      [transaction(1, "a", "a:1", 0, 2), transaction(2, "", "a:", 3, 4), transaction(3, "", "a:1", 5, 6)],
      /no serial order explains/,
    ],
    ["a write that was done twice", [transaction(1, "a", "a:1 1", 0, 2)], /twice/],
    ["a write that was refused", [transaction(2, "a", "a:1 2", 0, 2)], /refused/],
    [
      "a write that was lost",
      [transaction(1, "a", "a:1", 0, 2), transaction(2, "a", "a:2", 3, 4)],
      /read a as|no order/,
    ],
  ])("shows %s", (_what, history, message) => {
    expect(findAnomaly(history)).toMatch(message);
  });
});
