/** The moment at which a key ends, made of what its shard says is left and of a clock that runs on. */
import { describe, expect, test } from "vitest";
import { AbsoluteExpiries } from "../../../../src/execution/commands/keys/absolute-expiries.ts";

/** A key that ends at 1,000,000.7 by the wall clock here; its shard's own clock is behind by an odd fraction. */
const ENDS_AT_MS = 1_000_000.7;
const SHARD_BEHIND_MS = 123.45;

function remainingAt(wallMs: number): number {
  return Math.floor(ENDS_AT_MS - SHARD_BEHIND_MS) - Math.floor(wallMs - SHARD_BEHIND_MS);
}

describe("a moment that was told", () => {
  test("stays the same, wherever in a millisecond somebody asks", () => {
    const moments = new AbsoluteExpiries();
    const told = new Set<number>();
    for (let at = 500_000; at < 500_100; at += 0.13)
      told.add(moments.momentOf("k", remainingAt(at), at, at + 0.1));
    expect(told.size).toBe(1);
    expect(Math.abs([...told][0] as number) - ENDS_AT_MS).toBeLessThan(2);
  });

  test("becomes exacter, when it was made of a slow answer", () => {
    const moments = new AbsoluteExpiries();
    const slow = moments.momentOf("k", remainingAt(500_000), 500_000, 500_040);
    expect(slow).toBeGreaterThan(ENDS_AT_MS + 30);
    const quick = moments.momentOf("k", remainingAt(500_100), 500_100, 500_100.2);
    expect(Math.abs(quick - ENDS_AT_MS)).toBeLessThan(3);
    expect(moments.momentOf("k", remainingAt(500_200), 500_200, 500_230)).toBe(quick);
  });

  test("is another one after the expiry has changed, and for another key", () => {
    const moments = new AbsoluteExpiries();
    const before = moments.momentOf("k", 10_000, 500_000, 500_000);
    expect(moments.momentOf("k", 9_000, 500_000, 500_000)).toBe(before - 999);
    expect(moments.momentOf("l", 20_000, 500_000, 500_000)).toBe(before + 10_000);
  });
});
