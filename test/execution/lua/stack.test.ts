/** The limits of depth come before the end of V8's stack, which is 984 KB on x64. */
// @tier main-timing: the size of stack frames matters on the oldest Node.js, and CI runs the compute pool on the newest.
import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { DEEP } from "./heavy-programs.ts";

const PROGRAM = `
  import { readFileSync } from "node:fs";
  import { LuaEngine } from "${new URL("../../../dist/src/execution/lua/engine.js", import.meta.url)}";
  const { programs, isMetered, coldCalls, steps = 30_000 } = JSON.parse(readFileSync(0, "utf8"));
  const engine = new LuaEngine({}, coldCalls);
  console.log(JSON.stringify(programs.filter((program) => {
    try {
      engine.run(engine.compile(program, "test"), {}, { steps: steps + program.length * (isMetered ? 150 : 2), bytes: 1e8, isMetered }, 1);
    } catch (error) {
      return error instanceof Error;
    }
  }).map((program) => program.slice(0, 200) + program.slice(-400))));`;

/** Returns those of `programs` that exhaust a stack of `kilobytes`. */
function overflowing(kilobytes, v8Flags, input) {
  const flags = [`--stack-size=${kilobytes}`, ...v8Flags, "--input-type=module", "-e", PROGRAM];
  return JSON.parse(String(execFileSync(process.execPath, flags, { input: JSON.stringify(input) })));
}

it.each([
  [true, 700, null],
  [true, 700, 0],
  [false, 900, 0],
])(
  "the deepest programs fit the stack in V8's interpreter (metered: %s, %i KB, cold calls: %s)",
  (isMetered, kilobytes, coldCalls) => {
    // The fuzzer runs the others, whose long sources take most of the time.
    const programs = DEEP.filter((program, at) => program.length < 10_000 || at % 11 === 0);
    expect(
      overflowing(kilobytes, ["--no-opt", "--no-sparkplug"], { programs, isMetered, coldCalls }),
    ).toEqual([]);
  },
);

// Optimized code can have larger frames, because it inlines its callees. Which ones depends on the programs that ran before.
it.each([
  [true, 700],
  [false, 860],
])("the deepest programs fit the stack while V8 optimizes (metered: %s, %i KB)", (isMetered, kilobytes) => {
  const deepest = DEEP.filter(
    (program) => program.length < 10_000 && /__call = pcall|__tostring = tostring/.test(program),
  );
  const programs = Array(6).fill(deepest).flat();
  expect(
    overflowing(kilobytes, ["--no-concurrent-recompilation"], { programs, isMetered, steps: 200_000 }),
  ).toEqual([]);
});
