/** Generated and extreme Lua programs, as scripts and as functions, on two replicas with different histories. */
import { deepStrictEqual, ok } from "node:assert";
import { isDeepStrictEqual } from "node:util";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { DEEP, ENDLESS } from "../../execution/lua/heavy-programs.ts";
import { createRunner, ScriptReplica } from "../../support/script-replica.ts";
import { shown, timed } from "../inputs/checks.ts";
import { Dice } from "../inputs/dice.ts";
import { definedProgram, LIST_BUILTINS, wildProgram } from "../inputs/lua-programs.ts";
import { LuaReference } from "../inputs/lua-reference.ts";
import type { Target } from "../target.ts";

/** A metered script takes about half a second on an idle machine. Without the meter only the backstop bounds it. */
const METERED_MS_MAX = 3_000;
const UNMETERED_MS_MAX = 30_000;
/** What may stay on the heap between scripts: the program and its compiled scripts. */
const RETAINED_BYTES_MAX = 100 * 1024 * 1024;

/** Runs all programs of the process, while its counterpart is new for each. */
const veteran = createRunner();
const builtins = String((new ScriptReplica(true).eval(LIST_BUILTINS) as Reply[])[1]).split(" ");
let reference: LuaReference | null = null;

function agreedResult(dice: Dice, program: string, isMetered: boolean): Reply {
  const isFunction = dice.oneIn(3);
  const what = () =>
    `${isMetered ? "metered" : "unmetered"} ${isFunction ? "function" : "script"} ${shown(program)}`;
  const [first, second] = [veteran, createRunner()].map((runner) => {
    const replica = new ScriptReplica(isMetered, runner);
    const reply = timed(
      what,
      () => (isMetered ? METERED_MS_MAX : UNMETERED_MS_MAX),
      () => (isFunction ? replica.fcall(program) : replica.eval(program)),
    );
    return { reply, digest: replica.machine.digest() };
  });
  ok(isDeepStrictEqual(first, second), `replicas differ for ${what()}`);
  return first?.reply ?? null;
}

async function compareDefined(dice: Dice): Promise<void> {
  const program = definedProgram(dice);
  const result = agreedResult(dice, program, true);
  if (typeof result === "string" && result.includes("used all its")) return;
  ok(Array.isArray(result), `${result} for ${program}`);
  deepStrictEqual(agreedResult(dice, program, false), result, `the meter changes the result of ${program}`);
  if (!LuaReference.isInstalled) return;
  reference ??= new LuaReference();
  for (const [at, expected] of (await reference.eval(program)).entries()) {
    const actual = result[3 + 2 * at];
    const line = program.split("\n")[at + 1];
    ok(actual === expected, `${line}\nis ${shown(String(actual))}\nbut in Redis ${shown(expected)}`);
  }
}

export const target: Target = {
  name: "lua",
  weight: 4,
  quickSeeds: 4,
  async run(seed) {
    const dice = new Dice(seed);
    for (let left = 4; left > 0; left--) await compareDefined(dice);
    for (let left = 4; left > 0; left--) {
      const program = wildProgram(dice, builtins);
      const result = agreedResult(dice, program, true);
      // Without the meter, a script that exceeds it may take more than this heap.
      if (typeof result !== "string" || !result.includes("used all its")) agreedResult(dice, program, false);
    }
    agreedResult(dice, dice.pick(DEEP), dice.oneIn(2));
    if (seed % 4 !== 0) return;
    const endless = dice.pick(ENDLESS);
    ok(JSON.stringify(agreedResult(dice, endless, true)).includes("used all its"), `${shown(endless)} ends`);
    // V8 keeps the subject of the last match of any regular expression.
    /./.test(".");
    globalThis.gc?.();
    const { heapUsed } = process.memoryUsage();
    ok(heapUsed < RETAINED_BYTES_MAX, `${heapUsed} bytes stay after ${shown(endless)}`);
  },
  close: () => reference?.close(),
};
