/** An ordered table against a sorted list: what is in it, in what order it is met, and what a copy or a snapshot keeps of it. */
import { describe, expect, it } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import type { Fields, OrderedMember } from "../../../../src/storage/store/collections/ordered-page.ts";
import { OrderedTable, type PageLimits } from "../../../../src/storage/store/collections/ordered-table.ts";

const LIMITS: PageLimits = { membersMax: 8, bytesMax: 300 };
/** Greater than all keys here. */
const END = "~";

/** Many begin alike, some are each other's beginnings, and some are longer than what a page can leave out. */
function keyOf(random: Random): string {
  const start = ["", "k", "key:", "x".repeat(200)][random.nextBelow(4)] ?? "";
  return start + random.nextBelow(300).toString(random.nextBelow(2) === 0 ? 10 : 36);
}

function fieldsOf(random: Random): Fields {
  const value = "v".repeat(random.nextBelow(random.nextBelow(20) === 0 ? 700 : 9));
  return [["name", value], ["name", value, "more", ""], [], ["other", value]][random.nextBelow(4)] ?? [];
}

function contentsOf(table: OrderedTable): readonly (readonly [string, Fields])[] {
  const found: (readonly [string, Fields])[] = [];
  table.ascend("", ({ key, fields }) => found.push([key, fields]) > 0);
  return found;
}

function sorted(model: ReadonlyMap<string, Fields>): readonly (readonly [string, Fields])[] {
  return [...model].sort(([left], [right]) => (left < right ? -1 : 1));
}

function reread(table: OrderedTable): OrderedTable {
  const writer = new ByteWriter();
  table.write(writer);
  return OrderedTable.read(new ByteReader(writer.view()), LIMITS);
}

/** Changes both in the same way. */
function change(random: Random, table: OrderedTable, model: Map<string, Fields>, grows: boolean): void {
  const key = keyOf(random);
  const rare = random.nextBelow(60);
  if (rare === 0) {
    const end = keyOf(random);
    table.deleteRange(key, end);
    for (const known of [...model.keys()]) if (known >= key && known < end) model.delete(known);
  } else if (rare === 1) {
    const some = sorted(model).flatMap(([known]) => (random.nextBelow(4) === 0 ? [known] : []));
    table.deleteAll(some);
    for (const known of some) model.delete(known);
  } else if (random.nextBelow(10) < (grows ? 8 : 2)) {
    const fields = fieldsOf(random);
    table.set(key, fields);
    model.set(key, fields);
  } else {
    expect(table.delete(key)).toBe(model.delete(key));
  }
}

describe("an ordered table", () => {
  it("holds what a sorted list holds, while it grows and shrinks, and so does a copy of any moment", () => {
    const random = new Random(5, 1);
    const table = new OrderedTable(LIMITS);
    const model = new Map<string, Fields>();
    for (let round = 0; round < 12; round++) {
      const copy = table.copy();
      const then = sorted(model);
      for (let step = 0; step < 250; step++) change(random, table, model, round % 4 < 3);
      expect(contentsOf(table)).toEqual(sorted(model));
      expect(contentsOf(copy)).toEqual(then);
      expect(table.size).toBe(model.size);
      const read = reread(table);
      expect(contentsOf(read)).toEqual(sorted(model));
      expect([read.size, read.bytes]).toEqual([table.size, table.bytes]);
      for (const { count } of table.pages) expect(count).toBeLessThanOrEqual(LIMITS.membersMax);
    }
  });

  it("finds members and ranges from any key, forward and back", () => {
    const random = new Random(6, 1);
    const table = new OrderedTable(LIMITS);
    const model = new Map<string, Fields>();
    for (let step = 0; step < 400; step++) change(random, table, model, true);
    const all = sorted(model).map(([key, fields]): OrderedMember => ({ key, fields }));
    for (let step = 0; step < 300; step++) {
      const [from, to] = [keyOf(random), keyOf(random)];
      const back: OrderedMember[] = [];
      table.descend(from, (member) => back.push(member) < 20);
      expect(back).toEqual(
        all
          .filter(({ key }) => key <= from)
          .reverse()
          .slice(0, 20),
      );
      expect(table.firstFrom(from)).toEqual(all.find(({ key }) => key >= from));
      expect(table.get(from)).toEqual(model.get(from));
      expect(table.countRange(from, to)).toBe(all.filter(({ key }) => key >= from && key < to).length);
    }
    table.deleteRange("", END);
    expect([table.size, table.bytes]).toEqual([0, 0]);
  });

  it("takes little for members that begin alike and have the same names", () => {
    const table = new OrderedTable({ membersMax: 100, bytesMax: 4_096 });
    for (let at = 0; at < 10_000; at++)
      table.append(`key:${100_000 + at}`, ["temperature", "20.5", "humidity", "0.7"]);
    expect(table.bytes / 10_000).toBeLessThan(19);
  });
});
