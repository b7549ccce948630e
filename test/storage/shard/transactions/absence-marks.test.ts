import { expect, test } from "vitest";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { MARKS_BYTES_MAX, NO_MARK } from "../../../../src/storage/shard/transactions/absence-marks.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { drained, restored, ShardDriver } from "../shard-driver.ts";

const mark = (shard, ...keys) => shard.run({ type: "mark-absent", keys });
const holds = (shard, key, mark) =>
  shard.run({ type: "transaction", steps: [], conditions: [{ key, version: 0, mark }] }) !== null;

test("a mark ends when its key is created, and a later mark does not revive it", () => {
  const shard = new ShardDriver().upgrade();
  const [first] = mark(shard, "k");
  shard.set("other", "v");
  expect(mark(shard, "k", "other")).toEqual([first, NO_MARK]);
  expect(holds(shard, "k", first)).toBe(true);
  shard.set("k", "v");
  shard.run({ type: "delete", keys: ["k"] });
  const [second] = mark(shard, "k");
  expect([first, second, undefined].map((each) => holds(shard, "k", each))).toEqual([false, true, true]);
});

test("a replica that is built from a snapshot has the same marks, and a backup has none", () => {
  const shard = new ShardDriver().upgrade();
  const marks = mark(shard, "a", "b");
  const copy = (form) =>
    restored(
      drained(shard.machine.beginSnapshot(form)).map((chunk) => {
        const writer = new ByteWriter();
        encodeSnapshotChunk(writer, chunk);
        return decodeSnapshotChunk(writer.take());
      }),
    );
  const query = { type: "absence-marks", keys: ["a", "b"] };
  expect(copy("blocks").query(query, null)).toEqual(marks);
  expect(copy("blocks").digest()).toBe(shard.machine.digest());
  expect(copy("plain").query(query, null)).toEqual([NO_MARK, NO_MARK]);
});

test("a full table drops the marks that were renewed longest ago, but none of the running WATCH", () => {
  const shard = new ShardDriver().upgrade();
  const filling = (name, share) =>
    Array.from({ length: (share * MARKS_BYTES_MAX) / 1024 }, (_, at) => `${name}${at}`.padEnd(960));
  const [old, renewed] = mark(shard, "old", "renewed");
  mark(shard, ...filling("a", 0.75));
  mark(shard, "renewed");
  mark(shard, ...filling("b", 0.75));
  expect([holds(shard, "old", old), holds(shard, "renewed", renewed)]).toEqual([false, true]);
  const keys = filling("c", 2);
  expect(holds(shard, keys[0], mark(shard, ...keys)[0])).toBe(true);
  mark(shard, "last");
  const kept = shard.machine.query({ type: "absence-marks", keys }, null).filter((each) => each !== NO_MARK);
  expect(kept.length).toBeLessThanOrEqual(keys.length / 2);
});
