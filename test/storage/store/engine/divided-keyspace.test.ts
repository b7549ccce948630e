import { expect, test } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { DividedKeyspace } from "../../../../src/storage/store/engine/divided-keyspace.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";
import { Model } from "../../../conformance/keyspace.ts";

const leaves = (key) => key.charCodeAt(key.length - 1) % 2 === 1;

function keysOf(keyspace) {
  const keys = [];
  for (const cursor = keyspace.cursor(); cursor.next();) keys.push(cursor.key);
  return keys;
}

function filled(keys) {
  const whole = new SegmentKeyspace([1, 2]);
  for (let at = 1; at <= keys; at++) whole.insert(`key:${at}`, "v".repeat(100), at, at, 0);
  return whole;
}

test.each([1, 2, 3, 4, 5, 6])(
  "behaves like an undivided keyspace at every stage of its division (seed %i)",
  (seed) => {
    const [random, keys] = [new Random(seed, 62), seed * seed * 40];
    const model = new Model(new SegmentKeyspace([1, 2]), random, keys);
    for (let step = 0; step < 3 * keys; step++) model.step(0);
    const divided = new DividedKeyspace(model.keyspace, leaves);
    // Snapshots that have begun go on. Cursors and entries do not outlive a log entry.
    Object.assign(model, { keyspace: divided, cursors: [] });
    for (let step = 0; step < 8 * keys || !divided.isDivided; step++) {
      model.step(step / (8 * keys));
      if (random.nextBelow(4) !== 0) continue;
      model.handles.clear();
      divided.advance(1);
    }
    const all = [...model.records.keys()];
    expect(keysOf(divided.leaving)).toEqual(all.filter(leaves));
    expect(keysOf(divided.staying)).toEqual(all.filter((key) => !leaves(key)));
    model.finish();
  },
);

test("the division ends although keys are added faster than it advances", () => {
  const divided = new DividedKeyspace(filled(100), leaves);
  let revision = 100;
  for (let round = 0; round <= 100; round++) {
    for (let added = 0; added < 10; added++) divided.insert(`key:${++revision}`, "v", revision, revision, 0);
    divided.keepUp();
    divided.advance(1);
  }
  expect(divided.isDivided).toBe(true);
});

test("the data is not held twice", () => {
  const whole = filled(100_000);
  const before = whole.offHeapBytes;
  const divided = new DividedKeyspace(whole, leaves);
  let peak = 0;
  while (!divided.isDivided) {
    divided.advance(64 * 1024);
    peak = Math.max(peak, divided.offHeapBytes);
  }
  expect(peak / before).toBeLessThan(1.4);
});
