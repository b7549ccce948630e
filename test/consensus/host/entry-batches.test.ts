import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EntryBatches } from "../../../src/consensus/host/entry-batches.ts";
import { ByteSlab } from "../../../src/foundation/encoding/byte-slab.ts";

test("commands form the same entries whether they are appended singly or in batches", async () => {
  const command = fc.record({
    bytes: fc.uint8Array({ minLength: 1, maxLength: 9 }),
    rewritten: fc.constantFrom(0, 1, 1_500_000, 5_000_000),
  });
  await fc.assert(
    fc.property(fc.array(fc.array(command, { minLength: 1 }), { maxLength: 4 }), (batches) => {
      const [singly, together] = [new EntryBatches(new ByteSlab()), new EntryBatches(new ByteSlab())];
      for (const batch of batches) {
        const ends = [];
        for (const { bytes, rewritten } of batch) {
          singly.append(bytes, rewritten);
          ends.push((ends.at(-1) ?? 0) + bytes.length);
        }
        together.appendMany(
          Buffer.concat(batch.map(({ bytes }) => bytes)),
          ends,
          batch.map(({ rewritten }) => rewritten),
        );
      }
      const count = batches.flat().length;
      expect([together.heldBytes, together.take(1, null, count)]).toEqual([
        singly.heldBytes,
        singly.take(1, null, count),
      ]);
    }),
  );
});

test("commands that were held during a transfer of leadership form entries that each fit into a frame", () => {
  const batches = new EntryBatches(new ByteSlab());
  const mebibytes = [...Array(20).fill(1), 12, 1];
  for (const size of mebibytes) batches.append(new Uint8Array(size * 2 ** 20), 0);
  expect(batches.heldBytes).toBe(33 * 2 ** 20);
  expect(batches.take(1, null, mebibytes.length).counts).toEqual([8, 8, 4, 1, 1]);
});
