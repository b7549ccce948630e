import { expect, it } from "vitest";
import { boundsOfData, boundsUnlessLimited } from "../../src/net/data-memory.ts";

const MIB = 1_024 ** 2;

/** In MiB. */
function bounds(heap: number, container: number, machine: number): readonly [heap: number, all: number] {
  const found = boundsOfData({ heap: heap * MIB, container: container * MIB, machine: machine * MIB });
  return [Math.floor(found.heapBytes / MIB), Math.floor(found.allBytes / MIB)];
}

it.each([
  ["a small heap", [304, 0, 24_000], [145, 23_329]],
  ["V8's own choice on a large machine", [4_144, 0, 24_000], [3_601, 22_945]],
  ["a container", [1_072, 2_048, 24_000], [836, 1_300]],
  ["a small container", [304, 512, 24_000], [145, 192]],
  ["a container without a limit, as the system writes it", [4_144, 2 ** 44, 24_000], [3_601, 22_945]],
  ["a tiny heap", [112, 0, 24_000], [28, 23_404]],
] as const)(
  "data may have what V8 and the system leave them: %s",
  (_what, [heap, container, machine], expected) => {
    expect(bounds(heap, container, machine)).toEqual(expected);
  },
);

it("this process has some memory", () => {
  const { heapBytes, allBytes } = boundsOfData();
  expect(heapBytes).toBeGreaterThan(MIB);
  expect(allBytes).toBeGreaterThan(MIB);
});

it("a limit that was given is obeyed alone, and named when the heap cannot take it", () => {
  const found = { heapBytes: 100 * MIB, allBytes: 1_000 * MIB };
  const log: string[] = [];
  const unless = (given: number | undefined) => boundsUnlessLimited(given, (line) => log.push(line), found);
  expect([unless(undefined), unless(0), unless(100 * MIB)]).toEqual([found, null, null]);
  expect(log).toEqual([]);
  expect(unless(101 * MIB)).toBe(null);
  expect(log).toEqual([expect.stringContaining("limit is 101 MiB, but V8's heap holds only about 100 MiB")]);
});
