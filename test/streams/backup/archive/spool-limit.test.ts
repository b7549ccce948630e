import { expect, it } from "vitest";
import { SpoolLimit } from "../../../../src/streams/backup/archive/spool-limit.ts";

const MIB = 2 ** 20;

it.each([
  [0, 129],
  [100, 429],
])("with %i MiB of data, a spool is too large at %i MiB", async (dataMib, exceededMib) => {
  let measurements = 0;
  const limit = new SpoolLimit(async () => {
    measurements++;
    return dataMib * MIB;
  });
  let mebibytes = 1;
  while (!(limit.add(MIB) && (await limit.isExceeded()))) mebibytes++;
  expect(mebibytes).toBe(exceededMib);
  expect(measurements).toBeLessThanOrEqual(2);
});

it("a spool goes on while the size of the data is unknown", async () => {
  const limit = new SpoolLimit(async () => null);
  expect(limit.add(200 * MIB)).toBe(true);
  expect(await limit.isExceeded()).toBe(false);
  expect(limit.add(MIB)).toBe(false);
});
