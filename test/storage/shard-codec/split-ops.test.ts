import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { NO_RULES } from "../../../src/foundation/sharding/key-rules.ts";
import { layoutVersionOf } from "../../../src/foundation/sharding/layout-version.ts";
import { decodeSessionOp, encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { damaged } from "../../foundation/encoding/arbitrary-bytes.ts";

const placement = { ...NO_RULES, shard: 2, shardCount: 6, foundingShards: 3, keyHash: "crc16" };
const ORIGIN = { shard: 0, sequence: 0 };
const OPS = [
  { type: "split", placement, foundsChild: true },
  { type: "split", placement: { ...placement, shard: 5, keyHash: undefined }, foundsChild: false },
  { type: "follow-split", layoutVersion: 4_096 },
  { type: "relay-session", id: 77 },
  { type: "open-session", node: "00000000000000a1", boot: "00000000000000b1", layoutVersion: 6 },
  { type: "follow-split", layoutVersion: layoutVersionOf(3, 6) },
  { type: "begin-copy", halvings: 2, mapVersion: 9, placement, resumes: true },
  {
    type: "copy-batch",
    ticket: 7,
    number: 3,
    position: { sequence: 40, check: 99, walkedTo: 10, walkEnd: 20, revision: 30 },
    nowMs: 1_000,
    epochMs: -5,
    records: [
      { type: "set", ...ORIGIN, key: "k", version: 4, expiresAtMs: 2_000, value: "v" },
      {
        type: "command",
        ...ORIGIN,
        key: "l",
        version: 5,
        expiresAtMs: 0,
        atMs: 0,
        commands: [["RPUSH", "", "x"]],
      },
      { type: "clear", ...ORIGIN, database: 1, keys: null },
    ],
    deadlines: [2_005],
    sideRecords: [
      { type: "tokens", era: 1, lastToken: 12 },
      { type: "script", name: "n", source: "return 1" },
      {
        type: "wait",
        owner: "00000000000000b1",
        ticket: 1,
        args: ["blpop", "l", "0"],
        atMs: 0,
        sinceMs: 3,
        answer: null,
      },
    ],
  },
  { type: "discard-copy", ticket: 7 },
  {
    type: "merge",
    role: "absorb",
    halvings: 1,
    placement,
    child: { revision: 1, sequence: 2, lastSessionId: 3 },
    ticket: 7,
  },
];

function encoded(command) {
  const writer = new ByteWriter();
  encodeSessionOp(writer, { session: 1, sequence: 1, lowWater: 1, command });
  return writer.copy();
}

const decoded = (bytes) => decodeSessionOp(new ByteReader(bytes)).command;

test("the operations of splits and merges are read back as they were written", () => {
  for (const op of OPS) expect(decoded(encoded(op))).toEqual(op);
});

test("a split whose child cannot exist is refused", () => {
  const op = { type: "split", placement: { ...placement, shard: 5 }, foundsChild: true };
  expect(() => decoded(encoded(op))).toThrow(WireError);
});

test("damaged ones cause a WireError and nothing else", async () => {
  const property = fc.property(fc.constantFrom(...OPS), damaged, (op, damage) => {
    try {
      decoded(damage(encoded(op)));
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  });
  await fc.assert(property, { numRuns: 2_000 });
});
