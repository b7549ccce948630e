/** `loadstring` and `load`: text that becomes a function while a script runs. Files cannot be loaded. */

import { compileFunction } from "../compile/functions.ts";
import { toText } from "../runtime/arithmetic.ts";
import { Closure } from "../runtime/closure.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { CATCH_STEPS, TOKEN_BYTES, TOKEN_STEPS } from "../runtime/prices.ts";
import { firstOf, type LuaResults } from "../runtime/value.ts";
import { parse } from "../syntax/parser.ts";
import { LuaSyntaxError } from "../syntax/syntax-error.ts";
import { TextBuilder } from "../text/text-builder.ts";
import type { Native } from "./library.ts";

/** Of the first line of a text, where it stands for a name. */
const NAME_LENGTH_MAX = 43;
/** Leaves the compiler 50 levels and the parser 25 in the deepest call. */
const OUTER_LEVELS_MAX = 700;

export const loading: Readonly<Record<string, Native>> = Object.freeze({
  loadstring(args, check) {
    const text = check.text(args, 1);
    return load(check.interpreter, text, args[1] === undefined ? text : check.text(args, 2));
  },
  load(args, check) {
    const { interpreter } = check;
    const reader = check.function(args, 1);
    const text = new TextBuilder(interpreter);
    for (;;) {
      interpreter.spend(1);
      const part = firstOf(interpreter.call(reader, []));
      if (part === undefined || part === "") break;
      const piece = toText(interpreter, part);
      if (piece === undefined) throw interpreter.error("reader function must return a string");
      interpreter.allocate(piece.length);
      text.add(piece);
    }
    return load(interpreter, text.finish(), args[1] === undefined ? "=(load)" : check.text(args, 2));
  },
});

/** A function, or nil and what is wrong with the text. */
function load(interpreter: Interpreter, text: string, name: string): LuaResults {
  interpreter.spend(text.length);
  interpreter.allocate(text.length * 16);
  interpreter.charge(text.length * 4);
  const onToken = (): void => {
    interpreter.charge(TOKEN_STEPS);
    interpreter.chargeBytes(TOKEN_BYTES);
  };
  interpreter.chargeBytes(TOKEN_BYTES);
  try {
    // The parser and the compiler recurse on top of the running calls, so they may go less deep.
    const outerLevels = Math.min(
      OUTER_LEVELS_MAX,
      Math.floor(interpreter.frame.depth / 4) + interpreter.nativeDepth,
    );
    const code = compileFunction(
      interpreter,
      parse(text, displayed(name), onToken, Math.floor(outerLevels / 4)),
      outerLevels,
    );
    return new Closure(code, [], interpreter);
  } catch (error) {
    if (!(error instanceof LuaSyntaxError)) throw error;
    interpreter.charge(2 * CATCH_STEPS);
    return [undefined, error.message];
  }
}

/** As Lua names a text in errors: `=name` and `@name` as they are, else its first line. */
function displayed(name: string): string {
  if (name.startsWith("=") || name.startsWith("@")) return name.slice(1, 60);
  const shown = /^[^\r\n]*/.exec(name.slice(0, NAME_LENGTH_MAX))?.[0] ?? "";
  return shown.length < name.length ? `[string "${shown}..."]` : `[string "${shown}"]`;
}
