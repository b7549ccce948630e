/** A script is charged for the length of a formatted string, so padding must not take much more heap than that. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { padded } from "../../../src/execution/lua/text/format.ts";

const COUNT = 100_000;
const WIDTH = 99;
/** This covers the header of a flat string, and its slot in an array. */
const OVERHEAD_BYTES_MAX = 48;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

function liveBytes() {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

it.each([
  ["", "", " ".repeat(99)],
  ["", "7", `${" ".repeat(98)}7`],
  ["-", "7", `7${" ".repeat(98)}`],
  ["0", "-7", `-${"0".repeat(97)}7`],
])(
  "padding with the flags '%s' around '%s' takes about as much heap as it is long",
  (flags, text, expected) => {
    const directive = { flags, width: WIDTH, precision: null, letter: "d" };
    const before = liveBytes();
    const kept = Array.from({ length: COUNT }, () => padded(text, directive, true));
    expect((liveBytes() - before) / COUNT).toBeLessThan(WIDTH + OVERHEAD_BYTES_MAX);
    expect(kept.at(-1)).toBe(expected);
  },
);
