/** Powers, logarithms and angles agree with those of the engine, but for the last digits. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import * as own from "../../../../src/execution/lua/runtime/elementary.ts";

function expectClose(actual: number, expected: number): void {
  if (!Number.isFinite(expected) || expected === 0) expect(actual).toBe(expected);
  else expect(Math.abs(actual - expected) / Math.abs(expected)).toBeLessThan(2e-15);
}

describe("elementary functions", () => {
  it("are right to fifteen digits", async () => {
    await fc.assert(
      fc.property(fc.double({ min: -700, max: 700, noNaN: true }), (value) => {
        expectClose(own.exponential(value), Math.exp(value));
        expectClose(own.arcTangent(value), Math.atan(value));
        // Near a zero of the function only the distance counts.
        expect(Math.abs(own.sine(value) - Math.sin(value))).toBeLessThan(1e-15);
        expect(Math.abs(own.cosine(value) - Math.cos(value))).toBeLessThan(1e-15);
      }),
    );
    await fc.assert(
      fc.property(fc.double({ min: 1e-300, max: 1e300, noNaN: true }), (value) => {
        expect(Math.abs(own.logarithm(value) - Math.log(value))).toBeLessThan(
          3e-16 * (1 + Math.abs(Math.log(value))),
        );
      }),
    );
    await fc.assert(
      fc.property(
        fc.double({ min: 0.01, max: 100, noNaN: true }),
        fc.double({ min: -20, max: 20, noNaN: true }),
        (base, exponent) => {
          const expected = base ** exponent;
          expect(Math.abs(own.power(base, exponent) - expected) / expected).toBeLessThan(2e-14);
        },
      ),
    );
  });

  it("give whole powers exactly", () => {
    for (let exponent = 0; exponent <= 15; exponent++)
      expect(own.power(10, exponent)).toBe(Number(`1e${exponent}`));
    for (let exponent = -1022; exponent <= 1023; exponent++)
      expect(own.power(2, exponent)).toBe(own.scaled(1, exponent));
    for (let exponent = 0; exponent <= 15; exponent++) expect(own.logarithm10(10 ** exponent)).toBe(exponent);
  });

  it.each([
    [0, 0, 1],
    [0, -1, Number.POSITIVE_INFINITY],
    [-8, 1 / 3, Number.NaN],
    [-2, 3, -8],
    [-2, -3, -0.125],
    [2, 1024, Number.POSITIVE_INFINITY],
    [1, Number.NaN, 1],
    [Number.NaN, 0, 1],
    [0.5, Number.POSITIVE_INFINITY, 0],
    [2, Number.NEGATIVE_INFINITY, 0],
  ])("raise %d to %d", (base, exponent, result) => {
    expect(own.power(base, exponent)).toBe(result);
  });

  it("take numbers apart and put them together", async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
        const { fraction, exponent } = own.split(value);
        if (value !== 0) expect(Math.abs(fraction)).toBeGreaterThanOrEqual(0.5);
        expect(Math.abs(fraction)).toBeLessThan(1);
        expect(own.scaled(fraction, exponent)).toBe(value);
      }),
    );
  });
});
