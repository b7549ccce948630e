import { beforeEach, expect, test } from "vitest";
import { allocate, isShared, release, retain } from "../../../../src/foundation/base/buffers/buffer-pool.ts";

const MIB = 1024 * 1024;

// Other test files of the process leave spare buffers. This one displaces them all, and is then taken out.
beforeEach(() => {
  release(allocate(12 * MIB));
  allocate(12 * MIB);
});

test("a buffer is at most an eighth longer than was asked for", () => {
  for (let bytes = 1_024; bytes < MIB; bytes = Math.ceil(bytes * 1.07)) {
    const { length } = allocate(bytes);
    expect(length).toBeGreaterThanOrEqual(bytes);
    expect(length).toBeLessThanOrEqual(bytes * 1.125);
  }
});

test("a buffer is reused only after its last reference has been released", () => {
  const buffer = allocate(30_000).fill(1);
  const view = buffer.subarray(10, 20);
  expect([retain(view), isShared(buffer)]).toEqual([true, true]);
  release(buffer);
  expect(allocate(30_000)).not.toBe(buffer);
  expect([view[0], isShared(view)]).toEqual([1, false]);
  release(view);
  expect(view[0]).not.toBe(1);
  expect(allocate(30_000)).toBe(buffer);
});

test("a buffer that is not pooled cannot be retained, and its release changes nothing", () => {
  const own = Buffer.alloc(30_000, 1);
  expect(retain(own)).toBe(false);
  release(own);
  expect(own[0]).toBe(1);
});

test("a reference that was released already cannot be used again", () => {
  const buffer = allocate(40_000);
  release(buffer);
  expect(() => retain(buffer)).toThrow(/not retained again/);
  expect(() => release(buffer)).toThrow(/released once/);
});

test("the oldest spare buffers are freed beyond 12 MiB", () => {
  const buffers = [1, 2, 3, 4, 5].map(() => allocate(4 * MIB));
  for (const buffer of buffers) release(buffer);
  expect(buffers.map(({ length }) => length / MIB)).toEqual([0, 0, 4, 4, 4]);
  expect(buffers.slice(2).includes(allocate(4 * MIB))).toBe(true);
});
