/** The cases of the merger that a healthy cluster rarely produces. */
import { expect, test } from "vitest";
import { clusterId } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { WireError } from "../../../../src/foundation/encoding/wire-error.ts";
import { endFrame } from "../../../../src/streams/changes/format/change-frame.ts";
import { decodeBatch, encodeBatch } from "../../../../src/streams/changes/stream/batch-codec.ts";
import { Merger } from "../../../../src/streams/changes/stream/merger.ts";

/** Groups are written as `key`, or as `role number key` for transaction `number`, which shard 0 decides and shard 1 takes part in. */
function entry(shard: number, sequence: number, ...texts: string[]) {
  const groups = texts.map((text) => {
    const [role, number, key] = text.includes(" ") ? text.split(" ") : [null, null, text];
    const id = { shard: 0, session: 1, sequence: Number(number) };
    const tag = role && { role, id, participants: role === "commit" ? [1] : [] };
    return { tag, records: key ? [{ type: "delete", reason: "deleted", shard, sequence, key }] : [] };
  });
  return { shard, sequence, check: 0, timeMs: 1, bytes: 10, groups };
}

function mergerOf(...entries): Merger {
  const merger = new Merger(
    [0, 1].map(() => ({ sequence: 0, check: 0, ahead: null })),
    2,
  );
  merger.holdTransactions();
  for (const each of entries) merger.addEntry(each);
  return merger;
}

function drain(merger: Merger): string[] {
  const events = [];
  while (merger.step(events));
  return events.map(({ records }) => records.map(({ key, sequence }) => key + sequence).join(" "));
}

test("transactions that two shards apply in opposite orders are delivered one by one", () => {
  const merger = mergerOf(
    entry(0, 1, "commit 1 a", "commit 2 b"),
    entry(1, 1, "prepare 1", "prepare 2"),
    entry(1, 2, "x", "part 2 d"),
  );
  expect([drain(merger), merger.wants(1, 0), merger.wants(0, 0)]).toEqual([["x2"], true, false]);
  merger.addEntry(entry(1, 3, "part 1 c"));
  expect(drain(merger)).toEqual(["a1 c3", "b1 d2"]);
  expect(merger.watermarks.map(({ sequence, ahead }) => [sequence, ahead])).toEqual([
    [1, null],
    [3, null],
  ]);
});

test("a part does not overtake a change of its key, even if the shards then wait for each other", () => {
  const merger = mergerOf(
    entry(0, 1, "commit 1 a"),
    entry(0, 2, "commit 2 b"),
    entry(1, 1, "prepare 1", "prepare 2"),
    entry(1, 2, "part 2 d"),
    entry(1, 3, "guard"),
    entry(1, 4, "part 1 guard"),
    entry(0, 3, "z"),
  );
  const [together, ...later] = drain(merger);
  expect([together.split(" ").toSorted(), later]).toEqual([["a1", "b2", "d2", "guard3", "guard4"], ["z3"]]);
  expect(together.indexOf("guard3")).toBeLessThan(together.indexOf("guard4"));
});

test("a part that was lost is given up only at a barrier of a later round", () => {
  const merger = mergerOf();
  merger.round = 1;
  merger.addEntry(entry(0, 1, "commit 1 a"));
  merger.addBarrier(1, 1, 0);
  merger.addBarrier(1, 2, 1);
  expect(drain(merger)).toEqual([]);
  merger.addEntry(entry(1, 1));
  expect(drain(merger)).toEqual(["a1"]);
});

/** Shard 1 splits off shard 3 at entry 5. */
const SPLIT = {
  ...entry(1, 5),
  groups: [
    { tag: null, records: [{ type: "split", key: "split", sequence: 5, placement: { shardCount: 4 } }] },
  ],
};

function withChild(frame) {
  for (const { tag } of frame.groups) if (tag?.role === "commit") tag.participants = [3];
  return frame;
}

test("a child is delivered after the split, and is inherited in positions before it", () => {
  const merger = mergerOf(entry(1, 1, "prepare 1"), entry(1, 2, "part 1 b"), SPLIT, entry(3, 6, "child"));
  expect([drain(merger), merger.watermarks.length]).toEqual([[], 2]);
  merger.addEntry(entry(0, 1, "commit 1 a"));
  expect(drain(merger)).toEqual(["a1 b2", "split5", "child6"]);
  expect(merger.watermarks.map((mark) => mark.sequence ?? mark)).toEqual([1, 5, "inherited", 6]);
});

test("a commit with a part on an unknown shard waits, and has the shard's parent read on", () => {
  const merger = mergerOf(withChild(entry(0, 1, "commit 1 a")));
  expect([drain(merger), merger.wants(1, 0)]).toEqual([[], true]);
  expect(merger.addEntry(SPLIT)).toEqual([3]);
  merger.addEntry(entry(3, 6, "prepare 1", "part 1 b"));
  expect(drain(merger)).toEqual(["split5", "a1 b6"]);
});

test("shards that wait for each other across a split are delivered together, the parent before its child", () => {
  const merger = mergerOf(
    entry(0, 1, "prepare 3"),
    withChild(entry(0, 2, "commit 2 a")),
    entry(0, 3, "commit 1 b"),
    entry(1, 1, "prepare 1", "part 1 c"),
    SPLIT,
    entry(3, 6, "prepare 2", "part 2 d"),
  );
  const order = drain(merger).join(" ").split(" ");
  expect(order.toSorted()).toEqual(["a2", "b3", "c1", "d6", "split5"]);
  expect(order.indexOf("split5")).toBeLessThan(order.indexOf("d6"));
});

test("a damaged batch is refused, and one with a matching checksum never crashes the decoder", () => {
  const { records } = entry(1, 1, "key").groups[0];
  const set = { ...records[0], type: "set", value: "value", version: 1, expiresAtMs: 5 };
  const events = [
    { type: "commit", timeMs: 1, transaction: "0:1:1", records: [...records, set] },
    { type: "snapshot-end", shard: 1 },
  ];
  const position = { cluster: clusterId("00000000000000aa"), isConsistent: false, shards: [null] };
  const random = new Random(43, 2);
  for (let round = 0; round < 2_000; round++) {
    const frame = encodeBatch({ events, position, cut: 1, asOfMs: 2 }, round % 4 === 0);
    frame[8 + random.nextBelow(frame.length - 8)] ^= random.nextBetween(1, 255);
    expect(() => decodeBatch(frame)).toThrow(WireError);
    const writer = new ByteWriter();
    writer.raw(frame);
    endFrame(writer, 0);
    try {
      decodeBatch(writer.view());
    } catch (error) {
      if (!/^invalid position/.test(error.message)) expect(error).toBeInstanceOf(WireError);
    }
  }
});
