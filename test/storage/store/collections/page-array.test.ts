import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { PageArray } from "../../../../src/storage/store/collections/page-array.ts";
import { SortedSet } from "../../../../src/storage/store/collections/sorted-set.ts";

test("an array and its copies each behave as a plain array, while pages are sealed", () => {
  const random = new Random(5, 6);
  const total = { bytes: 0, bytesMin: 200 };
  const all = [{ array: new PageArray(total), total, model: [] }];
  for (let step = 0; step < 20_000; step++) {
    const { array, total, model } = all[random.nextBelow(all.length)];
    const choice = random.nextBelow(100);
    const page =
      choice % 10 === 0
        ? [`${step}`]
        : `${step}\0\xff`.repeat(step % 1_999 === 0 ? 20_000 : random.nextBelow(50));
    const at = random.nextBelow(Math.max(1, model.length));
    if (choice < 35 || model.length === 0) {
      array.insert(at, page);
      model.splice(at, 0, page);
    } else if (choice < 85) {
      array.set(at, page);
      model[at] = page;
    } else {
      array.remove(at, at + model.splice(at, 2).length);
    }
    if (step % 4_000 === 3_999) {
      const own = { ...total };
      all.push({ array: array.copy(own), total: own, model: [...model] });
    }
  }
  for (const { array, total, model } of all) {
    expect(array.slice(0)).toEqual(model);
    expect(total.bytes).toBe(array.sealedBytes);
    expect(total.bytes).toBeGreaterThan(0);
  }
});

test("most of a large sorted set lies outside the heap; a copy keeps its members, and removals give the bytes back", () => {
  const count = 100_000;
  const nameOf = (number) => `member:${(number * 7_919) % count}`;
  const set = new SortedSet(1);
  for (let number = 0; number < count; number++) set.set(nameOf(number), (number * 7_919) % count);
  expect(set.sealedBytes / set.bytes).toBeGreaterThan(0.6);
  const copy = set.copy();
  const { sealedBytes } = copy;
  for (let number = 0; number < count; number++) set.delete(nameOf(number));
  expect([set.size, set.sealedBytes, copy.sealedBytes]).toEqual([0, 0, sealedBytes]);
  let rank = 0;
  copy.visit(0, count, (name, score) => {
    if (name !== `member:${rank}` || score !== rank++) expect.fail(`${name} has rank ${rank}`);
  });
  expect(rank).toBe(count);
});
