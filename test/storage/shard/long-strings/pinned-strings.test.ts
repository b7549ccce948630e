import { expect, test } from "vitest";
import { PinnedStrings } from "../../../../src/storage/shard/long-strings/pinned-strings.ts";
import { PAGE_BYTES, PagedString } from "../../../../src/storage/store/collections/paged-string.ts";

test("overwritten strings stay pinned only as far as there is memory, and stored ones always", () => {
  let entry = null;
  const pins = new PinnedStrings({ keyspace: { get: () => entry } });
  const ranges = [1, 2, 3, 4].map((version) => {
    entry = { version, isString: true, value: PagedString.from("x".repeat(100)) };
    const range = { key: "key", version, start: 0, length: 100 };
    pins.pin(range);
    return range;
  });
  expect(pins.sweep(250)).toBe(50);
  expect(ranges.map((range) => pins.find(range) !== undefined)).toEqual([false, true, true, true]);
  pins.sweep(0);
  expect(ranges.map((range) => pins.find(range) !== undefined)).toEqual([false, false, false, true]);
});

test("a pin is charged only for the pages that neither the stored string nor another pin has", () => {
  const entry = { version: 1, isString: true, value: PagedString.from("x".repeat(100 * PAGE_BYTES)) };
  const pins = new PinnedStrings({ keyspace: { get: () => entry } });
  for (const page of [3, 50]) {
    pins.pin({ key: "key", version: entry.version, start: 0, length: entry.value.length });
    entry.value.set(page * PAGE_BYTES, "y");
    entry.version++;
  }
  expect(pins.sweep(10 * PAGE_BYTES)).toBe(8 * PAGE_BYTES);
  expect(pins.size).toBe(2);
});
