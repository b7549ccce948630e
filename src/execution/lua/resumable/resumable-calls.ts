/**
 * Runs a script so that a library function can suspend it. The results are those of an ordinary run, which is several times faster. The steps
 * differ slightly, so log entries never use this mode. As with the coroutines of Lua 5.1, a metamethod or a callback of `sort` or `gsub` cannot be
 * suspended: it runs ordinarily, and so does all that it calls.
 */
import { callByMetatable } from "../compile/calls.ts";
import { Compilation, REPLACE, RETURN, type Signal } from "../compile/compilation.ts";
import { compileFunction } from "../compile/functions.ts";
import { Closure, type FunctionSource } from "../runtime/closure.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import type { CallRequest, Resumable } from "../runtime/resumable.ts";
import { LuaFunction, type LuaResults, type LuaValue, NOTHING } from "../runtime/value.ts";
import type { ResumableCode } from "./expressions.ts";
import { resumableBlock } from "./statements.ts";

export class ResumableCalls {
  /** The resumable forms of library functions. */
  readonly natives = new Map<LuaValue, (args: LuaValue[]) => Resumable<LuaResults>>();
  readonly #interpreter: Interpreter;
  readonly #bodies = new WeakMap<FunctionSource, ResumableCode<Signal>>();

  /** Only functions that `interpreter` compiles from now on can be suspended. */
  constructor(interpreter: Interpreter) {
    this.#interpreter = interpreter;
    interpreter.compiled = new WeakMap();
  }

  /** Yields whenever the script is suspended. The calls are on a stack of their own, so neither V8's stack nor the time to resume grows with them. */
  *run(target: LuaFunction, args: LuaValue[]): Generator<undefined, LuaResults> {
    const stack = [this.#call({ target, args, subject: "" })];
    let results: LuaResults;
    let failure: { readonly error: unknown } | null = null;
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      try {
        const next: IteratorResult<CallRequest | undefined, LuaResults> =
          failure === null ? top.next(results) : top.throw(failure.error);
        failure = null;
        if (next.done === true) {
          stack.pop();
          results = next.value;
        } else if (next.value === undefined) yield;
        else stack.push(this.#call(next.value));
      } catch (error) {
        stack.pop();
        failure = { error };
      }
    }
    if (failure !== null) throw failure.error;
    return results;
  }

  *#call({ target, args, subject }: CallRequest): Resumable<LuaResults> {
    const interpreter = this.#interpreter;
    const caller = interpreter.frame;
    while (target instanceof Closure && target.code.source !== undefined) {
      const frame = target.code.source.enter(target, args);
      const signal = yield* this.#bodyOf(target.code.source)(frame);
      interpreter.frame = caller;
      if (signal !== REPLACE) return signal === RETURN ? frame.results : NOTHING;
      target = interpreter.tailFunction as Closure;
      args = interpreter.tailArgs;
    }
    const native = this.natives.get(target);
    if (native !== undefined) return yield* native(args);
    return target instanceof LuaFunction
      ? target.invoke(args)
      : callByMetatable(interpreter, target, args, subject);
  }

  #bodyOf(source: FunctionSource): ResumableCode<Signal> {
    let body = this.#bodies.get(source);
    if (body === undefined) {
      body = resumableBlock(
        new Compilation(this.#interpreter, source.tree.chunk, compileFunction, 0),
        source.tree.body,
      );
      this.#bodies.set(source, body);
    }
    return body;
  }
}
