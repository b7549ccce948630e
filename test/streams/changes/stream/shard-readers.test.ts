import { expect, test } from "vitest";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { FRAME_KINDS } from "../../../../src/streams/changes/format/change-frame.ts";
import { writeEntryFrame } from "../../../../src/streams/changes/format/entry-frame.ts";
import { LargeEntry } from "../../../../src/streams/changes/stream/large-entry.ts";
import { ShardReaders } from "../../../../src/streams/changes/stream/shard-readers.ts";
import { FAILED } from "../../../../src/streams/changes/stream/stream-session.ts";

const PARTS = 40;
const upTo = (count) => Array.from({ length: count }, (_, at) => at + 1);

function largeEntry(letter = "v") {
  const head = { shard: 0, sequence: 2, check: 0, timeMs: 1 };
  const frame = new ByteWriter();
  writeEntryFrame(frame, FRAME_KINDS.entry, head, []);
  const deferred = upTo(PARTS).map((at) => ({
    record: { type: "set", key: `key${at}`, value: letter.repeat(1_000), version: 1, expiresAtMs: 0 },
    totalBytes: 1_000 * at,
  }));
  return new LargeEntry(head, frame.view(), deferred);
}

/** Reads one entry. The leadership moves after the first request. `serve` returns null for a request that fails. */
async function read(serve) {
  const [asked, counts] = [[], []];
  await new Promise((resolve, reject) => {
    const session = {
      isClosed: false,
      source: { clock: { nowMs: () => 0 } },
      routes: { leaderOf: () => (asked.length === 0 ? "old" : "new"), refused() {} },
      run: (task) => task.catch(reject),
      async ask(node, { shards: [{ skipParts = 0, skipBytes }] }) {
        asked.push(node);
        const bytes = serve(node, skipParts, skipBytes);
        return bytes === null ? FAILED : [{ shard: 0, status: "frames", bytes }];
      },
    };
    const addEntry = () => {
      session.isClosed = true;
      resolve();
      return [];
    };
    const readers = new ShardReaders({
      isCopying: () => false,
      session,
      merger: { wants: () => true, addEntry },
      intervalMs: 0,
      wantsParts: () => true,
      onPart: ({ progress }) => counts.push(progress.count),
      onEntries() {},
    });
    readers.follow(0, { sequence: 1, check: 0 }, null);
    readers.dispatch();
  });
  return { asked, counts };
}

test("a large entry is read to its end from one node, although the leadership moves", async () => {
  const large = largeEntry();
  const { asked, counts } = await read((_node, skipParts, start) => large.read(skipParts, start, 2_500));
  expect([new Set(asked), counts]).toEqual([new Set(["old"]), upTo(PARTS)]);
});

test.each([
  ["continues on another replica", "v", true, upTo(PARTS)],
  ["begins again if that replica has other parts", "w", true, [...upTo(19), ...upTo(PARTS)]],
  ["begins again if that replica skips no parts", "v", false, [...upTo(19), ...upTo(PARTS)]],
])("an interrupted large entry %s", async (_name, letter, skips, expected) => {
  const [first, second] = [largeEntry(), largeEntry(letter)];
  const { counts } = await read((node, skipParts, start) => {
    if (node === "new") return second.read(skips ? skipParts : 0, start, 2_500);
    return start < 20_000 ? first.read(skipParts, start, 2_500) : null;
  });
  expect(counts).toEqual(expected);
});
