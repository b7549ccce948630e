import { expect, test } from "vitest";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { FRAME_KINDS } from "../../../../src/streams/changes/format/change-frame.ts";
import { writeEntryFrame } from "../../../../src/streams/changes/format/entry-frame.ts";
import { LargeEntry } from "../../../../src/streams/changes/stream/large-entry.ts";
import { ShardReaders } from "../../../../src/streams/changes/stream/shard-readers.ts";

test("a large entry is read to its end from one node, although the leadership moves", async () => {
  const head = { shard: 0, sequence: 2, check: 0, timeMs: 1 };
  const frame = new ByteWriter();
  writeEntryFrame(frame, FRAME_KINDS.entry, head, []);
  const record = { type: "set", key: "key", value: "v".repeat(1_000), version: 1, expiresAtMs: 0 };
  const large = new LargeEntry(head, frame.view(), Array(5).fill({ record, totalBytes: 5_000 }));
  const asked = [];
  await new Promise((resolve, reject) => {
    const session = {
      isClosed: false,
      source: { clock: { nowMs: () => 0 } },
      routes: { leaderOf: () => (asked.length === 0 ? "old leader" : "new leader") },
      run: (task) => task.catch(reject),
      async ask(node, { shards: [{ skipBytes }] }) {
        asked.push([node, skipBytes]);
        return [{ shard: 0, status: "frames", bytes: large.read(skipBytes, 2_000) }];
      },
    };
    const addEntry = () => {
      session.isClosed = true;
      resolve();
      return [];
    };
    const merger = { wants: () => true, addEntry };
    const readers = new ShardReaders({ session, merger, intervalMs: 0, onEntries() {} });
    readers.follow(0, { sequence: 1, check: 0 }, null);
    readers.dispatch();
  });
  expect(asked).toEqual([0, 2_000, 4_000].map((position) => ["old leader", position]));
});
