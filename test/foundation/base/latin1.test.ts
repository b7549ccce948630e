import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { readLatin1, readName, writeLatin1 } from "../../../src/foundation/base/latin1.ts";

const BYTES = Buffer.from(Array.from({ length: 400 }, (_, at) => (at * 37) % 256));
const LENGTHS = Array.from({ length: 70 }, (_, length) => length);

test.each([readLatin1, readName])(
  "%o reads any bytes of any length as Node.js does, also for the second time",
  (read) => {
    const places = LENGTHS.flatMap((length) =>
      [0, 0, 7, 255, BYTES.length - length].map((start) => [start, length] as const),
    );
    expect(places.map(([start, length]) => read(BYTES, start, length))).toEqual(
      places.map(([start, length]) => BYTES.toString("latin1", start, start + length)),
    );
  },
);

test("names that differ only in the middle are told apart", () => {
  const names = ["zrandmember", "zrandmamber", "zrandmember"];
  expect(names.map((name) => readName(Buffer.from(name), 0, name.length))).toEqual(names);
});

test("a text of any length is written at its place, and nothing beside it", () => {
  for (const length of LENGTHS) {
    const text = BYTES.toString("latin1", 0, length);
    const into = Buffer.alloc(length + 4, "-");
    writeLatin1(into, 3, text);
    expect(into.toString("latin1")).toBe(`---${text}-`);
  }
});
