import { describe, expect, test } from "vitest";
import { forEachKey } from "../../../src/execution/commands/command-facts.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { CommandTable } from "../../../src/servers/redis/command-table.ts";

const table = new CommandTable(COMMAND_SPECS);

describe("the command table", () => {
  test("finds every command in any case, at its index", () => {
    for (const [index, spec] of COMMAND_SPECS.entries()) {
      const mixed = spec.name.charAt(0).toUpperCase() + spec.name.slice(1);
      for (const name of [spec.name, spec.name.toUpperCase(), mixed]) {
        expect(table.find(name), name).toMatchObject({ spec, index });
      }
    }
  });

  test("finds nothing else", () => {
    for (const name of ["", "nosuch", "get ", "__proto__", "constructor", "GE\0T"])
      expect(table.find(name)).toBeUndefined();
  });

  test("is sorted and names each command once", () => {
    const names = COMMAND_SPECS.map(({ name }) => name);
    expect(names).toEqual([...new Set(names)].sort());
  });

  test.each(COMMAND_SPECS.map((spec) => [spec.name, spec] as const))(
    "%s is described without contradiction",
    (_, spec) => {
      expect(spec.flags.includes("write") && spec.flags.includes("readonly")).toBe(false);
      if (spec.firstKey === 0) {
        expect([spec.lastKey, spec.keyStep]).toEqual([0, 0]);
        expect(["keys", "shard", "cross-shard"].includes(spec.order)).toBe(spec.findKeys !== undefined);
      } else {
        // WATCH reads no key for its client, and SORT others than it names.
        const readsMore = spec.name === "watch" || spec.findPatterns !== undefined;
        expect(readsMore ? ["alone"] : ["keys", "shard", "cross-shard"]).toContain(spec.order);
        expect(spec.keyStep).toBeGreaterThan(0);
        const members = Object.values(spec.subcommands?.() ?? {});
        const arities = (members.length === 0 ? [spec] : members).map(({ arity }) => Math.abs(arity));
        expect(spec.firstKey).toBeLessThan(Math.min(...arities));
        expect(spec.flags.includes("write") || spec.flags.includes("readonly")).toBe(spec.name !== "watch");
      }
    },
  );
});

test("keys are found where the spec says", () => {
  const keysOf = (...args: string[]) => {
    const keys: string[] = [];
    const spec = table.find(args[0] as string)?.spec;
    if (spec !== undefined) forEachKey(spec, args, (key) => keys.push(key));
    return keys;
  };
  expect(keysOf("get", "a")).toEqual(["a"]);
  expect(keysOf("set", "a", "v", "ex", "1")).toEqual(["a"]);
  expect(keysOf("mset", "a", "1", "b", "2")).toEqual(["a", "b"]);
  expect(keysOf("del", "a", "b", "c")).toEqual(["a", "b", "c"]);
  expect(keysOf("rename", "a", "b")).toEqual(["a", "b"]);
  expect(keysOf("ping", "a")).toEqual([]);
  expect(keysOf("lmpop", "2", "a", "b", "left", "count", "1")).toEqual(["a", "b"]);
  expect(keysOf("sintercard", "5", "a", "b")).toEqual(["a", "b"]);
  expect(keysOf("sort", "a", "by", "store", "get", "b", "store", "c")).toEqual(["a", "c"]);
  expect(keysOf("eval", "return 1", "2", "a", "b", "c")).toEqual(["a", "b"]);
  expect(keysOf("eval", "return 1", "3", "a", "b")).toEqual([]);
});
