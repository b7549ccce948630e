import { expect, test } from "vitest";
import { ResumableEngine } from "../../../src/execution/lua/resumable-engine.ts";
import { LIMITS } from "./run-program.ts";

/** `w` returns its arguments, and suspends the script where it can. */
function run(source: string, isResumable: boolean) {
  const calls = [];
  const wait = (args) => calls.push(String(args[0])) && args;
  const engine = new ResumableEngine(
    { io: { wait } },
    {
      io: {
        *wait(args) {
          yield;
          return wait(args);
        },
      },
    },
  );
  const script = engine.compile(`local w = io.wait ${source}`, "user_script");
  const limits = { ...LIMITS, steps: 100_000 };
  let suspensions = 0;
  try {
    if (!isResumable) return { result: engine.run(script, {}, limits, 1), calls, suspensions };
    const running = engine.runResumably(script, {}, limits, 1);
    let next = running.next();
    for (; !next.done; next = running.next()) suspensions++;
    return { result: next.value, calls, suspensions };
  } catch (error) {
    return { result: error.value ?? error.message, calls, suspensions };
  }
}

test.each([
  "return w(1) + w(2) * -w(3) .. w('a') .. #w('abc')",
  "return (w(false) and w(1)) or w(nil) or (w(2, 3))",
  "local t = {w(1, 2), [w('k')] = w(3), w(4, 5)} return table.concat(t, ',') .. t[w('k')]",
  "local t, x = {}, 1 local function f() x = x + 1 return w(x) end t[x], t[f()], x = x, f(), x return t[1] .. t[2] .. x",
  "local s = 0 for i = w(9), w(1), w(-2) do if w(i) < 4 then break elseif w(i) == 7 then s = s * 2 else s = s + w(i) end end return s",
  "local i = 0 while w(i) < 3 do i = i + 1 end repeat local j = w(i) i = i + 1 until w(j) > 5 return i",
  "local f = {} for k, v in pairs(w({a = 1, b = 2})) do f[#f + 1] = function() return w(k .. v) end end return f[1]() .. f[2]()",
  "local s = '' for i, j in function(_, i) if i < 3 then return w(i + 1, i) end end, nil, 0 do s = s .. i .. j end return s",
  "local function f(n) if n == 0 then return 0 end return w(n) + f(n - 1) + w(1) end return f(50)",
  "local function f(n, ...) if w(n) == 0 then return select('#', ...) end return f(n - 1, ...) end return f(2000, 1, 2)",
  "local o = {n = 2} function o:add(x) return self.n + w(x) end return w(o):add(w(3)) .. w('a'):rep(w(2))",
  "local _, e = pcall(function() error(w('x')) end) return e .. select(2, pcall(w, 1)) .. select(2, xpcall(function() w()() end, tostring))",
  "local function f() return 1 + f(w()) end return f()",
  "local t = {} return t.x[w(1)]",
  "for i = 1, 2, w() do end",
  "w() while true do type(1) end",
])("a script that is suspended at each call has the ordinary result: %s", (source) => {
  const { result, calls } = run(source, false);
  expect(run(source, true)).toEqual({ result, calls, suspensions: calls.length });
});

test("metamethods and callbacks run without being suspended", () => {
  const source =
    "return setmetatable({}, {__index = function(_, k) return w(k) end}).a .. ('bc'):gsub('.', w) .. w('d')";
  expect(run(source, true)).toEqual({ result: "abcd", calls: [..."abcd"], suspensions: 1 });
});
