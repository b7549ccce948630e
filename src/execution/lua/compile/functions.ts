/** What happens when a function of a script is called. */
import { Cell, type Closure, Frame, type FunctionCode, TAIL_CALL } from "../runtime/closure.ts";
import { DEPTH_MAX, type Interpreter } from "../runtime/interpreter.ts";
import { type LuaResults, type LuaValue, NOTHING } from "../runtime/value.ts";
import type { FunctionTree } from "../syntax/tree.ts";
import { type ChunkListing, Compilation, REPLACE, RETURN } from "./compilation.ts";
import { compileBlock } from "./statements.ts";

/** Levels of the stack that a call takes beside its expressions. */
const CALL_DEPTH = 4;
/** In a metered run, levels of a function beyond these count twice: nested expressions take the most of V8's stack. */
const USUAL_LEVELS = 12;

export function compileFunction(
  interpreter: Interpreter,
  tree: FunctionTree,
  outerLevels = 0,
  listing: ChunkListing | null = null,
): FunctionCode {
  const known = interpreter.compiled?.get(tree);
  if (known !== undefined) return known;
  const compilation = new Compilation(interpreter, tree.chunk, compileFunction, outerLevels, listing);
  const body = compileBlock(compilation, tree.body);
  const { parameters, hasVarargs, slotCount, chunk } = tree;
  const count = parameters.length;
  const shared = parameters.filter(({ captured }) => captured).map(({ slot }) => slot);
  const depth = compilation.deepest + CALL_DEPTH;
  const meteredDepth = depth + Math.max(0, compilation.deepest - USUAL_LEVELS);
  const cost = compilation.cost + CALL_DEPTH;
  const width = compilation.width + slotCount;
  const slotSteps = (slotCount >>> 1) + (shared.length >>> 1);
  const code: FunctionCode = { chunk, nodes: compilation.nodes + CALL_DEPTH, run, selectBody: null };
  listing?.functions.set(tree, { code, levels: compilation.deepest });
  if (interpreter.compiled === null) return code;
  const resumable = { ...code, source: { tree, enter } };
  interpreter.compiled.set(tree, resumable);
  return resumable;

  function run(closure: Closure, args: LuaValue[]): LuaResults {
    const caller = interpreter.frame;
    const generated = code.selectBody === null ? null : code.selectBody();
    if (generated !== null) {
      const results = generated(pushFrame(closure, args), closure.captures, args);
      interpreter.frame = caller;
      return results;
    }
    const frame = enter(closure, args);
    const signal = body(frame);
    interpreter.frame = caller;
    if (signal === RETURN) return frame.results;
    return signal === REPLACE ? TAIL_CALL : NOTHING;
  }

  function enter(closure: Closure, args: LuaValue[]): Frame {
    const frame = pushFrame(closure, args);
    const { slots } = frame;
    for (let at = args.length; at < slotCount; at++) slots.push(undefined);
    for (const slot of shared) slots[slot] = new Cell(args[slot]);
    return frame;
  }

  function pushFrame(closure: Closure, args: LuaValue[]): Frame {
    const caller = interpreter.frame;
    const reached = caller.depth + (interpreter.isMetered ? meteredDepth : depth);
    if (reached > DEPTH_MAX) throw interpreter.overflow();
    interpreter.steps -= cost;
    if (interpreter.steps < interpreter.checkAtSteps) interpreter.checkSteps();
    if (slotSteps > 1) interpreter.charge(slotSteps);
    const values = caller.values + width + args.length;
    if (values > interpreter.stackValuesPaid) interpreter.growStack(values);
    const varargs = hasVarargs && args.length > count ? args.slice(count) : NOTHING;
    const frame = new Frame(closure, args, varargs, caller, interpreter.line, reached, values);
    interpreter.frame = frame;
    return frame;
  }
}
