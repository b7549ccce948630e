import * as fc from "fast-check";
import { expect, test } from "vitest";
import { NO_RULES } from "../../src/placement/key-rules.ts";
import { ByteReader } from "../../src/wire/byte-reader.ts";
import { ByteWriter } from "../../src/wire/byte-writer.ts";
import { decodeSessionOp, encodeSessionOp } from "../../src/wire/log-op-codec.ts";
import { WireError } from "../../src/wire/wire-error.ts";
import { damaged } from "./arbitrary-bytes.ts";

const placement = { ...NO_RULES, shard: 2, shardCount: 6, foundingShards: 3, keyHash: "crc16" };
const OPS = [
  { type: "split", placement, foundsChild: true },
  { type: "split", placement: { ...placement, shard: 5, keyHash: undefined }, foundsChild: false },
  { type: "follow-split", shardCount: 4_096 },
  { type: "relay-session", id: 77 },
  { type: "open-session", node: "00000000000000a1", boot: "00000000000000b1", shardCount: 6 },
];

function encoded(command) {
  const writer = new ByteWriter();
  encodeSessionOp(writer, { session: 1, sequence: 1, lowWater: 1, command });
  return writer.copy();
}

const decoded = (bytes) => decodeSessionOp(new ByteReader(bytes)).command;

test("the operations of a split are read back as they were written", () => {
  for (const op of OPS) expect(decoded(encoded(op))).toEqual(op);
});

test("a split whose child cannot exist is refused", () => {
  const op = { type: "split", placement: { ...placement, shard: 5 }, foundsChild: true };
  expect(() => decoded(encoded(op))).toThrow(WireError);
});

test("damaged ones cause a WireError and nothing else", () => {
  const property = fc.property(fc.constantFrom(...OPS), damaged, (op, damage) => {
    try {
      decoded(damage(encoded(op)));
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  });
  fc.assert(property, { numRuns: 2_000 });
});
