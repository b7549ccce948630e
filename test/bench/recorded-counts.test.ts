import { expect, it } from "vitest";
import { verdictOf } from "./recorded-counts.ts";

it("a count fails if it rises by more than 5 %, or if little was counted", () => {
  expect([90, 105, 106, 0, Number.NaN].map((count) => verdictOf(count, 100))).toEqual([
    "ok",
    "ok",
    "ROSE",
    "TOO LOW",
    "TOO LOW",
  ]);
});
