import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";

test("a long log keeps its garbage bounded and its values whole, although the garbage lies in one part of it", () => {
  const [keyspace, random] = [new SegmentKeyspace([1, 2]), new Random(1, 0)];
  const filler = "x".repeat(8_000);
  const keys = Array.from({ length: 20_000 }, (_, at) => `${at}`);
  for (const [at, key] of keys.entries()) keyspace.insert(key, key + filler, 1, at + 1, 0);
  const kept = keys.filter((key, at) => {
    const stays = at < 10_000 || random.nextBelow(4) === 0;
    if (!stays) keyspace.remove(key, keyspace.get(key));
    return stays;
  });
  expect(keyspace.offHeapBytes).toBeLessThan(1.3 * keyspace.valueBytes);
  expect(kept.filter((key) => keyspace.get(key).value !== key + filler)).toEqual([]);
});
