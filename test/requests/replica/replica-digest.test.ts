/** A digest that races the writes of its shard. */
import { expect, test } from "vitest";
import { ReplicaDigest, UNREADABLE } from "../../../src/requests/replica/replica-digest.ts";
import { variedShard } from "../../storage/shard/snapshot/varied-shard.ts";
import { snapshotDigestOf } from "../../support/snapshot-digest.ts";

const KEYS = 2_000;
const BUDGET_BYTES = 200_000;

/** Begins a digest whose background steps run only when the test calls them. */
function begin(deps = {}) {
  const shard = variedShard();
  for (let key = 0; key < KEYS; key++) shard.set(`key${key}`, "v".repeat(1_000));
  const expected = snapshotDigestOf(shard.machine);
  const source = shard.machine.beginDigestSnapshot();
  const steps = [];
  const digest = new ReplicaDigest(source, {
    clock: { nowMs: () => 0 },
    background: { queueAs: (_urgency, _job, step) => steps.push(step) },
    sizeBytes: shard.machine.accountedBytes,
    budgetBytes: BUDGET_BYTES,
    isWanted: () => true,
    ...deps,
  });
  return { shard, source, steps, digest, expected };
}

test("a saturated replica finishes its digest within the budget, although the writes hit the keys that it reads last", () => {
  const { shard, source, digest, expected, steps } = begin();
  for (let key = KEYS - 1; key >= 0 && digest.result === null; key--) {
    while (!digest.keepUp(() => true));
    expect(source.copiedBytes).toBeLessThanOrEqual(BUDGET_BYTES);
    shard.set(`key${key}`, "new");
  }
  while (steps.length > 0) steps.pop()();
  expect([digest.result, shard.machine.snapshotsOpen]).toEqual([expected, 0]);
});

test("flushed keys are released before new data has replaced them", () => {
  const { shard, digest, expected } = begin();
  shard.run({ type: "clear-all" });
  digest.writtenBytes = 2 * BUDGET_BYTES + 1;
  digest.keepUp(() => false);
  expect(digest.result).toBe(expected);
});

test("a closed replica releases its snapshot, and has no result", () => {
  const { shard, digest, steps } = begin({ isWanted: () => false });
  steps.pop()();
  expect([digest.result, shard.machine.snapshotsOpen, steps]).toEqual([null, 0, []]);
});

test("a state that throws is reported as unreadable", () => {
  const errors = [];
  const { source, digest, steps } = begin({ onUnreadable: (error) => errors.push(error.message) });
  source.next = () => {
    throw new RangeError("outside the segment");
  };
  steps.pop()();
  expect([digest.result, errors]).toEqual([UNREADABLE, ["outside the segment"]]);
});
