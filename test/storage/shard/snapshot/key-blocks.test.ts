/** Snapshots that carry keys in blocks. The conformance suite of keyspaces compares them with a `Map` under random writes. */
// @tier main-compute
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { readCheckpoint } from "../../../../src/consensus/disk/checkpoint-file.ts";
import { COPIED_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { ShardMachine } from "../../../../src/requests/replica/shard-machine.ts";
import { decodeSnapshotChunk } from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { BLOCK_VALUE_BYTES_MAX, KeyBlockWriter } from "../../../../src/storage/store/engine/key-block.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";
import { ENGINE_COSTS } from "../../../../src/storage/store/memory-cost.ts";
import { loaded, slicesOf, variedShard } from "./varied-shard.ts";

const typesOf = (slices) =>
  slices.flatMap((slice) => decodeSnapshotChunk(slice).records.map(({ type }) => type));

describe("a snapshot in blocks", () => {
  test.each([3, 3_000])("restores what one in entries does, with collections of %i members", (members) => {
    const shard = variedShard(members);
    for (const bytes of [512, 513, 16_384, 16_385]) shard.set(`of ${bytes}`, "v".repeat(bytes));
    const { machine } = shard;
    const [ours, theirs] = ["blocks", "entries"].map((form) => loaded(slicesOf(machine, form, 100)));
    expect([ours.digest(), ours.accountedBytes]).toEqual([machine.digest(), machine.accountedBytes]);
    expect(slicesOf(ours, "entries")).toEqual(slicesOf(theirs, "entries"));
    const keyCounts = { type: "key-counts" } as const;
    expect(ours.query(keyCounts, null)).toEqual(theirs.query(keyCounts, null));
  });

  test("has the same bytes whatever the memory of the replica looks like, and whatever is written meanwhile", () => {
    const shard = variedShard(3, { hashSeed: [1, 2] });
    for (let key = 0; key < 900; key++) shard.set(`key${key}`, "SECRET".repeat(1 + (key % 150)));
    for (let key = 0; key < 900; key++) {
      if (key % 3 === 0) shard.run({ type: "delete", keys: [`key${key}`] });
      else shard.set(`key${key}`, "new".repeat(key % 290));
    }
    shard.run({ type: "call", args: ["sadd", "set", "just changed"] });
    const expected = slicesOf(loaded(slicesOf(shard.machine, "entries")), "blocks", 2_000);
    let key = 900;
    const slices = slicesOf(shard.machine, "blocks", 2_000, () => {
      shard.run({ type: "call", args: ["hset", "hash", "field1", "late"] });
      shard.run({ type: "delete", keys: [`key${--key}`] });
      shard.set(`key${--key}`, "late");
    });
    expect(Buffer.concat(slices).equals(Buffer.concat(expected))).toBe(true);
    expect(Buffer.concat(slices).includes("SECRET")).toBe(false);
  });

  test("copies packed collections of every size as bytes", () => {
    const shard = variedShard();
    for (let bytes = 1; bytes < 600; bytes++)
      shard.run({ type: "call", args: ["rpush", `list${bytes}`, "v".repeat(bytes)] });
    const packed = loaded(slicesOf(shard.machine, "blocks"));
    const appendText = vi.spyOn(KeyBlockWriter.prototype, "appendText");
    onTestFinished(() => appendText.mockRestore());
    const copy = loaded(slicesOf(packed, "blocks"));
    expect(appendText.mock.calls.length).toBe(0);
    expect([copy.digest(), copy.accountedBytes]).toEqual([
      shard.machine.digest(),
      shard.machine.accountedBytes,
    ]);
  });

  test("is written by the machine of a replica", () => {
    const machine = new ShardMachine();
    machine.cache = variedShard().machine;
    expect(typesOf([machine.beginSnapshot().next(64 * 1024)])).toContain("block");
  });

  test("can hold any value of the value log", () => {
    expect(COPIED_BYTES_MAX).toBe(BLOCK_VALUE_BYTES_MAX);
  });

  test("is refused if a slice is missing, repeated or out of order", () => {
    const slices = slicesOf(variedShard().machine, "blocks", 50);
    for (let at = 0; at < slices.length; at++)
      for (const changed of [
        slices.slice(0, at),
        slices.toSpliced(at, 1),
        slices.toSpliced(at, 0, slices[at]),
      ])
        expect(() => loaded(changed)).toThrow(/the snapshot cannot be restored/);
  });

  test("in a checkpoint of release 0.3.0 is read whole", () => {
    const path = fileURLToPath(new URL("key-blocks.ckpt", import.meta.url));
    const slices = Array.from(readCheckpoint(path), (slice) => Buffer.from(slice));
    const expected = JSON.parse(readFileSync(new URL("key-blocks.json", import.meta.url), "utf8"));
    const machine = loaded(slices);
    expect(typesOf(slices)).toEqual(expected.records);
    expect([machine.digest(), machine.accountedBytesAt(3)]).toEqual([
      expected.digest,
      expected.accountedBytes,
    ]);
    expect(machine.query({ type: "get", key: "overwritten" }, null)).toBe("second");
    expect(slicesOf(machine, "blocks")).toEqual(slices);
  });
});

describe("a keyspace", () => {
  const load = (bytes, keys = 1) => {
    const keyspace = new SegmentKeyspace([1, 2]);
    keyspace.loadBlock({ keys, totalKeys: 2 ** 50, bytes: Uint8Array.from(bytes) }, 100, 5);
    return keyspace;
  };
  const [K, V] = Buffer.from("kv");

  test("loads a block with its own heat", () => {
    const entry = load([2, 1, 1, 7, 9, K, V]).get("k");
    expect([entry.value, entry.createdRevision, entry.version, entry.heat]).toEqual(["v", 7, 9, 5]);
  });

  test.each([
    ["unexpected end", [0, 1, 2, 1, K, V]],
    ["invalid flags 16", [16, 1, 1, 1, K, V]],
    ["invalid flags 8", [8, 1, 1, 1, 1, K, V]],
    ["key or value too long", [0, 1, 0x81, 0x80, 1, 1, K]],
    ["key or value too long", [0, 0xff, 0xff, 0x7f, 1, 1, K]],
    ["revision 0 is out of order", [0, 1, 1, 0, K, V]],
    ["revision 101 is out of order", [0, 1, 1, 101, K, V]],
    ["revision 1 is out of order", [0, 1, 0, 1, K, 0, 1, 0, 0, V]],
    ["duplicate key", [0, 1, 0, 1, K, 0, 1, 0, 1, K]],
    ["2 keys instead of the declared 1", [0, 1, 0, 1, K, 0, 1, 0, 1, V]],
    ["number above", [2, 1, 0, 1, ...Array(7).fill(0xff), 0x7f, K]],
    ["invalid timestamp", [4, 1, 0, 1, ...Array(8).fill(0xff), K]],
    ["tag 4 is not that of a collection", [1, 1, 2, 1, K, 4, 0]],
    ["unexpected end", [1, 1, 1, 1, K, 8, 0, 1, 0, 1, V]],
  ])("refuses a block with: %s", (message, bytes) => {
    expect(() => load(bytes)).toThrow(expect.objectContaining({ code: "CREMA_PROTOCOL" }));
    expect(() => load(bytes)).toThrow(message);
  });

  test("indexes the guards and tag records of a block", () => {
    const block = slicesOf(variedShard().machine, "blocks")
      .flatMap((slice) => decodeSnapshotChunk(slice).records)
      .find(({ type }) => type === "block");
    const keyspace = new SegmentKeyspace([1, 2]);
    keyspace.loadBlock(block, 1_000, 0);
    expect([keyspace.computed.guardCount, keyspace.computed.pinned(ENGINE_COSTS).entries]).toEqual([1, 1]);
    expect(keyspace.computed.guardOf("k")).toBeDefined();
  });

  test("keeps memory for a snapshot only for changed keys, and at most once for each", () => {
    const keyspace = new SegmentKeyspace([1, 2]);
    const keys = Array.from({ length: 20_000 }, (_, at) => `key:${String(at).padStart(12, "0")}`);
    let revision = 0;
    for (const key of keys) keyspace.insert(key, "v".repeat(64), ++revision, revision, 0);
    const [bytes, snapshot] = [keyspace.offHeapBytes, keyspace.snapshot()];
    const overwrite = (step) => {
      for (let at = 0; at < keys.length; at += step)
        keyspace.replace(keys[at], keyspace.get(keys[at]), "w".repeat(64), ++revision);
    };
    overwrite(100);
    expect(snapshot.keptBytes).toBeLessThan(bytes / 40);
    for (let round = 0; round < 3; round++) overwrite(1);
    expect([keyspace.offHeapBytes, snapshot.keptBytes < 1.6 * bytes]).toEqual([bytes, true]);
    while (snapshot.nextBlock(64 * 1024) !== null) snapshot.releaseBlocks();
    expect(snapshot.keptBytes).toBeLessThan(bytes / 4);
  });
});
