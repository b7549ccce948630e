import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Glob } from "../../../src/foundation/base/glob.ts";

describe("glob", () => {
  it.each([
    ["*", "", true],
    ["*", "anything", true],
    ["", "", true],
    ["", "a", false],
    ["h?llo", "hello", true],
    ["h?llo", "hllo", false],
    ["h*llo", "hllo", true],
    ["h*llo", "heeeello", true],
    ["h[ae]llo", "hallo", true],
    ["h[ae]llo", "hillo", false],
    ["h[^e]llo", "hallo", true],
    ["h[^e]llo", "hello", false],
    ["h[a-b]llo", "hbllo", true],
    ["h[b-a]llo", "hallo", true],
    ["h[a-b]llo", "hcllo", false],
    ["h\\*llo", "h*llo", true],
    ["h\\*llo", "hello", false],
    ["a\\", "a\\", true],
    ["[\\]]", "]", true],
    ["[a\\-z]", "-", true],
    ["[a\\-z]", "b", false],
    ["[]", "a", false],
    ["[^]", "a", true],
    ["[ab", "b", true],
    ["[ab", "c", false],
    ["[a-", "-", true],
    ["user:*:name", "user:17:name", true],
    ["user:*:name", "user:17:names", false],
    ["**a**", "bab", true],
    ["*\xff?", "\xff\x00", true],
    ["[\x80-\xff]", "\xe9", true],
    ["a*b*c", "aXbXbXc", true],
    ["a*b*c", "aXbXbX", false],
  ])("%j on %j: %s", (pattern, text, expected) => {
    expect(new Glob(pattern).matches(text)).toBe(expected);
  });

  it("agrees with the textbook definition", async () => {
    const symbol = fc.constantFrom("a", "b", "?", "*", "[ab]", "[^a]", "\\*");
    await fc.assert(
      fc.property(
        fc.array(symbol, { maxLength: 8 }),
        fc.string({ unit: fc.constantFrom("a", "b", "*"), maxLength: 8 }),
        (symbols, text) => {
          expect(new Glob(symbols.join("")).matches(text)).toBe(matches(symbols, text));
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it("does not blow up on many stars", () => {
    const glob = new Glob(`${"a*".repeat(30)}b`);
    const text = "a".repeat(60_000);
    expect(glob.matches(text)).toBe(false);
  });
});

function matches(symbols: readonly string[], text: string): boolean {
  const [first, ...rest] = symbols;
  if (first === undefined) return text === "";
  if (first === "*") return matches(rest, text) || (text !== "" && matches(symbols, text.slice(1)));
  const byte = text[0];
  if (byte === undefined) return false;
  const accepted =
    first === "?" ||
    first === byte ||
    (first === "[ab]" && byte !== "*") ||
    (first === "[^a]" && byte !== "a") ||
    (first === "\\*" && byte === "*");
  return accepted && matches(rest, text.slice(1));
}
