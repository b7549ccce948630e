import { expect, it } from "vitest";
import { planSpace } from "../../../src/consensus/disk/space-plan.ts";

const MIB = 2 ** 20;

it.each([
  { dataMib: 100, freeMib: 140, takes: true },
  { dataMib: 100, freeMib: 110, takes: false },
  { dataMib: 0, freeMib: 2, takes: true },
])("with $freeMib MiB left, a checkpoint of $dataMib MiB is taken: $takes", ({ dataMib, freeMib, takes }) => {
  const group = {
    group: 1,
    dataBytes: dataMib * MIB,
    newestFileBytes: 100 * MIB,
    fallbackFileBytes: 100 * MIB,
    logBytes: 80 * MIB,
    newLogBytes: 40 * MIB,
    ageBytes: 80 * MIB,
    newAgeBytes: 40 * MIB,
  };
  const plan = planSpace({
    groups: [group],
    logBytes: 80 * MIB,
    checkpointsKept: 2,
    baseBytes: 32 * MIB,
    spareBytes: -MIB,
    lastFreeBytes: freeMib * MIB,
  });
  expect(plan).toMatchObject({ checkpoints: takes ? [1] : [], releases: [1] });
});

it.each([
  { newMib: 30, isCopyOwed: true, takes: true },
  { newMib: 10, isCopyOwed: true, takes: false },
  { newMib: 30, isCopyOwed: false, takes: false },
])(
  "after $newMib of 36 MiB, with a copy owed: $isCopyOwed, a checkpoint is taken: $takes",
  ({ newMib, isCopyOwed, takes }) => {
    const logBytes = newMib * MIB;
    const sizes = { dataBytes: 40 * MIB, newestFileBytes: 40 * MIB, fallbackFileBytes: null };
    const ages = { logBytes, newLogBytes: logBytes, ageBytes: logBytes, newAgeBytes: logBytes };
    const plan = planSpace({
      groups: [{ group: 1, isCopyOwed, ...sizes, ...ages }],
      logBytes,
      checkpointsKept: 2,
      baseBytes: 32 * MIB,
      spareBytes: 200 * MIB,
      lastFreeBytes: null,
    });
    expect(plan.checkpoints).toEqual(takes ? [1] : []);
  },
);

it.each([
  { diskMib: 2_832, logMib: 832 },
  { diskMib: 3_160, logMib: 1_032 },
  { diskMib: 4_160, logMib: 1_282 },
  { diskMib: 7_160, logMib: 2_032 },
  { diskMib: 1_000_000, logMib: 2_032 },
])("with $diskMib MiB for 1,000 MiB of data, the log may reach $logMib MiB", ({ diskMib, logMib }) => {
  const dataBytes = 1_000 * MIB;
  const sizes = { dataBytes, newestFileBytes: dataBytes, fallbackFileBytes: dataBytes };
  const ages = { logBytes: 0, newLogBytes: 0, ageBytes: 0, newAgeBytes: 0 };
  const plan = planSpace({
    groups: [{ group: 1, isCopyOwed: false, ...sizes, ...ages }],
    logBytes: 0,
    checkpointsKept: 2,
    baseBytes: 32 * MIB,
    spareBytes: diskMib * MIB - 2 * dataBytes,
    lastFreeBytes: null,
  });
  expect(plan.ageBytesMax).toBe(logMib * MIB);
});
