import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { BlockList } from "../../../../src/storage/store/collections/block-list.ts";

const pageOf = (number) => `${number}\xff`.repeat(number % 9);

test("a list and its copies each behave as an array of their own, over the ends of blocks", () => {
  const random = new Random(1, 2);
  const first = { list: new BlockList(), model: [] };
  const all = [first];
  let next = 0;
  for (let round = 0; round < 60; round++) {
    const { list, model } = all[random.nextBelow(all.length)] ?? first;
    for (let left = Math.min(model.length, random.nextBelow(5_000)); left > 0; left--)
      if (list.pop() !== model.pop()) expect.fail(`another element was removed in round ${round}`);
    for (let left = 1 + random.nextBelow(9_000); left > 0; left--) {
      list.push(pageOf(++next));
      model.push(pageOf(next));
    }
    const at = random.nextBelow(model.length);
    list.set(at, pageOf(++next));
    model[at] = pageOf(next);
    if (round % 5 === 4) all.push({ list: list.copy(), model: [...model] });
  }
  expect(all.filter(({ list, model }) => [...list].join() !== model.join()).length).toBe(0);
  for (const { list, model } of all)
    expect(list.sealedBytes).toBeLessThanOrEqual(model.join("  ").length + 2);
  expect(first.list.sealedBytes).toBeGreaterThan(first.model.join("").length / 2);
});
