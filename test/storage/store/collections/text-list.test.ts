/** A list of any length against a plain array, and what a copy or a snapshot keeps of it. */
// @tier main-compute
import { expect, it } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { TextList } from "../../../../src/storage/store/collections/text-list.ts";
import { TextHash } from "../../../../src/storage/store/text-hash.ts";
import { finish } from "../../../../src/storage/store/work.ts";

function textsOf(list: TextList): readonly string[] {
  return list.range(0, list.size - 1);
}

function digestOf(list: TextList): readonly number[] {
  const hash = new TextHash();
  list.digest(hash);
  return hash.take();
}

/** One random change of both; `grows`: more is added than removed. */
function change(random: Random, list: TextList, model: string[], grows: boolean): void {
  const text = `${random.nextBelow(50)}`.padEnd(
    random.nextBelow(30) === 0 ? random.nextBelow(3_000) : 4,
    ".",
  );
  const place = random.nextBelow(Math.max(1, model.length));
  const dice = random.nextBelow(100);
  if (dice < (grows ? 70 : 20)) {
    const isLeft = random.nextBelow(2) === 0;
    list.push(text, isLeft ? "left" : "right");
    if (isLeft) model.unshift(text);
    else model.push(text);
  } else if (dice < 90) {
    const isLeft = random.nextBelow(2) === 0;
    expect(list.pop(isLeft ? "left" : "right")).toBe(isLeft ? model.shift() : model.pop());
  } else if (model.length === 0) {
    expect(list.size).toBe(0);
  } else if (dice < 95) {
    list.set(place, text);
    model[place] = text;
  } else if (dice < 98) {
    list.insert(place, text);
    model.splice(place, 0, text);
  } else {
    const places = finish(list.search({ text, from: "left", skipped: 1, countMax: 3, looksMax: list.size }));
    list.remove(places);
    for (const at of places.reverse()) model.splice(at, 1);
  }
}

it.each([0, 1, 3])(
  "a list of depth %i holds what an array holds, through all changes, and so does a copy of any moment",
  (depth) => {
    const random = new Random(6, 1);
    const list = new TextList(depth);
    const model: string[] = [];
    for (let round = 0; round < 12; round++) {
      const copy = list.copy();
      const then = [...model];
      for (let step = 0; step < 700; step++) change(random, list, model, round % 6 < 4);
      expect(textsOf(list)).toEqual(model);
      expect(textsOf(copy)).toEqual(then);
      for (let look = 0; look < 50 && model.length > 0; look++) {
        const place = random.nextBelow(model.length);
        expect(list.get(place)).toBe(model[place]);
        const last = random.nextBetween(place, model.length - 1);
        expect(list.range(place, last)).toEqual(model.slice(place, last + 1));
      }
    }
  },
);

function reread(list: TextList): TextList {
  const writer = new ByteWriter();
  list.write(writer);
  return TextList.read(new ByteReader(writer.view()));
}

it.each([1, 2])(
  "a compressed list of depth %i takes the same after any history as when it is read, whole or in parts",
  (depth) => {
    const random = new Random(9, depth);
    const list = new TextList(depth);
    const model: string[] = [];
    let savedMost = 0;
    for (let round = 0; round < 60; round++) {
      for (let step = 0; step < 60; step++) change(random, list, model, round % 20 < 15);
      if (round % 5 === 0)
        list.pushAll(Array(300).fill("the same again"), round % 2 === 0 ? "left" : "right");
      if (round % 7 === 0) list.keep(Math.floor(list.size / 5), Math.floor(list.size * 0.8));
      model.splice(0, model.length, ...textsOf(list));
      const [joined, ...parts] = [...list.split(9_000)].map(reread) as [TextList, ...TextList[]];
      for (const part of parts) joined.join(part);
      for (const read of [reread(list), joined])
        expect([read.bytes, digestOf(read)]).toEqual([list.bytes, digestOf(list)]);
      savedMost = Math.max(savedMost, list.savedBytes);
    }
    expect(savedMost).toBeGreaterThan(10_000);
  },
);

it("equal texts are found from both ends, as far as was asked", () => {
  const random = new Random(7, 1);
  const list = new TextList();
  const model = Array.from({ length: 2_000 }, () => String(random.nextBelow(40)));
  for (const text of model) list.push(text, "right");
  for (let turn = 0; turn < 200; turn++) {
    const text = String(random.nextBelow(41));
    const from = turn % 2 === 0 ? "left" : "right";
    const [skipped, countMax, looksMax] = [
      random.nextBelow(5),
      random.nextBetween(1, 60),
      random.nextBetween(1, 2_100),
    ];
    const places = model.map((_, place) => place);
    if (from === "right") places.reverse();
    const expected = places.slice(0, looksMax).filter((place) => model[place] === text);
    expect(finish(list.search({ text, from, skipped, countMax, looksMax }))).toEqual(
      expected.slice(skipped, skipped + countMax),
    );
  }
});

it("what is kept of a list is a range, from page to page", () => {
  const model = Array.from({ length: 3_000 }, (_, place) => `element ${place}`);
  const whole = new TextList();
  for (const text of model) whole.push(text, "right");
  const random = new Random(8, 1);
  for (let turn = 0; turn < 60; turn++) {
    const first = random.nextBelow(model.length);
    const last = random.nextBetween(first, model.length - 1);
    const list = whole.copy();
    list.keep(first, last);
    expect(textsOf(list)).toEqual(model.slice(first, last + 1));
    expect(list.size).toBe(last - first + 1);
  }
  whole.keep(1, 0);
  expect([whole.size, whole.bytes]).toEqual([0, new TextList().bytes]);
});

it("a list is the same after it was told in parts", () => {
  const list = new TextList();
  for (let place = 0; place < 2_000; place++) list.push(`${place}`.padEnd(place % 300, "."), "right");
  const parts = [...list.split(10_000)].map((part) => {
    const writer = new ByteWriter();
    part.write(writer);
    expect(TextList.read(new ByteReader(writer.view())).bytes).toBe(part.bytes);
    return writer.copy();
  });
  expect(parts.length).toBeGreaterThan(20);
  const [first, ...others] = parts.map((part) => TextList.read(new ByteReader(part)));
  for (const other of others) first?.join(other);
  expect([first?.size, first?.bytes]).toEqual([list.size, list.bytes]);
  expect(first === undefined ? [] : digestOf(first)).toEqual(digestOf(list));
});
