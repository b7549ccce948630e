/** Sorted sets of any size against a plain list of members: their ranks, their ranges, and what copies and parts keep of them. */
// @tier full-compute
import { describe, expect, it } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { isScoreText, scoreOf, scoreText } from "../../../../src/storage/store/collections/score-text.ts";
import { SortedSet } from "../../../../src/storage/store/collections/sorted-set.ts";
import { TextHash } from "../../../../src/storage/store/text-hash.ts";
import { finish } from "../../../../src/storage/store/work.ts";

type Model = Map<string, number>;

function sorted(model: Model): readonly (readonly [string, number])[] {
  return [...model].sort(([name, score], [other, otherScore]) =>
    score === otherScore ? (name < other ? -1 : 1) : score - otherScore,
  );
}

function contentsOf(set: SortedSet, from = 0, end = set.size): readonly (readonly [string, number])[] {
  const found: [string, number][] = [];
  set.visit(from, end, (name, score) => found.push([name, score]));
  return found;
}

function digestOf(set: SortedSet): readonly number[] {
  const hash = new TextHash();
  set.digest(hash);
  return hash.take();
}

/** Adds, moves and removes; more often the former while `grows`. */
function change(random: Random, set: SortedSet, model: Model, names: number, grows: boolean): void {
  const number = random.nextBelow(names);
  // Some names are so long that they are kept apart.
  const name = `name:${number}`.padEnd(number % 40 === 0 ? 300 : 0, "x");
  if (random.nextBelow(10) < (grows ? 7 : 3)) {
    const score = random.nextBelow(60) - 20.5;
    expect(set.set(name, score)).toBe(!model.has(name));
    model.set(name, score);
  } else {
    expect(set.delete(name)).toBe(model.delete(name));
  }
}

function expectEqual(set: SortedSet, model: Model, random: Random): void {
  const all = sorted(model);
  expect(contentsOf(set)).toEqual(all);
  expect(set.size).toBe(model.size);
  for (let tries = 0; tries < 20 && all.length > 0; tries++) {
    const rank = random.nextBelow(all.length);
    const [name = "", score = 0] = all[rank] ?? [];
    expect(set.rankOf(name)).toBe(rank);
    expect(set.get(name)).toBe(score);
    expect(set.countBelow(score, false)).toBe(all.filter((other) => other[1] < score).length);
    expect(set.countBelow(score, true)).toBe(all.filter((other) => other[1] <= score).length);
    expect(contentsOf(set, rank, rank + 30)).toEqual(all.slice(rank, rank + 30));
  }
}

describe("a sorted set", () => {
  it.each([0, 1, 128, 129, 1_024, 1_025, 5_000])(
    "that was filled with %i members at once goes on as any other",
    (count) => {
      const random = new Random(7, count);
      const model: Model = new Map();
      for (let n = 0; n < count; n++)
        model.set(`name:${n}`.padEnd(n % 40 === 0 ? 300 : 0, "x"), random.nextBelow(60) - 20.5);
      const set = new SortedSet(99);
      const members = sorted(model);
      const names = members.map(([name]) => name);
      finish(set.fill({ names, scores: members.map(([, score]) => score) }));
      expectEqual(set, model, random);
      for (let n = 0; n < 600; n++) change(random, set, model, count + 10, n % 2 === 0);
      expectEqual(set, model, random);
    },
  );

  it("holds what its model holds, while it grows and shrinks, and so does a copy of any moment", () => {
    const random = new Random(5, 1);
    const set = new SortedSet(99);
    const model: Model = new Map();
    for (let round = 0; round < 10; round++) {
      const copy = set.copy();
      const before = new Map(model);
      const names = round < 2 ? 100 : 6_000;
      for (let changes = 0; changes < 2_000; changes++) change(random, set, model, names, round < 6);
      expectEqual(set, model, random);
      expectEqual(copy, before, random);
    }
    for (const name of model.keys()) set.delete(name);
    expect(contentsOf(set)).toEqual([]);
    expect(set.bytes).toBe(copyOf(set, true).bytes);
  });

  it.each([
    ["all scores differ", 2 ** 32],
    ["most scores are equal", 3],
  ])("finds every place when it is large, has shrunk, and grows again: %s", (_, scores) => {
    const random = new Random(5, scores);
    const set = new SortedSet(99);
    const model: Model = new Map();
    const add = (count: number): void => {
      for (let n = 0; n < count; n++) {
        const name = `name:${random.nextBelow(1_000_000)}`;
        const score = random.nextBelow(scores) / 8;
        set.set(name, score);
        model.set(name, score);
      }
    };
    add(60_000);
    // Whole ranges go, so that neighbours unite, and most of what is left.
    for (const [at, [name]] of sorted(model).entries()) {
      if (Math.floor(at / 700) % 3 !== 0 && at % 40 !== 0) expect(set.delete(name)).toBe(model.delete(name));
    }
    expectEqual(set, model, random);
    add(30_000);
    expectEqual(set, model, random);
  });

  it("finds what came back in front of a branch that had lost its beginning, when that has joined another", () => {
    const set = new SortedSet(99);
    const model: Model = new Map();
    const change = (from: number, end: number, isThere: (at: number) => boolean): void => {
      for (let at = from; at < end; at++) {
        if (!isThere(at)) {
          set.delete(`name:${at}`);
          model.delete(`name:${at}`);
        } else if (!model.has(`name:${at}`)) {
          set.set(`name:${at}`, at);
          model.set(`name:${at}`, at);
        }
      }
    };
    change(0, 30_000, () => true);
    // Somewhere here the second branch begins.
    change(12_000, 13_000, () => false);
    change(12_000, 13_000, (at) => at % 100 === 0);
    change(0, 30_000, (at) => (at >= 12_000 && at < 13_000 ? at % 100 === 0 : at % 12 === 0));
    const names = sorted(model).map(([name]) => name);
    expect(names.map((name) => set.rankOf(name))).toEqual(names.map((_, rank) => rank));
  });

  it.each([
    ["with its order", false],
    ["member by member", true],
  ])("is the same when it was divided and joined again %s, and goes on alike", (_, isPlain) => {
    const random = new Random(5, 2);
    const set = new SortedSet(99);
    const model: Model = new Map();
    for (let changes = 0; changes < 6_000; changes++) change(random, set, model, 5_000, true);
    const joined = copyOf(set, isPlain);
    expect(joined.isWhole).toBe(true);
    expect(digestOf(joined)).toEqual(digestOf(set));
    expect(joined.bytes).toBe(set.bytes);
    expectEqual(joined, model, random);
    for (let changes = 0; changes < 1_000; changes++) change(random, joined, model, 5_000, false);
    expectEqual(joined, model, random);
  });

  it("keeps members that come in order in full leaves, and those that leave from one end too", () => {
    const set = new SortedSet(1);
    for (let at = 0; at < 5_000; at++) set.set(`name:${at}`, at);
    for (let at = 0; at < 4_990; at++) set.delete(`name:${at}`);
    expect(contentsOf(set).map(([, score]) => score)).toEqual(
      Array.from({ length: 10 }, (_, at) => 4_990 + at),
    );
    expect(set.rankOf("name:4995")).toBe(5);
  });

  it("orders the texts of scores as the scores", () => {
    const scores = [
      -Infinity,
      -1e300,
      -2,
      -1.5,
      -1,
      -1e-300,
      0,
      5e-324,
      1,
      1.5,
      2,
      255,
      256,
      65_537,
      1e300,
      Infinity,
    ];
    const texts = scores.map(scoreText);
    expect(texts.toSorted((left, right) => (left < right ? -1 : 1))).toEqual(texts);
    expect(texts.map(scoreOf)).toEqual(scores);
    expect(scoreOf(scoreText(-0))).toBe(0);
    expect(scoreText(255)).toHaveLength(3);
  });

  it("knows a text that is no score", () => {
    const random = new Random(5, 3);
    const byte = (): number =>
      [0, 1, 0x0f, 0x7f, 0x80, 0xf0, 0xff, random.nextBelow(256)][random.nextBelow(8)] ?? 0;
    let scores = 0;
    for (let n = 0; n < 100_000; n++) {
      const text = String.fromCharCode(...Array.from({ length: random.nextBelow(10) }, byte));
      const score = scoreOf(text);
      const isScore = !Number.isNaN(score) && scoreText(score) === text;
      if (isScoreText(text) !== isScore)
        expect.fail(`${JSON.stringify(text)} is${isScore ? "" : " no"} score`);
      if (isScore) scores++;
    }
    expect(scores).toBeGreaterThan(10_000);
    const negativeZero = "\x7f".padEnd(8, "\xff");
    expect(scoreOf(negativeZero)).toBe(-0);
    expect(isScoreText(negativeZero)).toBe(false);
  });
});

/** As another replica gets it. */
function copyOf(set: SortedSet, isPlain: boolean): SortedSet {
  let copy: SortedSet | null = null;
  for (const part of set.split(2_000, isPlain)) {
    const writer = new ByteWriter();
    part.write(writer);
    // A part has one member at least, and some of them are longer than others.
    expect(writer.length).toBeLessThan(2_500);
    const read = SortedSet.read(new ByteReader(writer.take()));
    if (copy === null) copy = read.copy();
    else copy.join(read);
  }
  return copy ?? set;
}

it("reads a small set whose members are out of order, and refuses one with a member twice", () => {
  const read = (...members) => {
    const writer = new ByteWriter();
    for (const number of [1, 7, members.length]) writer.varint(number);
    for (const [name, score] of members) for (const text of [name, scoreText(score)]) writer.latin1(text);
    return SortedSet.read(new ByteReader(writer.take()));
  };
  const [inOrder, reversed] = [read(["a", 1], ["b", 2]), read(["b", 2], ["a", 1])];
  expect([contentsOf(reversed), reversed.bytes]).toEqual([contentsOf(inOrder), inOrder.bytes]);
  expect(() => read(["a", 1], ["a", 2])).toThrow("damaged sorted set");
});
