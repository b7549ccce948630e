import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { conflicts } from "../../../../src/servers/redis/pipeline/footprint.ts";
import { RunningFootprints } from "../../../../src/servers/redis/pipeline/running-footprints.ts";

/** Rows are the earlier request, and columns the later one, in the same order. `-` never waits, `k` waits for a common key, `!` always waits. */
const TABLE = {
  none: "        - - - - - - - - !",
  log: "         - - - k - - k k !",
  read: "        - k - k k k k k !",
  "local-read": "- k - - k k k k !",
  "multi-step": "- k k k k k k k !",
  script: "      - k k k k - k k !",
  executor: "    - k k k k k - k !",
  unordered: "   - k k k k k k k !",
  exclusive: "   ! ! ! ! ! ! ! ! !",
};
const PATHS = Object.keys(TABLE);
const CELLS = PATHS.flatMap((earlier) =>
  TABLE[earlier]
    .trim()
    .split(" ")
    .map((cell, at) => [earlier, PATHS[at], cell]),
);

const footprint = (path, keys, sequence = null) => ({ path, sequence, keys });

test("whether a request waits follows from the two paths and their keys", () => {
  for (const [earlier, later, cell] of CELLS) {
    const waits = (one, other) => conflicts(footprint(earlier, one), footprint(later, other));
    const seen = [
      waits(["a", "b"], ["c"]),
      waits(["a", "b"], ["c", "b"]),
      waits(null, ["c"]),
      waits(["a"], null),
    ];
    expect(seen, `${later} behind ${earlier}`).toEqual([cell === "!", ...Array(3).fill(cell !== "-")]);
  }
});

test.each([
  ["script", 1, 2],
  ["executor", "queue:", "other:"],
  ["log", 0, 1],
])("the path %s keeps no order between different sequences", (path, one, other) => {
  expect(conflicts(footprint(path, null, one), footprint(path, null, one))).toBe(false);
  expect(conflicts(footprint(path, null, one), footprint(path, null, other))).toBe(true);
  expect(conflicts(footprint(path, ["a"], one), footprint(path, ["b"], other))).toBe(false);
});

test("merged footprints conflict exactly when one of them does", () => {
  const random = new Random(1, 1);
  const pick = (list) => list[random.nextBelow(list.length)];
  const key = () => `k${random.nextBelow(12)}`;
  const draw = () =>
    footprint(
      pick(PATHS.slice(0, -1)),
      random.nextBelow(20) === 0 ? null : [key(), key()],
      pick([null, null, 1]),
    );
  const list = [];
  const running = new RunningFootprints(() => list);
  for (let step = 0; step < 5_000; step++) {
    const next = draw();
    expect(running.conflictsWith(next)).toBe(list.some((each) => conflicts(each, next)));
    if (random.nextBelow(8) < list.length) running.delete(list.splice(random.nextBelow(list.length), 1)[0]);
    else running.add(list[list.push(next) - 1]);
  }
});
