import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import { decodeQuery, encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";
import { damaged } from "../../foundation/encoding/arbitrary-bytes.ts";
import { query } from "./query-arbitraries.ts";

function encoded(one: Query): Uint8Array {
  const writer = new ByteWriter();
  encodeQuery(writer, one);
  return writer.copy();
}

describe("query codec", () => {
  it("reads back every query as it was written", async () => {
    await fc.assert(
      fc.property(query, (one) => {
        expect(decodeQuery(encoded(one))).toEqual(one);
      }),
      { numRuns: 1_000 },
    );
  });

  it("answers damaged bytes with a WireError and nothing else", async () => {
    await fc.assert(
      fc.property(query, damaged, (one, damage) => {
        try {
          decodeQuery(damage(encoded(one)));
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
      }),
      { numRuns: 2_000 },
    );
  });

  it("refuses every truncation, and bytes left over", async () => {
    await fc.assert(
      fc.property(query, (one) => {
        const bytes = encoded(one);
        for (let length = 0; length < bytes.length; length++) {
          expect(() => decodeQuery(bytes.subarray(0, length))).toThrow(WireError);
        }
        expect(() => decodeQuery(Buffer.concat([bytes, Buffer.of(0)]))).toThrow(WireError);
      }),
      { numRuns: 100 },
    );
  });
});
