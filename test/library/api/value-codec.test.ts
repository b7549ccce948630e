import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packValue, unpackValue } from "../../../src/foundation/encoding/packed-values.ts";
import { binaryOf } from "../../../src/library/api/cache-values.ts";
import { ValueCodec } from "../../../src/library/api/value-codec.ts";
import { bytesFromBinary } from "../../../src/storage/shard-codec/binary-text.ts";

const source = () => ({ cache: { packed: { encode: packValue, decode: unpackValue } } });

function outcome(decode) {
  try {
    return { value: decode() };
  } catch ({ code, message }) {
    return { code, message };
  }
}

const stored = fc.oneof(
  fc.json().map(binaryOf),
  fc.json({ stringUnit: "grapheme" }).map((text) => binaryOf(`\ufeff${text}`)),
  fc.string({ unit: "grapheme" }).map(binaryOf),
  fc.uint8Array().map(binaryOf),
  fc
    .record({ text: fc.string({ unit: "grapheme" }), bytes: fc.uint8Array() })
    .map((value) => binaryOf(packValue({ ...value }))),
);

test.for(["json", "packed"])("%s reads a stored value as it reads its bytes", async (name) => {
  const codec = new ValueCodec(source, name);
  await fc.assert(
    fc.property(stored, (binary) => {
      const expected = outcome(() => codec.decode("key", bytesFromBinary(binary)));
      expect(outcome(() => codec.decodeStored("key", binary))).toStrictEqual(expected);
    }),
    { numRuns: 300 },
  );
});

test("the bytes in a decoded value share no memory with other values", () => {
  const packed = new ValueCodec(source).decodeStored(
    "key",
    binaryOf(packValue({ bytes: Uint8Array.of(1, 2) })),
  );
  const custom = new ValueCodec(source, { encode: (bytes) => bytes, decode: (bytes) => bytes }).decodeStored(
    "key",
    "ab",
  );
  expect([packed.bytes.buffer.byteLength, custom.buffer.byteLength]).toEqual([2, 2]);
});
