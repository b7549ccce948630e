/** A table of any size against a plain map: what is in it, in what order it is met, and what a copy or a snapshot keeps of it. */

import { strictEqual } from "node:assert/strict";
import { describe, expect, it } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { pack } from "../../../../src/storage/store/collections/packed-texts.ts";
import { type TableShape, TextTable } from "../../../../src/storage/store/collections/text-table.ts";
import { TextHash } from "../../../../src/storage/store/text-hash.ts";
import { finish } from "../../../../src/storage/store/work.ts";

const HASH: TableShape = { width: 2, smallMembersMax: 20, smallBytesMax: 64 };
const SET: TableShape = { ...HASH, width: 1 };

function contentsOf(table: TextTable): Map<string, string> {
  const texts: string[] = [];
  table.collect(texts, "both");
  const found = new Map<string, string>();
  for (let at = 0; at < texts.length; at += table.shape.width) {
    found.set(texts[at] ?? "", table.shape.width === 1 ? "" : (texts[at + 1] ?? ""));
  }
  return found;
}

function sorted(map: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  return [...map].sort(([left], [right]) => (left < right ? -1 : 1));
}

function digestOf(table: TextTable): readonly number[] {
  const hash = new TextHash();
  table.digest(hash);
  return hash.take();
}

/** Adds, overwrites and removes among `names`; more often the former while `grows`. */
function change(
  random: Random,
  table: TextTable,
  model: Map<string, string>,
  names: number,
  grows: boolean,
): void {
  const name = `name:${random.nextBelow(names)}`;
  if (random.nextBelow(10) < (grows ? 7 : 3)) {
    const value =
      table.shape.width === 1 ? "" : "v".repeat(random.nextBelow(12) === 0 ? random.nextBelow(700) : 5);
    // An `expect` costs more than what it looks at.
    strictEqual(table.set(name, value), !model.has(name));
    model.set(name, value);
  } else {
    strictEqual(table.delete(name), model.delete(name));
  }
}

describe.each([
  ["a hash", HASH],
  ["a set", SET],
])("%s", (_, shape) => {
  it("holds what a map holds, while it grows and shrinks, and so does a copy of any moment", () => {
    const random = new Random(1, shape.width);
    const table = new TextTable(shape, 99);
    const model = new Map<string, string>();
    for (let round = 0; round < 12; round++) {
      const copy = table.copy();
      const then = sorted(model);
      for (let step = 0; step < 500; step++) change(random, table, model, 900, round % 6 < 4);
      expect(sorted(contentsOf(table))).toEqual(sorted(model));
      expect(sorted(contentsOf(copy))).toEqual(then);
      expect(table.size).toBe(model.size);
      for (const [name, value] of model) {
        expect(table.has(name)).toBe(true);
        if (shape.width === 2) expect(table.get(name)).toBe(value);
      }
      expect(table.has("name:none")).toBe(false);
    }
  });

  it("is met whole by a scan, whatever else comes and goes meanwhile", () => {
    const random = new Random(2, shape.width);
    const table = new TextTable(shape, 5);
    for (let member = 0; member < 300; member++) table.set(`stays:${member}`, "x");
    const model = new Map<string, string>();
    for (let round = 0; round < 6; round++) {
      const met: string[] = [];
      let cursor = 0;
      do {
        cursor = table.scan(cursor, 7, met);
        for (let step = 0; step < 60; step++) change(random, table, model, 3_000, round % 2 === 0);
      } while (cursor !== 0);
      const names = new Set(met);
      for (let member = 0; member < 300; member++) expect(names.has(`stays:${member}`)).toBe(true);
    }
  });

  it("is the same after it was told in parts, however large its texts are", () => {
    const table = new TextTable(shape, 3);
    for (let member = 0; member < 200; member++)
      table.set(`${member}:`.padEnd(member * 11, "."), "x".repeat(member * 9));
    const parts = [...table.split(3_000)].map((part) => {
      const writer = new ByteWriter();
      part.write(writer);
      expect(TextTable.read(new ByteReader(writer.view()), shape).bytes).toBe(part.bytes);
      return writer.copy();
    });
    expect(parts.length).toBeGreaterThan(20);
    for (const part of parts) expect(part.length).toBeLessThan(5_000);
    const [first, ...others] = parts.map((part) => TextTable.read(new ByteReader(part), shape));
    for (const other of others) first?.join(other);
    expect(first?.size).toBe(table.size);
    expect(first?.bytes).toBe(table.bytes);
    expect(first === undefined ? [] : digestOf(first)).toEqual(digestOf(table));
  });

  it("draws each member about equally often", () => {
    const random = new Random(4, shape.width);
    const table = new TextTable(shape, 8);
    for (let member = 0; member < 100; member++) table.set(`m${member}`);
    const drawn = new Map<string, number>();
    for (let draw = 0; draw < 20_000; draw++) {
      const [name = ""] = table.draw(random);
      drawn.set(name, (drawn.get(name) ?? 0) + 1);
    }
    expect(drawn.size).toBe(100);
    // 200 each, give or take five times the deviation that chance has.
    for (const count of drawn.values()) expect(Math.abs(count - 200)).toBeLessThan(71);
  });
});

it("a set that is filled at once has each member where it is looked for", () => {
  for (const size of [0, 5, 20, 21, 777]) {
    const names = Array.from({ length: size }, (_, at) => `member:${at}`.padEnd(at % 301, "."));
    const filled = new TextTable(SET, 12);
    finish(filled.fill(names));
    expect([filled.size, filled.isSmall]).toEqual([
      size,
      names.every(({ length }) => length <= 64) && size <= 20,
    ]);
    expect([...contentsOf(filled).keys()].sort()).toEqual([...names].sort());
    for (const name of names) expect(filled.delete(name)).toBe(true);
    expect(filled.size).toBe(0);
  }
});

it.each([1, 2])(
  "setting packed members of width %i leaves the same table as setting them one by one",
  (width) => {
    const random = new Random(2, width);
    let enlarged = 0;
    for (let run = 0; run < 300; run++) {
      const shape = { width, smallMembersMax: 20, smallBytesMax: 64 };
      const [together, singly] = [new TextTable(shape, 7), new TextTable(shape, 7)];
      for (let round = 0; round < 8 && together.isSmall; round++) {
        const texts = [];
        let added = 0;
        for (let left = random.nextBetween(1, 12), field = random.nextBelow(4); left > 0; left--) {
          field = random.nextBelow(5) === 0 ? random.nextBelow(20) : field + 1;
          const member = [field === 1 ? "" : `${field}`, `${round}`.repeat(random.nextBelow(4))].slice(
            0,
            width,
          );
          texts.push(...member);
          if (singly.set(...member)) added++;
        }
        strictEqual(together.setPacked(pack(texts)), added);
        expect([together.size, digestOf(together)]).toEqual([singly.size, digestOf(singly)]);
      }
      if (!together.isSmall) enlarged++;
    }
    expect(enlarged).toBeGreaterThan(10);
  },
);
