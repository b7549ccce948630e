import { expect, it } from "vitest";
import { findRestorePoint } from "../../src/backup/history/restore-point.ts";

/** One commit that deletes `key` in shard 0. */
function batch(key, timeMs, isConsistent, before = []) {
  const commit = { type: "commit", timeMs, transaction: null, records: [{ type: "delete", shard: 0, key }] };
  const position = { cluster: "0".repeat(16), isConsistent, shards: [null] };
  return { type: "batch", batch: { events: [...before, commit], position, cut: 0, asOfMs: timeMs } };
}

const BEGIN = { type: "snapshot-begin", shard: 0, reason: "start", timeMs: 0 };

const pointOf = async (...items) =>
  (
    await findRestorePoint(async function* () {
      yield* items;
    })
  ).point;

it("a history that ends inside a transaction is restored up to its last consistent batch", async () => {
  const point = await pointOf(batch("whole", 1, true, [BEGIN]), batch("half", 2, false));
  expect(point).toMatchObject({ items: 1, asOfMs: 1 });
  expect([...point.spans.latest.get(0).keys]).toEqual(["whole"]);
});

it("a history without a consistent batch has no restore point", async () => {
  expect(await pointOf(batch("half", 1, false, [BEGIN]))).toBeNull();
});
