import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { PAGE_BYTES, PagedString } from "../../../../src/storage/store/collections/paged-string.ts";

const MIB = 2 ** 20;
const BYTES = randomBytes(10 * MIB + 5);

function received(bytes, expectedLength = bytes.length) {
  const value = new PagedString(expectedLength);
  for (let at = 0; at < bytes.length; at += 50_000) value.setBytes(at, bytes.subarray(at, at + 50_000));
  return value;
}

const buffersOf = (value) => [
  ...new Set([...value.storedBytes(0, value.length)].map(({ buffer }) => buffer)),
];
const heldBytes = (value) => buffersOf(value).reduce((sum, { byteLength }) => sum + byteLength, 0);

test("a string of an expected length lies in few buffers, which waste less than a page", () => {
  const value = received(BYTES);
  expect(BYTES.equals(value.toBytes())).toBe(true);
  expect(buffersOf(value).length).toBeLessThan(50);
  expect(heldBytes(value)).toBeLessThan(BYTES.length + PAGE_BYTES);
});

test.for([4_000, 300_000, MIB + 1])("%i bytes of a long string take at most twice as much", (length) => {
  expect(heldBytes(received(BYTES.subarray(0, length), 512 * MIB))).toBeLessThanOrEqual(2 * length);
});

test("overwritten pages keep at most a quarter more memory, and earlier copies stay the same", () => {
  const original = received(BYTES);
  const [value, expected] = [original.copy(), Buffer.from(BYTES)];
  for (let first = 0; first < 8; first++) {
    for (let at = first * PAGE_BYTES; at < BYTES.length; at += 9 * PAGE_BYTES) {
      value.set(at, "new");
      expected.write("new", at);
    }
    expect(heldBytes(value)).toBeLessThan(1.25 * BYTES.length);
  }
  expect([expected.equals(value.toBytes()), BYTES.equals(original.toBytes())]).toEqual([true, true]);
});
