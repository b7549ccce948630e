import { describe, expect, test } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { SLOTS } from "../../../src/foundation/base/slots.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { ShardMap, ShardMapCache, shardsOf } from "../../../src/foundation/sharding/shard-map.ts";

const { modulo } = await loadKeyHash();
const mapOf = (shardCount: number, keyHash?: "crc16") => new ShardMap({ shardCount, keyHash }, modulo);

describe("a shard map", () => {
  // xxhash64: "a" is 0x…6e5b and "abc" is 0x…0999. Slots: "foo" is 12,182 and "bar" is 5,061.
  test.each([
    ["a", 1, undefined, 0],
    ["a", 16, undefined, 0xb],
    ["a", 4_096, undefined, 0xe5b],
    ["abc", 256, undefined, 0x99],
    ["cart:{abc}", 256, undefined, 0x99],
    ["foo", 1, "crc16", 0],
    ["foo", 3, "crc16", 2],
    ["foo", 16, "crc16", 11],
    ["bar", 16, "crc16", 4],
    ["{bar}:foo", 4_096, "crc16", 1_265],
  ] as const)(
    "puts %j, of %i shards with hash %s, on shard %i in every database",
    (key, count, hash, shard) => {
      for (const database of [0, 1, 15])
        expect(mapOf(count, hash).shardOf(nameIn(database, key))).toBe(shard);
    },
  );

  test.each([undefined, "crc16"] as const)("places a keyless script by its slot with hash %s", (hash) => {
    expect(mapOf(16, hash).shardOfKeylessScript("foo")).toBe(11);
  });

  test.each([1, 3, 16, 4_096])("divides the slots evenly and in order among %i shards", (count) => {
    const map = mapOf(count, "crc16");
    let next = 0;
    for (const shard of map.ids) {
      const { first, last } = map.slotsOf(shard);
      expect([first, map.shardOfSlot(first), map.shardOfSlot(last)]).toEqual([next, shard, shard]);
      expect(Math.abs(last - first + 1 - SLOTS / count)).toBeLessThan(1);
      next = last + 1;
    }
    expect(next).toBe(SLOTS);
  });

  test("lists its shards and groups, and walks them in the same order", () => {
    const map = mapOf(3);
    expect(map).toMatchObject({ count: 3, ids: [0, 1, 2], groups: [1, 2, 3], allGroups: [0, 1, 2, 3] });
    expect([map.first, ...map.ids.map((shard) => map.next(shard))]).toEqual([0, 1, 2, null]);
    expect([-1, 0, 0.5, 2, 3, Number.NaN].filter((shard) => map.has(shard))).toEqual([0, 2]);
  });

  test.each([
    [0, 0, "0"],
    [5, 0, "5"],
    [5, 2, "37"],
    [15, Number.MAX_SAFE_INTEGER, "144115188075855871"],
  ])("writes shard %i at position %i as the cursor %s, and reads it back", (shard, position, cursor) => {
    const map = mapOf(16);
    expect(map.formatCursor(map.ids[shard], position)).toBe(cursor);
    expect(map.parseCursor(BigInt(cursor))).toEqual({ shard, position });
  });

  test("rejects a cursor whose position is too large", () => {
    expect(mapOf(16).parseCursor(144_115_188_075_855_872n)).toBe(null);
  });

  test.each([0, 1.5, 4_097])("cannot have %d shards", (count) => {
    expect(() => mapOf(count)).toThrow("1..4096 shards");
  });

  test("is built once per layout", () => {
    const maps = new ShardMapCache(modulo);
    const map = maps.of({ shardCount: 4 });
    expect(maps.of({ shardCount: 4 })).toBe(map);
    expect(maps.of({ shardCount: 4, keyHash: "crc16" }).hashName).toBe("crc16");
    expect(maps.of({ shardCount: 8, keyHash: "crc16" }).count).toBe(8);
    expect(shardsOf({ shardCount: 4 })).toBe(shardsOf({ shardCount: 4 }));
  });
});

test("a node without a cluster map has only the system group", () => {
  expect(shardsOf(null)).toMatchObject({ count: 0, ids: [], groups: [], allGroups: [0] });
});

test("maps of one layout share their lists, because every replica has a map", () => {
  const [one, other] = [1, 2].map(() => new ShardMap({ shardCount: 4_096, foundingShards: 16 }, () => 0));
  expect([one.ids === other.ids, one.ordered === other.ordered]).toEqual([true, true]);
});
