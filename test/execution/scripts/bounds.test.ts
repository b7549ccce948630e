/** Scripts that exhausted the stack, the heap or the processor in release 0.2.0 end with a result or an error. */
// @tier full-compute
import { describe, expect, it } from "vitest";
import { LuaEngine } from "../../../src/execution/lua/engine.ts";
import { CompiledCache } from "../../../src/execution/scripts/compiled-cache.ts";
import { sealed } from "../../../src/storage/rdb/dump-footer.ts";
import { repeatedList } from "../../fuzz/inputs/dump-payloads.ts";
import { createRunner, ScriptReplica } from "../../support/script-replica.ts";
import { runProgram } from "../lua/run-program.ts";

const runner = createRunner();
const nested = (depth: number, inner: string): string =>
  depth === 0 ? inner : nested(depth - 1, `(function() return ${inner} end)${" + 1".repeat(400)}`);

describe.each([true, false])("a script (metered: %s)", (isMetered) => {
  it.each([
    [
      "returns children that refer to their parent",
      "local t = {} t[1] = {t} t[2] = {t} return t",
      /result of the script is too large/,
    ],
    [
      "returns a cyclic map with gaps",
      "local m = {} for i = 1, 1e5 do m[i] = 1 end for i = 1, 99999 do m[i] = nil end local t = {} for i = 1, 1e5 do t[i] = {map = m} end return {t, t, t, t, t, t}",
      /too large/,
    ],
    [
      "has tostring as __tostring",
      "return tostring(setmetatable({}, {__tostring = tostring}))",
      /stack overflow/,
    ],
    [
      "has pcall as __call",
      "local r = {setmetatable({}, {__call = pcall})()} return r[#r]",
      /stack overflow/,
    ],
    [
      "encodes a cycle",
      "cjson.encode_max_depth(1e4) local t = {} t.t = t return cjson.encode(t)",
      /stack overflow/,
    ],
    ["formats 102 places", "return string.format('%.99g', -2^-13)", /"-0.0001220703125"/],
    ["inserts far before a list", "table.insert({}, -2^32 + 1, 0)", /all its steps/],
    ["repeats nothing for ever", "local s = (''):rep(1/0) return #('x'):rep(2e8)", /all its memory/],
    ["replaces by many copies", "return ('a'):rep(1e7):gsub('.+', ('%0'):rep(99))", /all its/],
    ["fails with a huge text", "error(('x'):rep(3e7), 0)", /^"ERR x{1024}\.\.\. \(30000000 bytes\)/],
    [
      "recurses with many arguments",
      "local function f(...) return 1 + f(...) end return f(unpack({}, 1, 999999))",
      /all its/,
    ],
    ["nests long chains in functions", `return ${nested(30, "1")}`, /too many syntax levels/],
  ])("that %s is bounded", (_, program, expected) => {
    expect(JSON.stringify(new ScriptReplica(isMetered, runner).eval(program))).toMatch(expected);
  });

  it("leaves huge arguments of a rejected command out of its report", () => {
    const reply = new ScriptReplica(isMetered, runner).eval(
      "redis.pcall('nothing', ('x'):rep(3e7)) return 1",
    );
    expect(reply).not.toContain("&");
    expect(reply).toContain(1);
  });
});

describe("the meter", () => {
  it.each([
    ["caught errors", "for i = 1, 3000 do pcall(error) end"],
    ["fractions as text", "for i = 1, 3000 do local s = tostring(i / 7) end"],
    ["digits in another base", "local s = ('1'):rep(1e4) for i = 1, 50 do tonumber(s, 2) end"],
    ["spaces in JSON", "local s = (' '):rep(1e5) .. 1 for i = 1, 50 do cjson.decode(s) end"],
    ["the text of a format", "local s = ('x'):rep(1e5) for i = 1, 50 do s:format() end"],
    ["iterators", "local t = {} for i = 1, 9000 do t[i] = ('a'):gmatch('a') end"],
    ["long lists of variables", `local a for i = 1, 500 do ${"a, ".repeat(999)}a = 1 end`],
    ["compiled tokens", "loadstring(('f()'):rep(3000))"],
  ])("charges for %s, which release 0.2.0 did not", (_, program) => {
    const limits = { steps: 300_000, bytes: 3_000_000 };
    expect(runProgram(program, { ...limits, isMetered: true })).toMatch(/used all its/);
    expect(runProgram(program, { ...limits, isMetered: false })).toBe("");
  });

  it("charges a script for what a dump expands to", () => {
    const dump = sealed(`${repeatedList("a".repeat(1e6), 10, false)}damage`);
    const loop = "for i = 1, 60 do redis.pcall('restore', 'k', 0, ARGV[1]) end";
    expect(JSON.stringify(new ScriptReplica(true, runner).eval(loop, dump))).toMatch(/all its steps/);
  });

  it("refuses a script or library of too many tokens", () => {
    const source = "f()".repeat(100_001);
    expect(new ScriptReplica(true, runner).eval(source)).toMatch(/may have 300000 tokens/);
    expect(new ScriptReplica(true, runner).fcall(source)).toMatch(/may have 300000 tokens/);
  });

  it("refuses a library with a huge description, which a snapshot may still hold", () => {
    const library =
      "#!lua name=a\nredis.register_function{function_name = 'f', callback = function() end, description = ('x'):rep(1e6)}";
    expect(new ScriptReplica(true, runner).load(library)).toMatch(/descriptions and flags are too large/);
    expect(new ScriptReplica(false, runner).load(library)).toEqual(["a"]);
  });

  it("packs every NaN as the same bytes", () => {
    expect(
      runProgram(
        "return struct.pack('>d', 0/0) == struct.pack('>d', -(0/0)), struct.pack('>d', tonumber('nan')):byte(1, 2)",
      ),
    ).toBe("true | 255 | 248");
  });
});

it("an engine keeps no values of a script that has ended", () => {
  const engine = new LuaEngine();
  const script = engine.compile("local function f(t) next(t) error('x') end return f({1})", "test");
  expect(() => engine.run(script, {}, { steps: 1e4, bytes: 1e4, isMetered: true }, 1)).toThrow();
  const { lastWalk, tailArgs, frame } = engine.interpreter;
  expect([lastWalk, tailArgs, frame.slots]).toEqual([null, [], []]);
});

it("compiled scripts are forgotten by their size as well as by their number", () => {
  const cache = new CompiledCache<string>(3);
  for (const key of "abcd") cache.add(key, key, "", 10);
  expect([..."abcd"].map((key) => cache.get(key))).toEqual([undefined, "b", "c", "d"]);
  cache.add("e", "e", "", 200_000);
  expect([..."de"].map((key) => cache.get(key))).toEqual([undefined, "e"]);
});
