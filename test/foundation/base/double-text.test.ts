/** Scores as Redis 7.2 tells them. */
import { describe, expect, it } from "vitest";
import { scoreDigits } from "../../../src/foundation/base/double-text.ts";

const DIGITS: readonly (readonly [number, string])[] = [
  [0, "0"],
  [-3, "-3"],
  [0.1, "0.1"],
  [0.1 + 0.2, "0.30000000000000004"],
  [12_345_678.123_45, "12345678.12345"],
  [1e17, "100000000000000000"],
  [1e20, "1e+20"],
  [123_456_789_012_345_680_000, "123456789012345680000"],
  [-1.234_56e25, "-1.23456e+25"],
  [1e-5, "0.00001"],
  [1.234e-5, "1.234e-5"],
  [1.2e-6, "1.2e-6"],
  [1e-7, "1e-7"],
  [-1.5e-10, "-1.5e-10"],
  [5e-324, "5e-324"],
  [Number.MAX_VALUE, "1.7976931348623157e+308"],
  [Number.POSITIVE_INFINITY, "inf"],
  [Number.NEGATIVE_INFINITY, "-inf"],
];

describe("the digits of a score", () => {
  it.each(DIGITS)("%d is told as %s", (score, digits) => {
    expect(scoreDigits(score)).toBe(digits);
  });
});
