import { expect, it } from "vitest";
import { EventSelection, findRestorePoint } from "../../../../src/streams/backup/history/restore-point.ts";
import { holesBetween } from "../../../../src/streams/backup/history/timeline.ts";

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
  expect(["whole", "other"].map((key) => point.changed.mayHave(key))).toEqual([true, false]);
});

it("a history without a consistent batch has no restore point", async () => {
  expect(await pointOf(batch("half", 1, false, [BEGIN]))).toBeNull();
});

it("a second snapshot leaves a hole until the history is consistent again", async () => {
  const again = { ...BEGIN, reason: "compacted", timeMs: 50 };
  const { timeline } = await findRestorePoint(async function* () {
    yield* [batch("a", 10, true, [BEGIN]), batch("a", 20, true), batch("a", 60, false, [again])];
    yield* [batch("a", 70, true), batch("a", 80, true), batch("a", 90, true, [again])];
  });
  expect(timeline.spans.join(" ")).toBe("10,20 70,80 90,90");
  expect(holesBetween([...timeline.spans, [15, 30], [75, 89]])).toEqual([[30, 70]]);
});

it("a child stops with its parent, even if its leader's clock is behind", () => {
  const split = { type: "split", shard: 0, formerCount: 1, placement: { shardCount: 2 } };
  const commit = (timeMs, record) => ({ type: "commit", timeMs, records: [record] });
  const position = { isConsistent: true };
  const selection = new EventSelection(10);
  selection.select({ events: [], position });
  const events = [commit(11, split), commit(9, { type: "delete", shard: 1, key: "late" })];
  expect(selection.select({ events, position })).toEqual([]);
});
