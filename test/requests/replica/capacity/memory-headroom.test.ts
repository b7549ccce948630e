import { expect, it } from "vitest";
import { MemoryHeadroom } from "../../../../src/requests/replica/capacity/memory-headroom.ts";

const BOUNDS = { heapBytes: 1_000, allBytes: 3_000 };

function roomWith(bytes: number, heapBytes: number): MemoryHeadroom {
  return new MemoryHeadroom(BOUNDS, { bytes, heapBytes });
}

it.each([
  ["small values fill the heap", 900, 900, 100, 0.9],
  ["large ones do not", 2_500, 500, 500, 2_500 / 3_000],
  ["both end with the memory of the process", 2_900, 400, 100, 2_900 / 3_000],
])("%s", (_claim, bytes, heapBytes, left, used) => {
  const room = roomWith(bytes, heapBytes);
  expect([room.takes(left), room.takes(left + 1)]).toEqual([true, false]);
  expect(room.usedShare).toBeCloseTo(used);
});

it("a process without bounds takes anything, and is never nearly full", () => {
  const room = new MemoryHeadroom(null, { bytes: 1e15, heapBytes: 1e15 });
  expect([room.isBounded, room.usedShare, room.isNearlyFull, room.takes(1e15)]).toEqual([
    false,
    0,
    false,
    true,
  ]);
});
