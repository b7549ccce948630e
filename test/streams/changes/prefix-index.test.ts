import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PrefixIndex } from "../../../src/streams/changes/prefix-index.ts";

const text = fc.string({ unit: fc.constantFrom("a", "b"), maxLength: 5 });
const step = fc.record({ adds: fc.boolean(), prefix: text, item: fc.nat(3) });

test("finds what a comparison with every prefix finds, whatever was added and deleted", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.array(text), (steps, keys) => {
      const index = new PrefixIndex<string>();
      const kept = new Map<string, string>();
      for (const { adds, prefix, item } of steps) {
        const name = `${prefix}/${item}`;
        if (adds) {
          index.add(prefix, name);
          kept.set(name, prefix);
        } else {
          index.delete(prefix, name);
          kept.delete(name);
        }
      }
      for (const key of keys) {
        const found: string[] = [];
        index.forEachMatch(key, (name) => void found.push(name));
        const expected = [...kept].filter(([, prefix]) => key.startsWith(prefix)).map(([name]) => name);
        expect(found.toSorted()).toEqual(expected.toSorted());
      }
      const all: string[] = [];
      index.forEach((name) => void all.push(name));
      expect(all.toSorted()).toEqual([...kept.keys()].toSorted());
      expect(index.isEmpty).toBe(kept.size === 0);
    }),
  );
});

test("a visitor may delete what it is shown", () => {
  const index = new PrefixIndex<string>();
  for (const prefix of ["", "a", "ab", "abc"]) index.add(prefix, prefix);
  const found: string[] = [];
  index.forEachMatch("abcd", (prefix) => {
    found.push(prefix);
    index.delete(prefix, prefix);
  });
  expect(found).toEqual(["", "a", "ab", "abc"]);
  expect(index.isEmpty).toBe(true);
});
