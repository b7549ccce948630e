/** Raising one register of the encoded form gives the bytes of encoding all registers anew, which replicas of other releases compute. */
import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import {
  encodeRanks,
  isSparse,
  REGISTERS,
  withRank,
} from "../../../../src/storage/store/collections/register-text.ts";

test.each([1_400, 2_000, 9_000])("with %i registers set", (count) => {
  const random = new Random(0, count);
  const ranks = new Uint8Array(REGISTERS);
  for (let left = count; left > 0; left--) ranks[random.nextBelow(REGISTERS)] = random.nextBetween(1, 4);
  let text = encodeRanks(ranks);
  for (const index of [0, REGISTERS - 1, ...Array.from({ length: 60 }, () => random.nextBelow(REGISTERS))]) {
    ranks[index]++;
    text = withRank(text, index, ranks[index]);
    expect(text === encodeRanks(ranks)).toBe(true);
  }
});

test("the dense form becomes sparse again when runs merge", () => {
  const ranks = new Uint8Array(REGISTERS);
  for (let at = 0; at < 3_000; at += 2) ranks[at] = 1;
  let text = encodeRanks(ranks);
  expect(isSparse(text)).toBe(false);
  for (let at = 1; at < 60; at += 2) {
    ranks[at] = 1;
    text = withRank(text, at, 1);
    expect(text === encodeRanks(ranks)).toBe(true);
  }
  expect(isSparse(text)).toBe(true);
});
