import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { LeafTable } from "../../../../src/storage/store/engine/leaf-table.ts";

test.each(["", "x".repeat(40)])(
  "a table of many blocks grows and shrinks like a sorted array, with prefix '%s'",
  (prefix) => {
    const [table, random, bounds] = [new LeafTable(4), new Random(1, 0), [""]];
    table.insert(0, "", new Uint8Array(), 0, 0);
    for (let step = 0; step < 800; step++) {
      const key = `${prefix}${random.nextBelow(1_000)}`;
      const index = bounds.findLastIndex((bound) => bound <= key);
      expect(table.find(Buffer.from(key), 0, key.length)).toBe(index);
      if (index > 0 && (bounds[index] === key || random.nextBelow(10) < (step % 400 < 200 ? 2 : 8))) {
        table.remove(index);
        bounds.splice(index, 1);
      } else {
        table.insert(index + 1, key, Buffer.from(key), 0, key.length);
        bounds.splice(index + 1, 0, key);
      }
      const rows = Array.from(
        { length: table.length },
        (_, at) => `${table.leafAt(at)} ${table.boundAt(at)}`,
      );
      expect(rows).toEqual(bounds.map((bound) => `${bound} ${bound}`));
      expect(table.boundAt(table.length)).toBe("");
    }
  },
);
