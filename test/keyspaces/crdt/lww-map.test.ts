/** The laws of merging, and what purging may not do. */
import { describe, expect, it } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { LwwMap, type LwwRecord } from "../../../src/keyspaces/crdt/lww-map.ts";
import { RangeDigests } from "../../../src/keyspaces/crdt/range-digests.ts";
import { stamp } from "./stamps.ts";

const SEEDS = 200;

/** A map with a few keys and tombstones. Equal stamps are equal writes. */
function drawn(random: Random): LwwMap {
  const map = new LwwMap();
  for (let write = random.nextBelow(12); write > 0; write--) {
    const at = stamp(random.nextBelow(4), random.nextBelow(2), random.nextBelow(3));
    const value = (at.ms + at.count) % 2 === 0 ? null : `${at.ms}.${at.count} by ${at.writer}`;
    map.merge(`key${random.nextBelow(5)}`, { value, stamp: at, expiresMs: 0 });
  }
  return map;
}

function merged(...maps: readonly LwwMap[]): LwwMap {
  const result = new LwwMap();
  for (const map of maps) for (const [key, record] of map.records()) result.merge(key, record);
  return result;
}

function contents(map: LwwMap): readonly (readonly [string, LwwRecord])[] {
  return [...map.records()].sort(([one], [other]) => (one < other ? -1 : 1));
}

describe("merging", () => {
  it("gives the same in any order, grouping and number", () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = new Random(seed, 2);
      const [a, b, c] = [drawn(random), drawn(random), drawn(random)];
      const all = contents(merged(a, b, c));
      expect(contents(merged(c, b, a)), `seed ${seed}: commutative`).toEqual(all);
      expect(contents(merged(a, merged(b, c))), `seed ${seed}: associative`).toEqual(all);
      expect(contents(merged(a, b, c, b, a)), `seed ${seed}: idempotent`).toEqual(all);
    }
  });

  it("keeps what was written last, and a delete against an older value", () => {
    const map = new LwwMap();
    expect(map.merge("k", { value: "b", stamp: stamp(2), expiresMs: 0 })).toBe(true);
    expect(map.merge("k", { value: "a", stamp: stamp(1), expiresMs: 0 })).toBe(false);
    expect(map.merge("k", { value: null, stamp: stamp(3), expiresMs: 0 })).toBe(true);
    expect(map.merge("k", { value: "b", stamp: stamp(2), expiresMs: 0 })).toBe(false);
    expect(map.get("k")?.value).toBeNull();
  });

  it("prefers the higher writer where two wrote at the same time", () => {
    const records = [1, 2].map((by) => ({ value: `by ${by}`, stamp: stamp(1, 0, by), expiresMs: 0 }));
    for (const order of [records, [...records].reverse()]) {
      const map = new LwwMap();
      for (const record of order) map.merge("k", record);
      expect(map.get("k")?.value).toBe("by 2");
    }
  });
});

describe("purging", () => {
  it("removes old tombstones only, and takes nothing back that is older", () => {
    const map = new LwwMap();
    map.merge("kept", { value: "v", stamp: stamp(1), expiresMs: 0 });
    map.merge("old", { value: null, stamp: stamp(2), expiresMs: 0 });
    map.merge("young", { value: null, stamp: stamp(5), expiresMs: 0 });
    map.purge(5);
    expect(map.sweep(1)).toBe(true);
    expect(map.sweep(9)).toBe(false);
    expect(contents(map).map(([key]) => key)).toEqual(["kept", "young"]);
    expect(map.tombstones).toBe(1);
    expect(map.merge("old", { value: "risen", stamp: stamp(1), expiresMs: 0 })).toBe(false);
    expect(map.merge("old", { value: "new", stamp: stamp(5), expiresMs: 0 })).toBe(true);
    expect(map.merge("kept", { value: "w", stamp: stamp(2), expiresMs: 0 })).toBe(true);
  });
});

describe("digests", () => {
  it("are equal for equal maps, however they came about, and differ where the maps do", () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = new Random(seed, 3);
      const [a, b] = [drawn(random), drawn(random)];
      const one = digested(a, b);
      const other = digested(b, a, b);
      expect(other.branches).toEqual(one.branches);
      const more = digested(a, b);
      more.changed("another", undefined, { value: "", stamp: stamp(1), expiresMs: 0 });
      expect(more.root).not.toEqual(one.root);
      const differing = [...more.branches.keys()].filter((at) => more.branches[at] !== one.branches[at]);
      expect(new Set(differing.map((at) => at >> 1)).size).toBe(1);
    }
  });

  it("forget what is removed", () => {
    const digests = digested();
    const record = { value: null, stamp: stamp(1), expiresMs: 0 };
    digests.changed("k", undefined, record);
    digests.changed("k", record, undefined);
    expect(digests.root).toEqual([0, 0]);
  });
});

function digested(...maps: readonly LwwMap[]): RangeDigests {
  const digests = new RangeDigests();
  const map = new LwwMap({ listener: (key, before, now) => digests.changed(key, before, now) });
  for (const each of maps) for (const [key, record] of each.records()) map.merge(key, record);
  return digests;
}
