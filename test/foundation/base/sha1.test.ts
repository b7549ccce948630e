import { createHash } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sha1 } from "../../../src/foundation/base/sha1.ts";

test("scripts get the names that clients compute", async () => {
  const sum = (text: string) => createHash("sha1").update(text, "latin1").digest("hex");
  for (let length = 0; length < 200; length++) expect(sha1("é".repeat(length))).toBe(sum("é".repeat(length)));
  const binary = fc.string({
    unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)),
  });
  await fc.assert(
    fc.property(binary, (text) => {
      expect(sha1(text)).toBe(sum(text));
    }),
  );
});
