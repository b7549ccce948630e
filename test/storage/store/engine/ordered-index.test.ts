import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { DividedKeyspace } from "../../../../src/storage/store/engine/divided-keyspace.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";

const PARTS = ["a", "b", "\0", "\xff", "user:", "x".repeat(40), "\0".repeat(31), "0", "1", "2"];
const END = "\u0100";

test.each([1, 2])(
  "equals the sorted keys through builds, compaction, undone removals and a division (seed %i)",
  (seed) => {
    const random = new Random(seed, 0);
    const below = (bound) => random.nextU32() % bound;
    const anyKey = () => Array.from({ length: 1 + below(7) }, () => PARTS[below(PARTS.length)]).join("");
    let keyspace = new SegmentKeyspace([seed, 0]);
    const keys = [];
    let revision = 0;
    for (let round = 0; round < 48; round++) {
      if (round === 30) keyspace = new DividedKeyspace(keyspace, (key) => key.length % 2 === 0);
      if (round % 16 === 8) keyspace.order.drop();
      const insertsInTen = round % 24 < 16 ? 7 : 1;
      for (let step = 0; step < 1_000; step++) {
        const key = anyKey();
        if (below(10) < insertsInTen) {
          if (!keyspace.has(key)) keyspace.insert(keys[keys.push(key) - 1], "value", ++revision, revision, 0);
        } else if (keys.length > 0) {
          const at = below(keys.length);
          const entry = keyspace.get(keys[at]);
          if (below(5) === 0) keyspace.detach(keys[at], entry).reattach();
          else keyspace.remove(keys.splice(at, 1)[0], entry);
        }
      }
      if (round >= 30) keyspace.advance(200_000);
      if (round < 3 || !keyspace.order.build(1_000)) continue;
      const sorted = keys.toSorted();
      for (const [from, to] of [
        ["", END],
        [anyKey(), anyKey()],
        ["user:", `user:${END}`],
      ]) {
        const expected = sorted.filter((key) => key >= from && key < to);
        expect(keyspace.order.count(from, to)).toBe(expected.length);
        expect([...keyspace.order.keys(from, to, false)].join()).toBe(expected.join());
        expect([...keyspace.order.keys(from, to, true)].join()).toBe(expected.reverse().join());
      }
    }
    expect(keyspace.order.build(0)).toBe(true);
  },
);

test("takes no memory before it is built, about 10 bytes per key after, and gives them back", () => {
  const keyspace = new SegmentKeyspace([1, 0]);
  const keys = Array.from({ length: 20_000 }, (_, at) => `key:${String(at).padStart(6, "0")}`);
  for (const [at, key] of keys.entries()) keyspace.insert(key, "", at + 1, at + 1, 0);
  const { order } = keyspace;
  const expected = order.bytesToBegin;
  expect(order.bytes).toBe(0);
  order.build(1);
  expect([order.bytes, order.bytesToBegin]).toEqual([expected, 0]);
  order.build(keys.length);
  expect(order.bytes / keys.length).toBeLessThan(12);
  for (const [at, key] of keys.entries()) if (at % 100 !== 0) keyspace.remove(key, keyspace.get(key));
  expect(order.bytes).toBeLessThan(expected / 20);
});
