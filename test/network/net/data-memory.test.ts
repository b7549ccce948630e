import { expect, it } from "vitest";
import { boundsOfData, boundsUnlessLimited } from "../../../src/network/net/data-memory.ts";

const MIB = 1_024 ** 2;

/** In MiB. */
function bounds(heap: number, container: number, machine: number): readonly [heap: number, all: number] {
  const found = boundsOfData({ heap: heap * MIB, container: container * MIB, machine: machine * MIB });
  return [Math.floor(found.heapBytes / MIB), Math.floor(found.allBytes / MIB)];
}

it.each([
  ["a small heap", [304, 0, 24_000], [145, 16_663]],
  ["V8's own choice on a large machine", [4_144, 0, 24_000], [3_601, 16_389]],
  ["a container", [1_072, 2_048, 24_000], [836, 929]],
  ["a small container", [304, 512, 24_000], [145, 192]],
  ["a container without a limit, as the system writes it", [4_144, 2 ** 44, 24_000], [3_601, 16_389]],
  ["a tiny heap", [112, 0, 24_000], [28, 16_717]],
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

it("a given limit is obeyed; the heap stays protected, and a limit beyond the machine is reported", () => {
  const found = { heapBytes: 100 * MIB, allBytes: 1_000 * MIB };
  const log: string[] = [];
  const unless = (given: number | undefined) => boundsUnlessLimited(given, (line) => log.push(line), found);
  expect([unless(undefined), unless(0), unless(100 * MIB)]).toEqual([found, null, null]);
  expect(unless(1_000 * MIB)).toEqual({ heapBytes: 100 * MIB, allBytes: Number.POSITIVE_INFINITY });
  expect(log).toEqual([]);
  unless(1_001 * MIB);
  expect(log).toEqual([expect.stringMatching(/limit is 1001 MiB, but .* only about 1000 MiB/)]);
});
