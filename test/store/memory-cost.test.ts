import { expect, it } from "vitest";
import { MapKeyspace } from "../../src/store/map-keyspace.ts";
import { heapBytesOf } from "../../src/store/memory-cost.ts";

it.each([
  ["a small one has its size", 64, 64],
  ["twelve of 20,000 bytes share a page", 20_000, 21_416],
  ["two of 90,000 bytes share a page", 90_000, 128_500],
  ["a larger one has a page of its own size", 200_000, 200_000],
])("what a value takes of the heap: %s", (_claim, bytes, heapBytes) => {
  expect(heapBytesOf(bytes)).toBe(heapBytes);
});

it("a keyspace knows what it takes of the heap, whatever becomes of its keys", () => {
  const keyspace = new MapKeyspace();
  const key = keyspace.insert("key", "x".repeat(2 ** 20), 1, 1, 0);
  const other = keyspace.insert("other", "1", 2, 2, 0);
  const small = keyspace.accountedBytes - 2 ** 20;
  expect(keyspace.heapBytes).toBe(small + 2 ** 20);
  keyspace.markOffHeap(key);
  expect(keyspace.heapBytes).toBe(small);
  keyspace.replace("key", key, "x".repeat(90_000), 3);
  expect(keyspace.heapBytes).toBe(small + 128_500);
  keyspace.remove("key", key);
  keyspace.remove("other", other);
  expect([keyspace.heapBytes, keyspace.accountedBytes]).toEqual([0, 0]);
});
