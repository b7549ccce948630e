// @tier main-compute
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { packValue, unpackValue } from "../../../src/foundation/encoding/packed-values.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";

function stored(value: unknown): Uint8Array {
  const packed = packValue(value);
  return typeof packed === "string" ? new TextEncoder().encode(packed) : packed;
}

const { tie: anything } = fc.letrec((tie) => ({
  tie: fc.oneof(
    { maxDepth: 4 },
    fc.string({ unit: "grapheme" }),
    fc.double(),
    fc.integer(),
    fc.bigInt({ min: -(2n ** 80n), max: 2n ** 80n }),
    fc.constantFrom(null, undefined, true, false),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc.array(tie("tie")),
    fc.array(tie("tie")).map((items) => new Set(items)),
    fc.array(fc.tuple(tie("tie"), tie("tie"))).map((pairs) => new Map(pairs)),
    fc.string({ unit: "binary", maxLength: 80, size: "max" }).map((text) => `\ufeff${text}`),
    fc.constant(-0),
    fc.dictionary(
      fc.oneof(
        fc.string(),
        fc.constantFrom("\0map", "\0set", "\0object", "__proto__", "toJSON", "hasOwnProperty"),
        fc.constant("\ufeff".repeat(30)),
      ),
      tie("tie"),
      { noNullPrototype: true },
    ),
  ),
}));

describe("a packed value", () => {
  it("comes back as it was, whatever it is made of", async () => {
    await fc.assert(
      fc.property(anything, (value) => {
        expect(unpackValue(stored(value))).toEqual(value);
      }),
      { seed: 38, numRuns: 1_000 },
    );
  });

  it.each([
    [
      "an object with 70,000 fields",
      Object.fromEntries(Array.from({ length: 70_000 }, (_, at) => [`k${at}`, at])),
    ],
    ["fields named constructor and toJSON", { constructor: 1, toJSON: 2 }],
    ["an invalid date", new Date(Number.NaN)],
    ["the widest bigints", [2n ** 524_215n - 1n, -(2n ** 524_215n)]],
  ])("%s comes back", (_name, value) => {
    expect(inspect(unpackValue(stored(value))) === inspect(value)).toBe(true);
  });

  it("of another realm keeps its collections, dates and bytes", () => {
    const value = runInNewContext("[new Map([[1, new Set([2])]]), new Date(5), Uint8Array.of(7)]");
    expect(unpackValue(stored(value))).toEqual([new Map([[1, new Set([2])]]), new Date(5), Buffer.of(7)]);
  });

  it("is readable at every depth at which it is accepted", () => {
    for (const inner of [1, [], {}, new Set(), new Set([1]), new Map([[1, [2]]]), { "\0": 1 }]) {
      let value: unknown = inner;
      for (let depth = 0; depth < 70; depth++, value = [value]) {
        let bytes: Uint8Array;
        try {
          bytes = stored(value);
        } catch {
          expect(depth).toBeGreaterThan(58);
          break;
        }
        expect(unpackValue(bytes)).toEqual(value);
      }
    }
    expect(() => packValue(1n << 600_000n)).toThrow("a bigint of more than");
  });

  it("is what toJSON returns, whatever else the object holds", () => {
    const hiding = (Base, extra) =>
      new (class extends Base {
        secret = "hidden";
        extra = extra;
        toJSON() {
          return { roles: new Set(["editor"]) };
        }
      })();
    const shown = { roles: new Set(["editor"]) };
    for (const Base of [Object, Array, Map, Set, Date, Error])
      for (const extra of [[], new Set([1]), Number.NaN, () => 1, /x/]) {
        const user = hiding(Base, extra);
        expect(unpackValue(stored(new Map([[1, user]])))).toEqual(new Map([[1, shown]]));
        expect(unpackValue(stored({ toJSON: () => user }))).toEqual(shown);
      }
    const literal = {
      name: "Ada",
      secret: "hidden",
      toJSON() {
        const { secret: _, ...rest } = this;
        return rest;
      },
    };
    expect(unpackValue(stored(literal))).toEqual({ name: "Ada" });
  });

  it("has the bytes that release 0.2.0 wrote, because sets compare their members by them", () => {
    const value = { a: [1, 2.5, "x", null, 7n], at: new Date(1_000), set: new Set([Uint8Array.of(1)]) };
    const bytes = Buffer.from(
      "c101de0003a1619501cb4004000000000000a178c0d30000000000000007a26174d6ff00000001a3736574de0001a40073657491c40101",
      "hex",
    );
    expect(stored(value)).toEqual(bytes);
    expect(unpackValue(new Uint8Array(bytes))).toEqual(value);
  });

  it("that is text is stored as it is, so that others read and write it", () => {
    expect(packValue("Zoë")).toBe("Zoë");
    expect(unpackValue(Buffer.from("{1}"))).toBe("{1}");
  });

  it.each([
    [() => 1],
    [{ at: Symbol("x") }],
    [[/x/]],
    [new Float64Array(1)],
    [new Error("x")],
    [new URLSearchParams("a=1")],
    [new Blob(["a"])],
    [new WeakRef({})],
    [new SharedArrayBuffer(1)],
    [Object("boxed")],
    [[1].values()],
    ["half \ud83d"],
    [{ "\ud83d": 1 }],
    [new Map([[1, Promise.resolve()]])],
  ])("%s is refused before it is stored", (value) => {
    expect(() => packValue(value)).toThrow(TypeError);
  });

  it("in a circle, or too deep to be read again, is refused", () => {
    const circle: unknown[] = [];
    circle.push(circle);
    expect(() => packValue(circle)).toThrow(TypeError);
    let deep: unknown = 1;
    let readable = 0;
    for (; readable < 100; readable++) {
      deep = readable % 2 === 0 ? new Map([[1, deep]]) : { deep };
      try {
        stored(deep);
      } catch {
        break;
      }
      expect(unpackValue(stored(deep))).toEqual(deep);
    }
    expect(readable).toBeGreaterThan(20);
    expect(readable).toBeLessThan(65);
  });

  it.each([[[0xff, 1]], [[0xc1]], [[0xc1, 7, 1]], [[0xc1, 0]], [[0xc1, 0, 0xdd, 255, 255, 255, 255]]])(
    "%j is none",
    (bytes) => {
      expect(() => unpackValue(Uint8Array.from(bytes))).toThrow(WireError);
    },
  );
});
