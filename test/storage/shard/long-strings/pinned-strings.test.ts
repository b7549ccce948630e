import { expect, test } from "vitest";
import { PinnedStrings } from "../../../../src/storage/shard/long-strings/pinned-strings.ts";
import { PagedString } from "../../../../src/storage/store/collections/paged-string.ts";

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
