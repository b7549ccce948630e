/** Where the engine keeps data, and how much memory that takes. Its behaviour is covered by test/conformance/keyspace.ts. */
// @tier main-compute
import { describe, expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { KeyHasher } from "../../../../src/storage/store/engine/key-hasher.ts";
import { ROUND_LENGTH } from "../../../../src/storage/store/engine/record-values.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";
import { ENGINE_COSTS } from "../../../../src/storage/store/memory-cost.ts";
import { hashKind } from "../../../../src/storage/store/values/hash.ts";

const MIB = 2 ** 20;
const keyOf = (number) => `key:${String(number).padStart(12, "0")}`;

class Driver {
  keyspace = new SegmentKeyspace([3, 4]);
  revision = 0;

  set(number, value) {
    const key = typeof number === "string" ? number : keyOf(number);
    const entry = this.keyspace.get(key);
    this.revision++;
    if (entry === undefined) return this.keyspace.insert(key, value, this.revision, this.revision, 0);
    this.keyspace.replace(key, entry, value, this.revision);
    return entry;
  }

  delete(number) {
    this.keyspace.remove(keyOf(number), this.keyspace.get(keyOf(number)));
  }

  fill(count, bytes) {
    const value = "v".repeat(bytes);
    for (let number = 0; number < count; number++) this.set(number, value);
    return this;
  }

  get memory() {
    return this.keyspace.offHeapBytes + this.keyspace.heapBytes;
  }
}

function hashOf(fields, bytes = 8) {
  const hash = hashKind.create(1);
  for (let field = 0; field < fields; field++) hash.set(`field${field}`, "v".repeat(bytes));
  return hash;
}

describe("memory", () => {
  test("a key of 16 bytes with a value of 64 takes less than 128 bytes, none of them on the heap", () => {
    const { keyspace } = new Driver().fill(62_500, 64);
    expect(keyspace.offHeapBytes / keyspace.size).toBeLessThan(128);
    expect(keyspace.heapBytes).toBe(0);
  });

  test("a keyspace with a few keys takes little, because a node may hold thousands", () => {
    expect(new Driver().fill(5, 20).memory).toBeLessThan(1_024);
  });

  test("overwriting with values of the same size allocates nothing", () => {
    for (const bytes of [64, 2_000]) {
      const driver = new Driver().fill(2_000, bytes);
      const before = driver.memory;
      expect(driver.fill(2_000, bytes).fill(2_000, bytes - 1).memory).toBe(before);
    }
  });

  test.each([
    { bytesMax: 200, keys: 30_000 },
    { bytesMax: 8_000, keys: 4_000 },
    { bytesMax: 200_000, keys: 300 },
  ])(
    "stays within 1.5 times the accounted bytes under churn with values of up to $bytesMax",
    ({ bytesMax, keys }) => {
      const [driver, random, text] = [new Driver(), new Random(1, bytesMax), "v".repeat(bytesMax)];
      let peak = 0;
      for (let step = 0; step < 6 * keys; step++) {
        const number = random.nextBelow(keys);
        if (random.nextBelow(4) === 0 && driver.keyspace.has(keyOf(number))) driver.delete(number);
        else driver.set(number, text.slice(random.nextBelow(bytesMax)));
        if (step > 2 * keys)
          peak = Math.max(peak, driver.memory / driver.keyspace.accountedBytes(ENGINE_COSTS));
      }
      expect(peak).toBeLessThan(1.5);
    },
  );

  test.each([
    [
      "all but every hundredth key is removed",
      (driver, number) => number % 100 !== 0 && driver.delete(number),
    ],
    ["values shrink", (driver, number) => driver.set(number, "")],
  ])("is given back when %s", (_, reduce) => {
    const driver = new Driver().fill(50_000, 500);
    for (let number = 0; number < 50_000; number++)
      driver.keyspace.setExpiry(keyOf(number), driver.keyspace.get(keyOf(number)), number);
    const before = driver.memory;
    for (let step = 0; step < 50_000; step++) reduce(driver, (step * 7_919) % 50_000);
    expect(driver.memory).toBeLessThan(before / 4);
  });

  test("large strings leave the heap once they fill a chunk", () => {
    const { keyspace } = new Driver().fill(400, 50_000);
    expect(keyspace.heapBytes).toBeLessThan(1.5 * MIB);
    expect(keyspace.offHeapBytes).toBeGreaterThan(18e6);
  });

  test("a string that was decoded outside the heap is not counted there", () => {
    const driver = new Driver();
    const entry = driver.set(1, "x".repeat(2 * MIB));
    expect([driver.keyspace.heapBytes, driver.keyspace.isOffHeap(entry)]).toEqual([2 * MIB, false]);
    driver.keyspace.markOffHeap(entry);
    expect([driver.keyspace.heapBytes, driver.keyspace.isOffHeap(entry)]).toEqual([0, true]);
    driver.delete(1);
    expect(driver.memory).toBeLessThan(1_024);
  });
});

describe("collections", () => {
  test("a small one leaves the heap when it has not changed for a round of maintenance; a large one stays", () => {
    const driver = new Driver();
    const { keyspace } = driver;
    const [small, large] = [hashOf(5), hashOf(500)];
    const entry = driver.set(1, small);
    driver.set(2, large);
    const accountedBytes = keyspace.accountedBytes(ENGINE_COSTS);
    for (let call = 0; call < ROUND_LENGTH; call++) keyspace.maintain();
    expect(keyspace.heapBytes).toBe(small.bytes + large.bytes);
    for (let call = 0; call < ROUND_LENGTH; call++) keyspace.maintain();
    expect([keyspace.heapBytes, keyspace.accountedBytes(ENGINE_COSTS)]).toEqual([
      large.bytes,
      accountedBytes,
    ]);
    expect([entry.value.get("field4"), entry.valueBytes]).toEqual(["vvvvvvvv", small.bytes]);
    expect(keyspace.heapBytes).toBe(large.bytes);
  });

  test("the packed collection that was read is the one that is changed", () => {
    const driver = new Driver();
    const entry = driver.set(1, hashOf(5));
    for (let call = 0; call < 2 * ROUND_LENGTH; call++) driver.keyspace.maintain();
    const read = driver.keyspace.get(keyOf(1)).value;
    driver.keyspace.willChange(keyOf(1), entry);
    expect(entry.value).toBe(read);
  });
});

test("keys with equal hashes are told apart", () => {
  const hasher = new KeyHasher([3, 4]);
  const bytes = Buffer.alloc(24);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const byHash = new Map();
  let pair: number[] | undefined;
  for (let number = 0; pair === undefined; number++) {
    const hash = hasher.hash(view, 0, bytes.write(keyOf(number), "latin1"));
    if (byHash.has(hash)) pair = [byHash.get(hash), number];
    byHash.set(hash, number);
  }
  const driver = new Driver();
  driver.set(pair[0], "first");
  expect(driver.keyspace.has(keyOf(pair[1]))).toBe(false);
  driver.set(pair[1], "second");
  driver.delete(pair[0]);
  expect(pair.map((number) => driver.keyspace.get(keyOf(number))?.value)).toEqual([undefined, "second"]);
});

test("creation revisions may leap by more than 32 bits", () => {
  const driver = new Driver();
  const revisions = [];
  for (let number = 0; number < 400; number++) {
    if (number % 50 === 7) driver.revision += 2 ** 40;
    revisions.push(driver.set(number, "v".repeat(40)).createdRevision);
  }
  for (let number = 0; number < 400; number += 2) driver.delete(number);
  const found = [];
  for (const cursor = driver.keyspace.cursor(revisions[100]); cursor.next();)
    found.push(cursor.entry.createdRevision);
  expect(found).toEqual(revisions.filter((_, number) => number > 100 && number % 2 === 1));
});

test("the entry of a removed key cannot be used", () => {
  const driver = new Driver();
  const entry = driver.set(1, "v");
  driver.delete(1);
  expect(() => entry.value).toThrow(/only while its key exists/);
});

test("a handle that has read a collection follows its key through packing and overwriting", () => {
  const driver = new Driver();
  const { keyspace } = driver;
  const hash = hashOf(2);
  const entry = driver.set("key", hash);
  expect(entry.value).toBe(hash);
  for (let call = 0; call < 3 * ROUND_LENGTH; call++) keyspace.maintain();
  expect(entry.value).not.toBe(hash);
  keyspace.willChange("key", entry);
  entry.value.set("added", "1");
  expect(keyspace.get("key").value.size).toBe(3);
  driver.set("key", "text");
  expect(entry.value).toBe("text");
});
