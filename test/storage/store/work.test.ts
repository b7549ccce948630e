import { expect, it } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { finish, orderOf, PIECE_MEMBERS } from "../../../src/storage/store/work.ts";

it.each([0, 1, 2, PIECE_MEMBERS, PIECE_MEMBERS + 1, 10_000])(
  "sorts %i numbers as an array does, and leaves equal ones in their order",
  (count) => {
    const random = new Random(3, count);
    const values = Array.from({ length: count }, () => random.nextBelow(500));
    const order = finish(orderOf(count, (left, right) => (values[left] ?? 0) - (values[right] ?? 0)));
    const expected = values.map((value, at) => [value, at] as const);
    expected.sort(([one, at], [other, otherAt]) => one - other || at - otherAt);
    expect([...order]).toEqual(expected.map(([, at]) => at));
  },
);

it("pauses while it sorts many", () => {
  let pauses = 0;
  for (const _ of orderOf(50_000, (left, right) => right - left)) pauses++;
  expect(pauses).toBeGreaterThan(50);
});
