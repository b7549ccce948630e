// @tier main-compute
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { LuaEngine } from "../../../../src/execution/lua/engine.ts";
import { index, js } from "../../../../src/execution/lua/generate/source.ts";
import { Dice } from "../../../fuzz/inputs/dice.ts";
import { structuredProgram } from "../../../fuzz/inputs/lua-programs.ts";
import { compareForms } from "../../../fuzz/targets/lua-generated.ts";
import { LIMITS } from "../run-program.ts";

const RealFunction = Function;
let sources: string[];
let accepted: number;
let isForbidden: boolean;

beforeEach(() => {
  [sources, accepted, isForbidden] = [[], 0, false];
  const construct = (_: unknown, args: string[]) => {
    sources.push(args.join());
    if (isForbidden) throw new EvalError("Code generation from strings disallowed for this context");
    const created = new RealFunction(...args);
    accepted++;
    return created;
  };
  vi.stubGlobal("Function", new Proxy(RealFunction, { construct }));
});
afterEach(() => vi.unstubAllGlobals());

function prepare(program: string, coldCalls = 0) {
  const engine = new LuaEngine({}, coldCalls);
  const script = engine.compile(program, "test");
  return (limits = LIMITS) => engine.run(script, {}, limits, 1);
}

describe("generated code", () => {
  it("has the values, errors, lines and prices of the closures", () => {
    const dice = new Dice(1);
    for (let left = 40; left > 0; left--) compareForms(dice, structuredProgram(dice));
    expect(accepted).toBeGreaterThan(200);
    expect(accepted).toBe(sources.length);
  });

  it("is the same for scripts that differ in names, strings, numbers and lines", () => {
    const sourcesOf = (name: string, text: string, number: number, gap: string) => {
      const program = `${gap}local ${name} = {${name} = function(_, ${name}) return ${name} .. ${number} end}
        if not ${name} then ${name}_ = ${name}_([[${text}]]) end return ${name}:${name}([[${text}]])`;
      expect(prepare(program)()).toBe(text + number);
      return sources.splice(0);
    };
    const plain = sourcesOf("a", "b", 77, "");
    expect(plain).toHaveLength(2);
    expect(sourcesOf("__proto__", "\"'`*/);throw 1;//\\", 123.5, "\n\n")).toEqual(plain);
  });

  it("cannot be assembled from strings", () => {
    expect(() => js`${"text" as never}`).toThrow(TypeError);
    expect(() => js(["text"] as never)).toThrow(TypeError);
    expect(js`return ${index("text" as never)}`.evaluate([])).toBe(0);
  });

  it("finds no built-in function while a library is loaded", () => {
    const engine = new LuaEngine({}, 0);
    const script = engine.compile("return math.max(1)", "test");
    expect(engine.run(script, {}, LIMITS, 1)).toBe(1);
    expect(() => engine.define(script, engine.globalsWith({}), LIMITS, 1, () => {})).toThrow();
  });

  it.each([
    ["branches", `local a if a then ${"elseif a then ".repeat(9_000)} end return 1`],
    ["arguments", `return math.max(${"1,".repeat(9_000)}1)`],
    ["targets", `local a ${"a,".repeat(9_000)}a = 1 return a`],
  ])("may have thousands of %s", (_, program) => {
    expect(prepare(program)()).toBe(1);
    expect(accepted).toBe(1);
  });
});

describe("a function runs as closures", () => {
  it("until it has been called often", () => {
    const run = prepare("return 1", 2);
    expect([1, 2, 3, 4].map(() => run() && accepted)).toEqual([0, 0, 1, 1]);
  });

  it("if the host forbids code generation", () => {
    isForbidden = true;
    const run = prepare("return 1");
    expect([run(), run(), sources.length]).toEqual([1, 1, 1]);
  });

  it.each([
    ["large", `return math.max(${"1,".repeat(10_000)}1)`, true],
    ["deeply nested", `return 1${" * 1".repeat(40)}`, true],
    ["mostly parentheses", `return ${"(".repeat(40)}1${")".repeat(40)}`, true],
    ["unmetered", "return 1", false],
  ])("if it is %s", (_, program, isMetered) => {
    expect(prepare(program)({ ...LIMITS, isMetered })).toBe(1);
    expect(sources).toEqual([]);
  });

  it("if a script has loaded it", () => {
    expect(prepare("return loadstring('return 1')()")()).toBe(1);
    expect(sources).toHaveLength(1);
  });
});
