/** Runs small programs, and writes their results in one line. */
import { LuaEngine, type RunLimits } from "../../../src/execution/lua/engine.ts";
import { ResumableEngine } from "../../../src/execution/lua/resumable-engine.ts";
import { LimitError, LuaError } from "../../../src/execution/lua/runtime/lua-error.ts";
import { LuaSyntaxError } from "../../../src/execution/lua/syntax/syntax-error.ts";

export const LIMITS: RunLimits = Object.freeze({ steps: 20_000_000, bytes: 200_000_000, isMetered: true });

/** Its last line is the program, so that errors name line 1. Text is quoted, other values stand as `tostring` writes them. */
const PRELUDE = [
  "local function show(v) if type(v) == 'string' then return string.format('%q', v) end",
  "if type(v) == 'table' or type(v) == 'function' then return type(v) end return tostring(v) end",
  "local function list(...) local t = {} for i = 1, select('#', ...) do t[i] = show((select(i, ...))) end",
  "return table.concat(t, ' | ') end return list(pcall(function(...) ",
].join(" ");

/** The forms in which a program can run. */
export const ENGINES = {
  closures: new LuaEngine({}, null),
  generated: new LuaEngine({}, 0),
  resumable: new ResumableEngine({}, {}),
};

/** What a program returns when it is given 1, 2, 3; behind "false |" its error, and for what is no program what is wrong. */
export function runProgram(program: string, limits = LIMITS, engine = ENGINES.closures): string {
  try {
    const script = engine.compile(`${PRELUDE}${program}\nend, 1, 2, 3))`, "user_script");
    const text = String(
      engine instanceof ResumableEngine
        ? engine.runResumably(script, {}, limits, 1).next().value
        : engine.run(script, {}, limits, 1),
    );
    return printable(text.replace(/^true( \| |$)/, ""));
  } catch (error) {
    if (error instanceof LuaSyntaxError || error instanceof LimitError) return error.message;
    if (error instanceof LuaError) return `uncaught: ${String(error.value)}`;
    throw error;
  }
}

function printable(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, (code) => `\\${String(code.charCodeAt(0)).padStart(3, "0")}`);
}
