import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { SharedItems } from "../../../../src/storage/store/collections/shared-items.ts";

test.each([1, 2, 3])("copies of copies stay as they were, whichever of them change (seed %i)", (seed) => {
  const random = new Random(seed, 1);
  const arrays = [{ shared: new SharedItems<number>(), model: [] as number[] }];
  for (let step = 0; step < 20_000; step++) {
    const { shared, model } = arrays[random.nextBelow(8) === 0 ? random.nextBelow(arrays.length) : 0];
    const [choice, at] = [random.nextBelow(1_000), random.nextBelow(Math.max(1, model.length))];
    if (choice < 30 || model.length === 0) for (const each of [shared, model]) each.push(step);
    else if (choice < 32) for (const each of [shared.own(), model]) each.splice(at, 1);
    else if (choice < 130) arrays.push({ shared: shared.copy(), model: [...model] });
    else {
      shared.set(at, step);
      model[at] = step;
    }
  }
  expect(arrays.filter(({ shared, model }) => shared.items.join() !== model.join())).toEqual([]);
});
