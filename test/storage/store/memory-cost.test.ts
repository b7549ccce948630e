import { expect, it } from "vitest";
import { heapBytesOf } from "../../../src/storage/store/memory-cost.ts";

it.each([
  ["a small one has its size", 64, 64],
  ["twelve of 20,000 bytes share a page", 20_000, 21_416],
  ["two of 90,000 bytes share a page", 90_000, 128_500],
  ["a larger one has a page of its own size", 200_000, 200_000],
])("what a value takes of the heap: %s", (_claim, bytes, heapBytes) => {
  expect(heapBytesOf(bytes)).toBe(heapBytes);
});
