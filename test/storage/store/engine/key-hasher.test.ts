import { expect, test } from "vitest";
import { KeyHasher } from "../../../../src/storage/store/engine/key-hasher.ts";

const counting = new DataView(Uint8Array.from({ length: 16 }, (_, at) => at).buffer);

test("the hash is HalfSipHash-1-3: it gives the test vectors of the Linux kernel", () => {
  const hasher = new KeyHasher([0x03020100, 0x07060504]);
  const hashes = Array.from({ length: 9 }, (_, length) =>
    (hasher.hash(counting, 0, length) >>> 0).toString(16),
  );
  expect(hashes.join(" ")).toBe(
    "5814c896 e7e864ca bc4b0e30 1539939 7e059ea6 88e3d89b a0080b65 9d38d9d6 577999b1",
  );
});
