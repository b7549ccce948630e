import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

const MIB = 2 ** 20;

/** A node with a limit of 256 MiB has a pool of 32 MiB, and 64 MiB for replies. */
function budgetOf() {
  const clock = new VirtualClock();
  const budget = new TransitBudget(clock);
  budget.dataBytesMax = () => 256 * MIB;
  const events = [];
  const claim = (name) => {
    const made = budget.claim({
      onGranted() {
        events.push(`${name} granted`);
        made.set(made.grantedBytes, true);
      },
      onTooSlow() {
        events.push(`${name} closed`);
        made.release();
      },
    });
    return made;
  };
  const read = (name, value, mib) => {
    const held = budget.holdReply(value, value, mib * MIB, () => {
      events.push(`${name} closed`);
      held.release();
    });
    return held;
  };
  return { clock, budget, events, claim, read };
}

test("requests share the pool, one goes beyond it, and the others wait in order", async () => {
  const { clock, events, claim } = budgetOf();
  const [first, second, third, fourth, medium, small] = ["1", "2", "3", "4", "medium", "small"].map(claim);
  expect([first.set(30 * MIB, true), second.set(200 * MIB, true)]).toEqual([true, true]);
  expect([third.set(100 * MIB, true), fourth.set(40 * MIB, true)]).toEqual([false, false]);
  expect([medium.set(2 * MIB, true), small.set(100_000, true)]).toEqual([true, true]);
  second.release();
  await clock.runFor(1);
  expect(events).toEqual(["3 granted"]);
  third.release();
  await clock.runFor(1);
  expect(events).toEqual(["3 granted", "4 granted"]);
});

test("a pipeline beyond the pool takes its turn behind a request that waits", async () => {
  const { clock, events, claim } = budgetOf();
  const [pipeline, other] = ["pipeline", "other"].map(claim);
  pipeline.set(100 * MIB, true);
  other.set(50 * MIB, true);
  expect(pipeline.set(200 * MIB, true, 100 * MIB)).toBe(false);
  expect(pipeline.set(100 * MIB, true, 100 * MIB)).toBe(false);
  await clock.runFor(1);
  expect(events).toEqual(["other granted"]);
  other.release();
  await clock.runFor(1);
  expect(events).toEqual(["other granted", "pipeline granted"]);
});

test("a client that sends nothing is closed only while another waits, and one that sends is not", async () => {
  const { clock, events, claim } = budgetOf();
  const [silent, slow, waiting] = ["silent", "slow", "waiting"].map(claim);
  slow.set(30 * MIB, true);
  silent.set(100 * MIB, true);
  for (let second = 0; second < 60; second++) {
    slow.transferredBytes += MIB / 4;
    await clock.runFor(1_000);
  }
  expect(events).toEqual([]);
  waiting.set(50 * MIB, true);
  await clock.runFor(1_000);
  expect(events).toEqual(["silent closed", "waiting granted"]);
});

test("any number of readers may hold one value, but not many values", async () => {
  const { clock, budget, events, read } = budgetOf();
  for (let reader = 0; reader < 100; reader++) read("shared", "the stored value", 200);
  await clock.runFor(5_000);
  expect([events, budget.usedBytes]).toEqual([[], 200 * MIB]);
  const held = [1, 2, 3].map((version) => read(`version ${version}`, `version ${version}`, 30));
  await clock.runFor(5_000);
  expect(events).toEqual(Array(100).fill("shared closed"));
  for (const each of held) each.release();
  expect(budget.usedBytes).toBe(0);
});

test("requests of several parts all finish, within the pool and one request more", async () => {
  const request = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(fc.array(request, { maxLength: 3 }), { maxLength: 8 }), async (connections) => {
      const { clock, budget } = budgetOf();
      let finished = 0;
      const send = async (requests) => {
        let onGranted = () => {};
        const claim = budget.claim({ onGranted: () => onGranted(), onTooSlow: () => {} });
        for (const parts of requests) {
          let bytes = 0;
          for (const mib of parts) {
            const newBytes = bytes === 0 ? mib * MIB : 0;
            bytes += mib * MIB;
            if (!claim.set(bytes, true, newBytes))
              await new Promise((resolve) => {
                onGranted = resolve;
              });
            expect(budget.usedBytes).toBeLessThanOrEqual((32 + 160) * MIB);
            await new Promise((resolve) => clock.setTimer(mib, resolve));
          }
        }
        claim.release();
        finished++;
      };
      const sending = Promise.all(connections.map(send));
      expect(await clock.runUntil(() => finished === connections.length, 9_000)).toBe(true);
      await sending;
      expect(budget.usedBytes).toBe(0);
    }),
    { numRuns: 60 },
  );
});

test.for([
  { requestMib: 100, isStored: false, closed: [] },
  { requestMib: 200, isStored: true, closed: [] },
  { requestMib: 200, isStored: false, closed: ["reader closed"] },
])("the largest reply shares the limit with the largest request, unless it is stored: %j", async (row) => {
  const { clock, budget, events, claim, read } = budgetOf();
  const value = {};
  let isStored = true;
  budget.noteStored(value, () => isStored);
  read("reader", value, 200);
  await clock.runFor(5_000);
  claim("writer").set(row.requestMib * MIB, true);
  await clock.runFor(5_000);
  expect(events).toEqual([]);
  isStored = row.isStored;
  await clock.runFor(1_000);
  expect(events).toEqual(row.closed);
});

test.for([
  [1_000, ["old granted", "middle granted"]],
  [2_500, ["new granted", "middle granted"]],
  [10_500, ["old granted", "new granted"]],
])("the newest claims go first under overload, but none starves: after %i ms", async ([waitMs, expected]) => {
  const { clock, events, claim } = budgetOf();
  const claims = ["pooled", "beyond", "old", "middle", "new"].map(claim);
  for (const each of claims) each.set(30 * MIB, false);
  await clock.runFor(waitMs);
  for (const each of claims.slice(0, 2)) each.release();
  await clock.runFor(1);
  expect(events).toEqual(expected);
});

test("the pool is small while writes wait for their shard, and then grows again", async () => {
  const { clock, budget, events, claim } = budgetOf();
  budget.backedUpMs = clock.nowMs();
  const granted = Array.from({ length: 20 }, (_, at) => claim(at).set(MIB, false));
  expect(granted.filter(Boolean)).toHaveLength(5);
  expect([100, 5_000].map((bytes) => budget.delaysPipelined(bytes))).toEqual([false, true]);
  await clock.runFor(1_100);
  expect(budget.delaysPipelined(5_000)).toBe(false);
  expect(events).toHaveLength(4);
  await clock.runFor(2_000);
  expect(events).toHaveLength(15);
});
