import { expect, test } from "vitest";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { ShardMap } from "../../../src/foundation/sharding/shard-map.ts";
import {
  heirsOf,
  holdersOf,
  isDoubled,
  parentOf,
  treeOrder,
} from "../../../src/foundation/sharding/shard-tree.ts";

const keyHash = await loadKeyHash();
const KEYS = Array.from({ length: 2_000 }, (_, at) => `key:${at}`);
const mapOf = (hash, founding, shardCount) =>
  new ShardMap(
    { shardCount, keyHash: hash, ...(shardCount === founding ? {} : { foundingShards: founding }) },
    keyHash.modulo,
  );

test("shards descend from those of the founding", () => {
  expect([3, 6, 12, 9, 2].map((count) => isDoubled(3, count))).toEqual([true, true, true, false, false]);
  expect([2, 3, 5, 6, 11].map((shard) => parentOf(shard, 3))).toEqual([null, 0, 2, 0, 5]);
  expect(heirsOf(1, 3, 12)).toEqual([1, 4, 7, 10]);
  expect(treeOrder(2, 8)).toEqual([0, 4, 2, 6, 1, 5, 3, 7]);
});

test.each(["xxhash64", "crc16"].flatMap((hash) => [1, 3, 16].map((founding) => [hash, founding])))(
  "with %s and %i founding shards, a doubling leaves a key in its shard or gives it to that shard's child",
  (hash, founding) => {
    for (let count = founding; count <= 8 * founding; count *= 2) {
      const [before, after] = [mapOf(hash, founding, count), mapOf(hash, founding, 2 * count)];
      expect(KEYS.map((key) => after.shardOf(key) % count)).toEqual(KEYS.map((key) => before.shardOf(key)));
      const moved = KEYS.filter((key) => after.shardOf(key) >= count).length / KEYS.length;
      expect(moved).toBeCloseTo(0.5, 1);
    }
  },
);

test("a SCAN cursor of fewer shards continues at its shard, and then visits all descendants that it has not seen", () => {
  for (const count of [3, 6]) {
    const [before, after] = [mapOf("xxhash64", 3, count), mapOf("xxhash64", 3, 24)];
    for (const shard of before.ids) {
      expect(after.parseCursor(BigInt(before.formatCursor(shard, 77)))).toEqual({ shard, position: 77 });
      const rest = (map) => {
        const shards = [];
        for (let at = shard; at !== null; at = map.next(at)) shards.push(at);
        return shards;
      };
      expect(rest(after).sort()).toEqual(
        rest(before)
          .flatMap((each) => heirsOf(each, count, 24))
          .sort(),
      );
    }
  }
});

test("holdersOf finds the keys of a shard among more, fewer and as many shards", () => {
  expect(holdersOf(1, 2, 8)).toEqual([1, 3, 5, 7]);
  expect(holdersOf(10, 12, 3)).toEqual([1]);
  expect(holdersOf(3, 4, 4)).toEqual([3]);
});
