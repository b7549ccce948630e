/** Lists and streams that are large enough to keep their pages outside the heap. */
// @tier main-compute
import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { LIST_PAGE_FORM } from "../../../../src/storage/store/collections/compressed-page.ts";
import { OrderedTable } from "../../../../src/storage/store/collections/ordered-table.ts";
import { PageSeals } from "../../../../src/storage/store/collections/page-seals.ts";
import { ENTRY_PAGES } from "../../../../src/storage/store/collections/stream.ts";
import { TextList } from "../../../../src/storage/store/collections/text-list.ts";
import { packCollection, unpackCollection } from "../../../../src/storage/store/engine/packed-collection.ts";

const textOf = (number) => `${number}\xff`.padEnd(number % 997 === 0 ? 300 : 200, "\0.");
const numbers = (count) => Array.from({ length: count }, (_, at) => at + 1);
const equal = (left, right) => left.length === right.length && left.every((text, at) => text === right[at]);

test.each([0, 300])(
  "a large list with depth %i behaves like an array, and its copy does not change",
  (depth) => {
    const [random, list] = [new Random(1, depth), new TextList(depth)];
    let model = numbers(20_000).map(textOf);
    for (let at = 0; at < model.length; at += 500) list.pushAll(model.slice(at, at + 500), "right");
    expect(list.sealedBytes).toBeGreaterThan(depth === 0 ? 0.8 * list.bytes : 0);
    const [copy, copied] = [list.copy(), [...model]];
    for (let step = 1; step <= 3_000; step++) {
      const [at, text] = [random.nextBelow(model.length), textOf(step)];
      [
        () => list.set(at, model.splice(at, 1, text) && text),
        () => list.insert(at, model.splice(at, 0, text) && text),
        () => list.push(model.unshift(text) && text, "left"),
        () => expect(list.pop("right")).toBe(model.pop()),
        () => expect(list.get(at)).toBe(model[at]),
      ][random.nextBelow(5)]();
    }
    list.remove([...model.keys()].filter((at) => at % 100 < 30));
    model = model.filter((_, at) => at % 100 >= 30);
    expect(equal(list.range(0, list.size - 1), model)).toBe(true);
    expect(equal(copy.range(0, copy.size - 1), copied)).toBe(true);
    expect(list.sealedBytes).toBeLessThan(list.bytes);
    expect(unpackCollection(packCollection(list)).bytes).toBe(list.bytes);
  },
);

test("a list that shrinks to one sealed page is accounted like any short list", () => {
  const [list, short] = [new TextList(), new TextList()];
  list.pushAll(Array(18_000).fill("t".repeat(200)), "right");
  while (list.size > 9_000) list.pop("left");
  while (list.size > 10) list.pop("right");
  short.pushAll(Array(10).fill("t".repeat(200)), "right");
  expect([list.bytes, list.sealedBytes]).toEqual([short.bytes, 0]);
});

test("a large table behaves like a sorted map, and its copy does not change", () => {
  const [random, table] = [new Random(2, 2), new OrderedTable(ENTRY_PAGES)];
  const keyOf = (number) => String(number).padStart(8, "0");
  const model = new Map(numbers(20_000).map((number) => [keyOf(number), textOf(number)]));
  for (const [key, text] of model) table.append(key, ["f", text]);
  expect(table.sealedBytes).toBeGreaterThan(0.8 * table.bytes);
  const [copy, copied] = [table.copy(), [...model].map(String)];
  for (let step = 0; step < 3_000; step++) {
    const key = keyOf(random.nextBelow(20_000));
    expect(table.delete(key)).toBe(model.delete(key));
  }
  table.deleteRange("", keyOf(5_000));
  const listed = (each) => {
    const members = [];
    each.ascend("", ({ key, fields }) => members.push(`${key},${fields[1]}`) > 0);
    return members;
  };
  expect(equal(listed(table), [...model].filter(([key]) => key >= keyOf(5_000)).map(String))).toBe(true);
  expect(equal(listed(copy), copied)).toBe(true);
  expect([table.sealedBytes > 0.7 * table.bytes, table.sealedBytes < table.bytes]).toEqual([true, true]);
});

test("buffers that are largely garbage are replaced", () => {
  const pages = Array(2_000).fill("p".repeat(2_000));
  const seals = new PageSeals(LIST_PAGE_FORM, pages);
  const buffers = () => [...new Set(pages.map(({ buffer }) => buffer))];
  const heldBytes = () => buffers().reduce((sum, buffer) => sum + (buffer?.length ?? 0), 0);
  for (let step = 0; step < 40; step++) seals.sweep(pages);
  expect(heldBytes()).toBe(1_998 * 2_000);
  for (let at = 1_999; at >= 0; at--) {
    if (at % 20 === 0) continue;
    seals.count(pages.splice(at, 1)[0], -1);
    seals.sweep(pages);
  }
  expect(heldBytes()).toBeLessThan(1.5 * pages.length * 2_000);
});
