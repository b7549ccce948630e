import { expect, test } from "vitest";
import { CallDriver } from "../call-driver.ts";

test.each([
  ["DIFF", "\x10\0"],
  ["DIFF1", "\x0e\x01"],
  ["ANDOR", "\xe0\0"],
  ["ONE", "\x16\x01"],
])("BITOP %s combines the first source with all others", (operation, result) => {
  const shard = new CallDriver().upgrade();
  shard.set("a", "\xf0");
  shard.set("b", "\xcc\x01");
  shard.set("c", "\xaa");
  expect(shard.call(`BITOP ${operation} to a b c`)).toBe(2);
  expect(shard.get("to")).toBe(result);
});

test("BITOP DIFF needs two sources", () => {
  expect(new CallDriver().upgrade().told("BITOP DIFF to a")).toBe(
    "ERR BITOP DIFF must be called with at least two source keys.",
  );
});
