/** The admission beside a model of one catch-up: writers of any rate against a snapshot and a replay of a given speed. */
import { expect, test } from "vitest";
import { CatchUp, offsetOf } from "../../../src/consensus/host/catch-up/catch-up.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { Admission } from "../../../src/requests/replica/admission.ts";
import { Write } from "../../../src/requests/replica/write.ts";
import { encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";

const MIB = 2 ** 20;
const [SHARD_BYTES, BUDGET_BYTES] = [900 * MIB, 180 * MIB];
const COMMAND = new Uint8Array(8 * MIB);

function model({ mayBeSlow = false, copiedPerByte = 0, isRetry = false } = {}) {
  const ends = [0];
  const log = { lastIndex: 0, bytesThrough: (index) => ends[index] };
  const snapshot = { copiedBytes: () => copiedPerByte * ends.at(-1) };
  const machine = { sizeBytes: SHARD_BYTES };
  const copy = new CatchUp({
    log,
    machine,
    index: 0,
    snapshot,
    budgetBytes: BUDGET_BYTES,
    mayBeSlow,
    isRetry,
  });
  let nowMs = 1_000;
  const admission = new Admission({ nowMs: () => nowMs }, { creditSources: new Set([copy]) }, () => {});
  const admits = (header, bytes) => {
    const writer = new ByteWriter();
    encodeSessionOp(writer, { ...header, command: { type: "persist", key: "k" } });
    COMMAND.set(writer.view());
    const write = new Write(0, null, COMMAND.subarray(0, Math.max(bytes, writer.length)), 0);
    return admission.admit(write, null, {}) !== "paced";
  };
  copy.tick(100, 0);
  const sequences = new Map();
  let replayed = 0;
  /** Returns how many of `count` writes of a session are admitted. */
  const write = (session, count, bytes = MIB / 10) => {
    for (let done = 0; done < count; done++) {
      const sequence = sequences.get(session) ?? 1;
      if (!admits({ session, sequence, lowWater: sequence }, bytes)) return done;
      sequences.set(session, sequence + 1);
      log.lastIndex = ends.push(ends.at(-1) + bytes) - 1;
    }
    return count;
  };
  /** Lets a tenth of a second pass. */
  const tick = (copyMibPerSecond) => {
    const bytes = (copyMibPerSecond * MIB) / 10;
    copy.position = log.lastIndex;
    if (copy.sentBytes < SHARD_BYTES) copy.sentBytes += bytes;
    else {
      copy.phase = "log";
      replayed = Math.min(replayed + bytes, offsetOf(log, log.lastIndex));
      copy.replayedTo(replayed);
    }
    nowMs += 100;
    copy.tick(100, ends.at(-1));
  };
  return { copy, admission, admits, write, tick };
}

test.each([
  [5, 64, false],
  [30, 64, true],
  [500, 64, true],
  [50, 8, true],
])(
  "writes of %d MiB/s beside a copy of %d MiB/s stay within the budget; slowed: %s",
  (writes, speed, isSlowed) => {
    const { copy, write, tick } = model();
    let refusals = 0;
    for (let ticks = 0; copy.phase === "snapshot" || copy.backlogBytes > 0; ticks++) {
      refusals += writes - write(1, writes);
      expect(copy.backlogBytes).toBeLessThan(1.02 * BUDGET_BYTES);
      expect((ticks * speed * MIB) / 10).toBeLessThan(SHARD_BYTES + 2.2 * BUDGET_BYTES);
      tick(speed);
    }
    expect(refusals > 0).toBe(isSlowed);
  },
);

test("a session that always comes first starves neither small nor large writes of others", () => {
  const { write, tick } = model();
  let [small, large] = [0, 0];
  for (let ticks = 0; ticks < 50; ticks++) {
    tick(64);
    write(1, 1_000);
    small += write(2, 10, 100);
    large += write(3, 1, 2 * MIB);
  }
  expect(small).toBe(500);
  expect(large).toBeGreaterThanOrEqual(5);
});

test("no write overtakes a refused one of its session, until its sender has given that up", () => {
  const { admission, admits, write, tick } = model();
  tick(64);
  write(1, 1_000);
  expect(admits({ session: 2, sequence: 1, lowWater: 1 }, 8 * MIB)).toBe(true);
  expect(admits({ session: 2, sequence: 2, lowWater: 2 }, 10)).toBe(false);
  for (let ticks = 0; ticks < 9; ticks++) tick(640);
  expect(admits({ session: 2, sequence: 3, lowWater: 2 }, 10)).toBe(false);
  expect(admission.admitBatch({ logBytes: 10 }, 1, null, {})).toBeNull();
  expect(admits({ session: 2, sequence: 3, lowWater: 3 }, 10)).toBe(true);
});

test.each([
  [false, 0],
  [true, 1_000],
])("overdue writes pass a copy, and all later ones if it is a retry: %s", (isRetry, later) => {
  const { admission, write, tick } = model({ isRetry });
  tick(64);
  const admitted = write(1, 1_000);
  admission.markOverdue(1, admitted + 20);
  expect([write(1, 20), write(1, 1_000)]).toEqual([20, later]);
});

test.each([
  ["has died", 0, false],
  ["is very slow", 1, false],
  ["has fallen behind by being slow", 20, true],
])("a receiver that %s stops slowing the writers within seconds, and overruns", (_, speed, mayBeSlow) => {
  const { copy, write, tick } = model({ mayBeSlow });
  for (let ticks = 0; ticks < 130; ticks++) {
    tick(ticks < 50 ? 64 : speed);
    write(1, 30);
  }
  expect([write(1, 3_000), copy.isOverrun]).toEqual([3_000, true]);
});

test("short writes that make the snapshot copy long values are paced by those values", () => {
  const { copy, admission, write, tick } = model({ copiedPerByte: 100 });
  for (let ticks = 0; ticks < 50; ticks++) {
    tick(64);
    write(1, 300, 1_000);
  }
  expect([admission.cause, copy.isOverrun]).toEqual(["copy", false]);
});
