import * as fc from "fast-check";
import { expect, test } from "vitest";
import { narrowInt64 } from "../../../src/foundation/base/integer-text.ts";
import { packValue, unpackValue } from "../../../src/foundation/encoding/packed-values.ts";
import { packedSum, parsePackedInteger } from "../../../src/storage/store/packed-integer.ts";

const packed = (value) => Buffer.from(packValue(value)).toString("latin1");
const nearPowers = fc.tuple(fc.nat(52), fc.integer({ min: -1, max: 1 }), fc.constantFrom(1, -1));
const integers = fc.oneof(
  nearPowers.map(([power, offset, sign]) => sign * 2 ** power + offset),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
);

test("shards read and write integers as the codec does", async () => {
  await fc.assert(
    fc.property(integers, (integer) => {
      const sum = narrowInt64(BigInt(integer));
      expect(parsePackedInteger(packed(integer))).toBe(sum);
      expect(unpackValue(Buffer.from(packedSum(sum, packed(integer)), "latin1"))).toBe(integer);
    }),
    { numRuns: 500 },
  );
});

test.each([[1.5], [2 ** 60], [2n ** 63n], [Number.NaN], [null], [true], [[]], [{}], [new Date(1)], ["1"]])(
  "%s is no packed integer",
  (value) => {
    expect(parsePackedInteger(packed(value))).toBeNull();
  },
);
