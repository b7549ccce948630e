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
