/** What `cjson`, `cmsgpack` and `struct` write, they read back. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { LuaEngine } from "../../../src/execution/lua/engine.ts";
import { LuaTable, type LuaValue } from "../../../src/execution/lua/runtime/value.ts";
import { LIMITS } from "./run-program.ts";

const engine = new LuaEngine();
const same = engine.compile(
  `
  local function same(a, b)
    if type(a) ~= 'table' or type(b) ~= 'table' then return a == b end
    for k, v in pairs(a) do if not same(v, b[k]) then return false end end
    for k in pairs(b) do if a[k] == nil then return false end end
    return true
  end
  local written = VALUE[2] == 'json' and cjson.encode(VALUE) or cmsgpack.pack(VALUE)
  local read = VALUE[2] == 'json' and cjson.decode(written) or cmsgpack.unpack(written)
  return same(VALUE, read)`,
  "user_script",
);

const binary = fc.string({ unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)) });

function tree(numbers: fc.Arbitrary<number>): fc.Arbitrary<LuaValue> {
  return fc.letrec<{ value: LuaValue }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4, depthSize: "small" },
      binary,
      numbers,
      fc.boolean(),
      fc.array(tie("value"), { minLength: 1, maxLength: 5 }).map((list) => new LuaTable([...list])),
      fc.array(fc.tuple(binary, tie("value")), { minLength: 1, maxLength: 5 }).map((fields) => {
        const table = new LuaTable();
        for (const [key, value] of fields) table.set(`k${key}`, value);
        return table;
      }),
    ),
  })).value;
}

describe("codecs", () => {
  it("read back every value as JSON", async () => {
    const numbers = fc.oneof(
      fc.integer(),
      fc.integer({ min: -9999, max: 9999 }).map((value) => value / 16),
    );
    await fc.assert(
      fc.property(tree(numbers), (value) => {
        expect(engine.run(same, { VALUE: new LuaTable([value, "json"]) }, LIMITS, 1)).toBe(true);
      }),
    );
  });

  it("read back every value as MessagePack", async () => {
    const numbers = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.double({ noNaN: true }));
    await fc.assert(
      fc.property(tree(numbers), (value) => {
        expect(engine.run(same, { VALUE: new LuaTable([value, "pack"]) }, LIMITS, 1)).toBe(true);
      }),
    );
  });

  it("read back numbers of every size and order of bytes", async () => {
    const script = engine.compile(
      "local f = VALUE[1] return struct.unpack(f, struct.pack(f, VALUE[2])) == VALUE[2]",
      "user_script",
    );
    const sizes = fc.constantFrom(1, 2, 3, 4, 5, 6, 8);
    await fc.assert(
      fc.property(
        sizes,
        fc.constantFrom("<", ">"),
        fc.double({ min: -1, max: 1, noNaN: true }),
        (size, order, share) => {
          const value = Math.trunc(share * Math.min(2 ** (size * 8 - 1) - 1, Number.MAX_SAFE_INTEGER));
          const format = `${order}i${size}`;
          expect(engine.run(script, { VALUE: new LuaTable([format, value]) }, LIMITS, 1)).toBe(true);
        },
      ),
    );
  });
});
