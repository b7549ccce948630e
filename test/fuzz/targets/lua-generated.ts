/** Compares generated JavaScript with the closures. Replicas switch between them at different times, so nothing may differ. */
import { deepStrictEqual } from "node:assert";
import { LuaEngine, type RunLimits } from "../../../src/execution/lua/engine.ts";
import type { Native } from "../../../src/execution/lua/libraries/library.ts";
import { LimitError, LuaError } from "../../../src/execution/lua/runtime/lua-error.ts";
import { TableWalk } from "../../../src/execution/lua/runtime/table-walk.ts";
import { LuaTable, type LuaValue, typeName } from "../../../src/execution/lua/runtime/value.ts";
import { DEEP } from "../../execution/lua/heavy-programs.ts";
import { Dice } from "../inputs/dice.ts";
import { definedProgram, LIST_BUILTINS, structuredProgram, wildProgram } from "../inputs/lua-programs.ts";
import type { Target } from "../target.ts";

const LIMITS: RunLimits = { steps: 300_000, bytes: 4_000_000, isMetered: true };
const NOTES_MAX = 500;

function described(value: LuaValue, depth = 2): unknown {
  if (typeof value !== "object") return value;
  if (!(value instanceof LuaTable) || depth === 0) return [typeName(value)];
  const fields: unknown[] = [];
  for (const walk = new TableWalk(value); fields.length < 30 && walk.advance();)
    fields.push(described(walk.key, 0), described(walk.value, depth - 1));
  return fields;
}

/** Returns a function that runs `program`, and reports the state of the interpreter at each note and at the end. */
function observed(program: string, coldCalls: number | null) {
  let notes: unknown[] = [];
  const note: Native = (args, { interpreter }) => {
    const { steps, bytes, line, nativeDepth, frame, statementArgs } = interpreter;
    const state = [
      steps,
      bytes,
      line,
      nativeDepth,
      frame.depth,
      frame.values,
      frame.callerLine,
      args === statementArgs,
    ];
    if (notes.length < NOTES_MAX) notes.push([state.join(), args.slice(0, 20).map((arg) => described(arg))]);
    return args;
  };
  const engine = new LuaEngine({ probe: { note }, redis: { pcall: note, sha1hex: note } }, coldCalls);
  const script = engine.compile(program, "fuzz");
  return (limits: RunLimits) => {
    notes = [];
    let result: unknown;
    try {
      result = described(engine.run(script, { input: limits.steps % 7 }, limits, 1));
    } catch (error) {
      if (!(error instanceof LuaError || error instanceof LimitError)) throw error;
      result = error instanceof LuaError ? { ...error, value: described(error.value) } : error;
    }
    const { steps, bytes, line, hasOverflowed } = engine.interpreter;
    return { result, notes, steps, bytes, line, hasOverflowed };
  };
}

const builtins = String(observed(LIST_BUILTINS, null)(LIMITS).result).split(" ");

/** Runs `program` to its end, and then with limits that stop it at random points. */
export function compareForms(dice: Dice, program: string): void {
  const closures = observed(program, null);
  const generated = observed(program, dice.pick([0, 0, 0, 2]));
  const compare = (limits: RunLimits) => {
    const expected = closures(limits);
    deepStrictEqual(
      generated(limits),
      expected,
      `the forms differ at ${JSON.stringify(limits)} for ${program}`,
    );
    return expected;
  };
  const left = compare(LIMITS);
  for (const limit of ["steps", "bytes", "steps", "bytes", "steps"] as const) {
    const used = Math.floor(LIMITS[limit] - Math.max(0, left[limit]));
    compare({ ...LIMITS, [limit]: dice.nextBelow(used + 1) });
  }
}

export const target: Target = {
  name: "lua-generated",
  weight: 2,
  quickSeeds: 10,
  run(seed) {
    const dice = new Dice(seed);
    for (let left = 10; left > 0; left--) compareForms(dice, structuredProgram(dice));
    compareForms(dice, definedProgram(dice));
    compareForms(dice, wildProgram(dice, builtins));
    compareForms(dice, dice.pick(DEEP));
  },
};
