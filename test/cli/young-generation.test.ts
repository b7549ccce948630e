import { expect, test } from "vitest";
import { limitYoungGeneration } from "../../cli/daemon/young-generation.ts";

const MIB = 2 ** 20;

/** Returns the growth factors that are set while a semi-space takes these sizes. */
function factorsFor(limitBytes, flags, mebibytes): number[] {
  const factors = [];
  let [size, collected] = [1, () => {}];
  limitYoungGeneration(limitBytes, flags, {
    semiSpaceBytes: () => size * MIB,
    setGrowthFactor: (factor) => factors.push(factor),
    afterEachCollection: (listener) => {
      collected = listener;
    },
  });
  for (size of mebibytes) collected();
  return factors;
}

test("under a small limit a semi-space stops growing at 8 MiB, and may grow again after it has shrunk", () => {
  expect(factorsFor(256 * MIB, [], [2, 4])).toEqual([]);
  expect(factorsFor(256 * MIB, [], [4, 7.9, 7.9, 1, 4, 8])).toEqual([1, 2, 1]);
});

test.each([
  [undefined, []],
  [0, []],
  [1_024 * MIB, []],
  [256 * MIB, ["--max-semi-space-size=32"]],
])("V8 is left alone with a limit of %s and the flags %j", (limitBytes, flags) => {
  expect(factorsFor(limitBytes, flags, [8, 16])).toEqual([]);
});
