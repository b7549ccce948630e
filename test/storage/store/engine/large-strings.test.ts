import { expect, test } from "vitest";
import { retain } from "../../../../src/foundation/base/buffers/buffer-pool.ts";
import { LargeStrings } from "../../../../src/storage/store/engine/large-strings.ts";
import { ValueBytes } from "../../../../src/storage/store/value-bytes.ts";
import { ShardDriver } from "../../shard/shard-driver.ts";

const textOf = (length: number) => Buffer.alloc(length, "0123456789\xff", "latin1").toString("latin1");

test("the buffer of a string that no command has read is released with it", () => {
  const strings = new LargeStrings();
  const value = strings.add(textOf(40_000));
  strings.remove(value);
  expect(() => retain(value.bytes)).toThrow(/a released buffer/);
});

test.for([40_000, 2_000_000])("a string of %i bytes that a command has read outlives its key", (length) => {
  const strings = new LargeStrings();
  const value = strings.add(new ValueBytes(Buffer.from(`..${textOf(length)}`, "latin1"), 2, length));
  const read = strings.read(value);
  strings.remove(value);
  strings.remove(strings.add("x".repeat(length)));
  expect(read.toString() === textOf(length)).toBe(true);
  expect([strings.heapBytes, strings.allocatedBytes]).toEqual([0, 0]);
});

test("an edit of a long string does not reach a copy that shares its bytes", () => {
  const strings = new LargeStrings();
  const edited = strings.read(strings.add(textOf(40_000)));
  const copy = edited.copy();
  edited.set(39_998, "abcd");
  expect(edited.slice(39_990, 50_000)).toBe(`${textOf(39_998).slice(39_990)}abcd`);
  expect(copy.toString()).toBe(textOf(40_000));
});

test("only the newest computed string of a megabyte stays on the heap", () => {
  const strings = new LargeStrings();
  for (const length of [2_000_000, 3_000_000]) strings.add(textOf(length));
  expect([strings.heapBytes, strings.allocatedBytes]).toEqual([3_000_000, 2_000_000]);
});

test("an MGET counts each long string once in its limit of 256 MiB", () => {
  const shard = new ShardDriver({ changeHistoryMax: 1 });
  const value = textOf(1_000_000);
  const keys = Array.from({ length: 270 }, (_, at) => `key:${at}`);
  for (const key of keys) shard.set(key, value);
  expect(shard.machine.query({ type: "get-many", keys }, null)).toMatchObject({ code: "value-too-large" });
  expect(shard.machine.query({ type: "get-many", keys: keys.map(() => "key:0") }, null)).toHaveLength(270);
});
