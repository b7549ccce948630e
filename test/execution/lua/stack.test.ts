/** The limits of depth come before the end of V8's stack, which is 984 KB on x64. */
// @tier main-timing: the size of stack frames matters on the oldest Node.js, and CI runs the compute pool on the newest.
import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { DEEP } from "./heavy-programs.ts";

/** Code that is not optimized has the largest frames. */
const PROGRAM = `
  import { readFileSync } from "node:fs";
  import { LuaEngine } from "${new URL("../../../dist/src/execution/lua/engine.js", import.meta.url)}";
  const { programs, isMetered, coldCalls } = JSON.parse(readFileSync(0, "utf8"));
  const engine = new LuaEngine({}, coldCalls);
  console.log(JSON.stringify(programs.filter((program) => {
    try {
      engine.run(engine.compile(program, "test"), {}, { steps: 30_000 + program.length * (isMetered ? 150 : 2), bytes: 1e8, isMetered }, 1);
    } catch (error) {
      return error instanceof Error;
    }
  }).map((program) => program.slice(0, 200) + program.slice(-400))));`;

it.each([
  [true, 700, null],
  [true, 700, 0],
  [false, 900, 0],
])(
  "the deepest programs fit the stack (metered: %s, %i KB, cold calls: %s)",
  (isMetered, kilobytes, coldCalls) => {
    const flags = [
      `--stack-size=${kilobytes}`,
      "--no-opt",
      "--no-sparkplug",
      "--input-type=module",
      "-e",
      PROGRAM,
    ];
    // The fuzzer runs the others, whose long sources take most of the time.
    const programs = DEEP.filter((program, at) => program.length < 10_000 || at % 11 === 0);
    const output = execFileSync(process.execPath, flags, {
      input: JSON.stringify({ programs, isMetered, coldCalls }),
    });
    expect(JSON.parse(String(output))).toEqual([]);
  },
);
