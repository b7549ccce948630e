/** A replay that reads the entries in a second pass. The tests in test/consensus/disk cover it with damage. */
import { expect, test } from "vitest";
import { ReplayMemory } from "../../../src/consensus/log-store/replay-memory.ts";
import { StoreRecordEncoder } from "../../../src/consensus/log-store/store-record.ts";
import { StoreReplay } from "../../../src/consensus/log-store/store-replay.ts";
import { EMPTY_CONFIGURATION } from "../../../src/consensus/raft/configuration.ts";

const MIB = 2 ** 20;
const baseAt = (index) => ({ index, term: 1, configuration: EMPTY_CONFIGURATION });
const write = (fields) => ({
  type: "group",
  group: 1,
  base: null,
  machine: null,
  entries: [],
  hardState: null,
  ...fields,
});
const entry = (index) => ({ kind: "data", index, term: 1, data: Uint8Array.of(index) });
const records = [
  { type: "node", nodeId: "00000000000000aa", boots: [], clusterId: null, map: null, founding: null },
  write({ base: baseAt(1), hardState: { term: 1, vote: null, commit: 1 } }),
  ...[2, 3, 4, 5].map((index) => write({ entries: [entry(index)] })),
  { type: "checkpoint", group: 1, base: baseAt(4), machine: { file: "newest", bytes: 1 } },
].map((change, at) => new StoreRecordEncoder().encode(at + 1, [change]).bytes);

test.each([
  { damage: null, firstRead: 6, indexes: [5] },
  { damage: "damaged", firstRead: 3, indexes: [2, 3, 4, 5] },
])(
  "only the entries after the newest usable checkpoint are read again, and copied: $indexes",
  async (row) => {
    const replay = new StoreReplay(2, undefined, false);
    for (const record of records) replay.add(record);
    const check = (machine) => (machine === null ? null : row.damage);
    await replay.readEntries(check, async function* (from) {
      expect(from).toBe(row.firstRead);
      yield* records.slice(from - 1);
    });
    const { entries } = replay.finish(check).groups[0];
    expect(entries).toEqual(row.indexes.map(entry));
    expect(records.some(({ buffer }) => entries.some(({ data }) => data.buffer === buffer))).toBe(false);
  },
);

test("a long log lies in mapped buffers, except for its end", () => {
  const memory = new ReplayMemory(8 * MIB);
  const copies = Array.from({ length: 8 }, (_, at) => memory.keep(new Uint8Array(MIB).fill(at)));
  expect(copies.map((copy) => [copy[0], copy.at(-1)])).toEqual(copies.map((_, at) => [at, at]));
  expect(copies.map(({ buffer }) => buffer.byteLength / MIB)).toEqual([32, 32, 32, 32, 32, 32, 32, 1]);
});
