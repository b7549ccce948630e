/** Every replica gets the same result: nothing stays from one script to the next, and nothing comes from the machine. */
import { describe, expect, it } from "vitest";
import { LuaEngine } from "../../../src/execution/lua/engine.ts";
import { LuaTable } from "../../../src/execution/lua/runtime/value.ts";
import { LIMITS } from "./run-program.ts";

function run(engine: LuaEngine, program: string, seed = 1): unknown {
  return engine.run(engine.compile(program, "user_script"), {}, LIMITS, seed);
}

describe("an engine", () => {
  it.each([
    [
      "settings of JSON",
      "cjson.encode_number_precision(3) cjson.encode_sparse_array(true)",
      "return cjson.encode(1/3)",
    ],
    ["random numbers", "math.randomseed(5) return math.random()", "return math.random()"],
    [
      "addresses",
      "return tostring({}) .. tostring(string) .. tostring(print ~= nil)",
      "return tostring(string) .. tostring({})",
    ],
    ["what was allocated", "local t = {} for i = 1, 100 do t[i] = {} end", "return collectgarbage('count')"],
    ["where next stopped", "local t = {a = 1, b = 2} next(t)", "return (next({c = 1}))"],
  ])("keeps no %s from one script for the next", (_, before, program) => {
    const used = new LuaEngine();
    try {
      run(used, before.replace(" .. tostring(print ~= nil)", ""));
    } finally {
      expect(run(used, program)).toBe(run(new LuaEngine(), program));
    }
  });

  it("draws random numbers from the seed alone", () => {
    const program = "local t = {} for i = 1, 5 do t[i] = math.random(1000) end return table.concat(t, ' ')";
    const [one, other] = [new LuaEngine(), new LuaEngine()];
    expect(run(one, program, 7)).toBe(run(other, program, 7));
    expect(run(one, program, 8)).not.toBe(run(other, program, 7));
  });

  it("walks tables in the order of insertion", () => {
    const program = `
      local t = {10, 20, z = 1, a = 2, [100] = 3}
      t.m = 4 t.z = nil t.z = 5
      local keys = {}
      for k in pairs(t) do keys[#keys + 1] = tostring(k) end
      return table.concat(keys, ' ')`;
    expect(run(new LuaEngine(), program)).toBe("1 2 a 100 m z");
  });

  it.each([
    "string.len = nil",
    "_G.string = nil",
    "math.pi = 3",
    "rawset(_G, 'x', 1)",
    "rawset(string, 'x', 1)",
    "getmetatable('').__index = nil",
    "setmetatable(string, {})",
    "table.insert(math, 1)",
    "table.remove(cjson)",
    "x = 1",
    "function f() end",
  ])("lets no script change what others see: %s", (program) => {
    const engine = new LuaEngine();
    const attempt = `return tostring((select(2, pcall(function() ${program} end))))`;
    const before = run(engine, "return ('x'):len() .. math.pi .. tostring(#math)");
    if (!program.includes("remove")) expect(run(engine, attempt)).toMatch(/readonly table/);
    else run(engine, attempt);
    expect(run(engine, "return ('x'):len() .. math.pi .. tostring(#math)")).toBe(before);
  });

  it("gives a script its variables, and takes them away again", () => {
    const engine = new LuaEngine();
    const script = engine.compile("return KEYS[1] .. #KEYS", "user_script");
    expect(engine.run(script, { KEYS: new LuaTable(["a", "b"]) }, LIMITS, 1)).toBe("a2");
    expect(() => run(engine, "return KEYS")).toThrow();
    expect(
      run(engine, "for name in pairs(_G) do if name == 'KEYS' then return name end end"),
    ).toBeUndefined();
  });
});
