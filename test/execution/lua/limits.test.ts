/** No script can hold a turn for long or take all memory, and each ends at the same step on every replica. */
import { describe, expect, it } from "vitest";
import { LuaEngine } from "../../../src/execution/lua/engine.ts";
import { LimitError } from "../../../src/execution/lua/runtime/lua-error.ts";
import { runProgram } from "./run-program.ts";

const LIMIT = /used all its/;
const STEPS = /used all its steps/;
const MEMORY = /used all its memory/;
const SMALL = { steps: 300_000, bytes: 3_000_000, isMetered: true };

describe("limits of a script", () => {
  it.each([
    ["a loop", "while true do end", STEPS],
    ["a loop with repeat", "repeat until false", STEPS],
    ["a loop with for", "for i = 1, math.huge do end", STEPS],
    ["a for that makes no progress", "for i = 1, 2, 0 do end for i = 2, 1, 0 do end", STEPS],
    ["calls in the place of others", "local function f() return f() end f()", STEPS],
    ["a loop that catches all errors", "while true do pcall(error, 'x') end", STEPS],
    [
      "a table that grows while it is walked",
      "local t = {a=1} for k in pairs(t) do t[k .. 'x'] = 1 end",
      LIMIT,
    ],
    ["a pattern that tries everything", `return ("a"):rep(60):find(("a?"):rep(60) .. ("a"):rep(60))`, STEPS],
    ["a pattern with many stars", `return ("a"):rep(3000):find(".-.-.-b")`, STEPS],
    [
      "sorting",
      "local t = {} for i = 1, 9000 do t[i] = -i end while true do table.sort(t) t[1] = 5 end",
      STEPS,
    ],
    ["moving what stands in a list", "local t = {} while true do table.insert(t, 1, 0) end", LIMIT],
    [
      "looking for a key from the start",
      "local t = {} for i = 1, 3000 do t['k' .. i] = i end for i = 1, 3000 do next(t, 'k' .. i) next(t) end",
      STEPS,
    ],
    ["text that doubles", "local s = 'x' while true do s = s .. s end", MEMORY],
    ["text repeated", "return ('x'):rep(1e9)", MEMORY],
    ["text repeated beyond all bounds", "return ('x'):rep(1e300)", MEMORY],
    ["text formatted", "local s = '' while true do s = string.format('%s%99d', s, 1) end", MEMORY],
    ["tables", "local t while true do t = {t} end", MEMORY],
    ["a list", "local t = {} while true do t[#t + 1] = 1 end", LIMIT],
    ["names in a table", "local t = {} for i = 1, 1e9 do t['k' .. i] = i end", STEPS],
    ["closures", "local t = {} while true do t = function() return t end end", MEMORY],
    ["values of a list", "return unpack({}, 1, 999999)", MEMORY],
    ["replacements", "return ('a'):rep(3000):gsub('a', ('b'):rep(3000))", MEMORY],
    [
      "text that is compiled",
      "local s = ('x=1 '):rep(90000) while true do loadstring(s) end",
      /used all its/,
    ],
    [
      "JSON of one table many times",
      "local t = {1,2,3,4} for i = 1, 30 do t = {t, t} end return cjson.encode(t)",
      /used all its/,
    ],
  ])("end %s", (_, program, message) => {
    expect(runProgram(program, SMALL)).toMatch(message);
  });

  // Few operations, each of which is much work.
  it.each([
    [
      "equal texts",
      "local a, b = ('x'):rep(1e5) .. 'y', ('x'):rep(1e5) .. 'y' for i = 1, 5000 do local c = a == b end",
    ],
    [
      "the order of texts",
      "local a, b = ('x'):rep(1e5) .. 'y', ('x'):rep(1e5) .. 'z' for i = 1, 5000 do local c = a < b end",
    ],
    [
      "long keys",
      "local a, b = ('x'):rep(1e5) .. 'y', ('x'):rep(1e5) .. 'y' local t = {[a] = 1} for i = 1, 5000 do local c = t[b] end",
    ],
    [
      "many arguments",
      "local function f(...) for i = 1, 500 do local c = select(i, ...) end end f(unpack({}, 1, 9000))",
    ],
    ["long sets of letters", "return ('a'):rep(3000):find('[' .. ('b'):rep(9000) .. ']')"],
    [
      "long texts that are nearly there",
      "return ('a'):rep(90000):find('b' .. ('a'):rep(40000), 1, true), ('a'):rep(90000):find(('a'):rep(40000) .. 'b', 1, true)",
    ],
    [
      "gaps of lists",
      "local t = {} for i = 1, 9000 do t[i] = i end for i = 1, 8999 do t[i] = nil end for i = 1, 500 do next(t) end",
    ],
    [
      "gaps of lists that are walked",
      "local t = {} for i = 1, 9000 do t[i] = i end for i = 1, 8999 do t[i] = nil end for i = 1, 500 do for k in pairs(t) do end end",
    ],
    ["directives", "local f = ('%%'):rep(90000) return #string.format(f)"],
  ])("count %s by their length", (_, program) => {
    expect(runProgram(program, SMALL)).toMatch(LIMIT);
  });

  it("read no number from a text without end", () => {
    expect(runProgram("return tonumber(('1'):rep(1e6) .. 'x'), tonumber(('1'):rep(1e6))")).toBe("nil | nil");
  });

  it("refuse recursion long before the stack of the machine ends", () => {
    const deep = [
      "local function f() return 1 + f() end return f()",
      "local function f() return (pcall(f)) and 1 end return f()",
      "local function f() return (('a'):gsub('a', f)) end return f()",
      "local function f() local t = {2, 1} table.sort(t, f) return true end return f()",
      "local mt = {} mt.__tostring = function(t) return tostring(t) .. '' end return tostring(setmetatable({}, mt))",
      "local mt = {} mt.__index = function(t, k) return t[k + 1] + 1 end return setmetatable({}, mt)[1]",
      "local t = {} t.t = t cjson.encode_max_depth(1e9) return cjson.encode(t)",
      "cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(100000))",
      "return cmsgpack.unpack(('\\145'):rep(100000))",
    ];
    for (const program of deep) {
      // Two thirds of the stack are in use already, and the code is not optimized yet.
      expect(runProgram(program), program).not.toMatch(/Maximum call stack/);
    }
    expect(runProgram(deep[0] ?? "")).toBe('false | "user_script:1: stack overflow"');
  });

  it("allow recursion of 200 levels, and JSON of 1000", () => {
    expect(runProgram("local function f(n) return n == 0 and 0 or 1 + f(n - 1) end return f(200)")).toBe(
      "200",
    );
    const nested =
      "local t = {} for i = 1, 999 do t = {t} end return #cjson.encode(t), #cjson.decode(cjson.encode(t))";
    expect(runProgram(nested)).toBe("2000 | 1");
  });

  it("refuse expressions within each other beyond a bound", () => {
    expect(runProgram(`return ${"(".repeat(300)}1${")".repeat(300)}`)).toMatch(/too many syntax levels/);
    expect(runProgram(`return ${"1 + ".repeat(3000)}1`)).toMatch(/too many syntax levels/);
    expect(runProgram(`return ${"- ".repeat(300)}1`)).toMatch(/too many syntax levels/);
  });

  it("end a script at the same step, whatever the engine has run before", () => {
    const counts: number[] = [];
    const create = () => new LuaEngine({ test: { count: (args) => void counts.push(Number(args[0])) } });
    const countUntilEnd = (engine: LuaEngine): readonly number[] => {
      counts.length = 0;
      const program = `
        local t, n = {}, 0
        while true do n = n + 1 t[n % 50] = tostring(n):rep(3) test.count(n) end`;
      const script = engine.compile(program, "user_script");
      expect(() => engine.run(script, {}, SMALL, 1)).toThrow();
      return [...counts, engine.interpreter.allocatedBytes];
    };
    const used = create();
    for (let run = 0; run < 50; run++) {
      used.run(used.compile("for i = 1, 2000 do local s = i .. '' end", "x"), {}, SMALL, run);
    }
    const first = countUntilEnd(create());
    expect(first.length).toBeGreaterThan(1000);
    expect(countUntilEnd(used)).toEqual(first);
  });
});

describe("a limit", () => {
  it("cannot be caught by the script", () => {
    expect(runProgram("return pcall(function() while true do end end)", SMALL)).toMatch(STEPS);
    expect(runProgram("return xpcall(function() while true do end end, tostring)", SMALL)).toMatch(STEPS);
  });

  it("tells the line", () => {
    const engine = new LuaEngine();
    const script = engine.compile(
      "local x = 1\nlocal function f()\n  return ('x'):rep(1e9)\nend\nf()",
      "user_script",
    );
    let caught: unknown;
    try {
      engine.run(script, {}, SMALL, 1);
    } catch (error) {
      caught = error;
    }
    expect(caught).toBeInstanceOf(LimitError);
    expect(caught).toMatchObject({ chunk: "user_script", line: 3 });
  });
});
