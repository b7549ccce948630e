import { expect, test } from "vitest";
import { CheckpointQueue } from "../../../src/consensus/host/checkpoint-queue.ts";
import { GroupCheckpoints } from "../../../src/consensus/host/group-checkpoints.ts";
import { DEFAULT_HOST_OPTIONS } from "../../../src/consensus/host/options.ts";

const MIB = 2 ** 20;

/** An endless checkpoint on a node so busy that background work runs in every tenth turn. Returns its size after 100 turns. */
function writtenWith(logBytesPerTurn: number, isOtherGroup = false): number {
  const deferred = [];
  let written = 0;
  const write = (slice) => {
    written += slice.length;
  };
  const source = { next: (bytes) => new Uint8Array(bytes), close: () => {} };
  const parts = {
    group: 1,
    store: { beginCheckpoint: () => ({ write }) },
    clock: { nowMs: () => 0, defer: (step) => deferred.push(step) },
    background: { queue: (_, step) => background.push(step) },
    line: new CheckpointQueue(),
    options: DEFAULT_HOST_OPTIONS,
    index: 1,
    logBytes: DEFAULT_HOST_OPTIONS.checkpointLogBytes,
    now: () => ({ machine: { beginSnapshot: () => source }, base: {} }),
  };
  const checkpoints = new GroupCheckpoints(parts);
  const growing = isOtherGroup ? new GroupCheckpoints({ ...parts, group: 2 }) : checkpoints;
  const background = [];
  checkpoints.look(2);
  if (isOtherGroup) checkpoints.request(2);
  for (let turn = 1; turn <= 100; turn++) {
    growing.appended(logBytesPerTurn);
    const before = written;
    for (const step of [...deferred.splice(0), ...(turn % 10 === 0 ? background.splice(0) : [])]) step();
    expect(written - before).toBeLessThanOrEqual(MIB);
  }
  return written;
}

test("a checkpoint stays in the background while the log grows slowly", () => {
  expect(writtenWith(2_000)).toBeLessThan(MIB);
});

test("a checkpoint outruns a log that grows fast, by a bounded amount in each turn", () => {
  expect(writtenWith(MIB / 8)).toBeGreaterThan(3 * 100 * (MIB / 8));
  expect(writtenWith(8 * MIB)).toBeGreaterThan(80 * MIB);
});

test("a checkpoint that the store has requested also outruns the logs of other groups", () => {
  expect(writtenWith(MIB / 8, true)).toBeGreaterThan(3 * 100 * (MIB / 8));
});
