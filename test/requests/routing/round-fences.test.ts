import { expect, test } from "vitest";
import { NO_ROUND, RoundFences } from "../../../src/requests/routing/round-fences.ts";

test("the rest of a round in which a write failed is refused, until a later round arrives", () => {
  const fences = new RoundFences();
  const channel = { isOpen: true };
  fences.fence(channel, 3, 5);
  expect([4, 5, 5].map((round) => fences.refuses(channel, 3, round))).toEqual([true, true, true]);
  expect(fences.refuses(channel, 3, 6)).toBe(false);
});

test("a fence concerns one shard of one connection, and no request without a round", () => {
  const fences = new RoundFences();
  const channel = { isOpen: true };
  fences.fence(channel, 3, 5);
  expect(fences.refuses(channel, 2, 5)).toBe(false);
  expect(fences.refuses({ isOpen: true }, 3, 5)).toBe(false);
  expect(fences.refuses(channel, 3, NO_ROUND)).toBe(false);
  expect(fences.refuses(channel, 3, 5)).toBe(true);
});
