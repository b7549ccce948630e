/** Functions of the library `string` that look for patterns. */

import { isTrue, toText } from "../runtime/arithmetic.ts";
import { indexValue } from "../runtime/indexing.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { NativeFunction } from "../runtime/native-function.ts";
import {
  firstOf,
  LuaFunction,
  type LuaResults,
  LuaTable,
  type LuaValue,
  typeName,
} from "../runtime/value.ts";
import { PatternMatch } from "../text/pattern-match.ts";
import { TextBuilder } from "../text/text-builder.ts";
import type { Arguments, Native } from "./library.ts";

const HEAD_LENGTH = 32;
/** The function that `gmatch` returns, with its state. */
const ITERATOR_BYTES = 504;
const SPECIAL = /[\^$*+?.([%-]/;

export const patternFunctions: Readonly<Record<string, Native>> = Object.freeze({
  find: (args, check) => find(args, check, true),
  match: (args, check) => find(args, check, false),
  gmatch(args, check) {
    const text = check.text(args, 1);
    const pattern = check.text(args, 2);
    const { interpreter } = check;
    const match = new PatternMatch(interpreter, text, pattern);
    let from = 0;
    interpreter.chargeBytes(ITERATOR_BYTES);
    return new NativeFunction("gmatch", check, 0, () => {
      for (; from <= text.length; from++) {
        const start = from;
        const end = match.run(start, 0);
        if (end < 0) continue;
        from = end === start ? end + 1 : end;
        interpreter.allocate(end - start);
        return match.captures(start, end);
      }
      return undefined;
    });
  },
  gsub(args, check) {
    const text = check.text(args, 1);
    const pattern = check.text(args, 2);
    const replacement = replacementOf(args, check);
    const max = args[3] === undefined ? Number.POSITIVE_INFINITY : check.integer(args, 4);
    const { interpreter } = check;
    const match = new PatternMatch(interpreter, text, pattern);
    const isAnchored = pattern.startsWith("^");
    const result = new TextBuilder(interpreter);
    let count = 0;
    let from = 0;
    /** Where the text begins that no match has replaced and that is not in the result yet. */
    let kept = 0;
    while (count < max) {
      const end = match.run(from, isAnchored ? 1 : 0);
      if (end >= 0) {
        count++;
        const part = replacement(match, from, end);
        interpreter.allocate(part.length + 8);
        interpreter.charge(12);
        interpreter.chargeBytes(from - kept);
        result.add(text.slice(kept, from));
        result.add(part);
        kept = Math.max(from, end);
      }
      if (end > from) from = end;
      else if (from < text.length) from++;
      else break;
      if (isAnchored) break;
    }
    interpreter.allocate(text.length - from);
    interpreter.chargeBytes(from - kept);
    result.add(text.slice(kept));
    return [result.finish(), count];
  },
});

function find(args: readonly LuaValue[], check: Arguments, tellsPlace: boolean): LuaResults {
  const text = check.text(args, 1);
  const pattern = check.text(args, 2);
  const init = check.integer(args, 3, 1);
  const { interpreter } = check;
  const start = Math.min(text.length, Math.max(0, init < 0 ? text.length + init : init - 1));
  if (tellsPlace && !isTrue(args[3])) interpreter.charge(pattern.length >>> 4);
  if (tellsPlace && (isTrue(args[3]) || !SPECIAL.test(pattern))) {
    const at = plainPlace(interpreter, text, pattern, start);
    return at < 0 ? undefined : [at + 1, at + pattern.length];
  }
  const isAnchored = pattern.startsWith("^");
  const match = new PatternMatch(interpreter, text, pattern);
  for (let from = start; from <= text.length; from++) {
    const end = match.run(from, isAnchored ? 1 : 0);
    if (end >= 0) {
      interpreter.allocate(end - from);
      if (!tellsPlace) return match.captures(from, end);
      return [from + 1, end, ...(match.captureCount === 0 ? [] : match.captures(from, end))];
    }
    if (isAnchored) break;
  }
  return undefined;
}

/**
 * Looks for the beginning of a long pattern first: what comes behind it is compared at the places that this leaves, each for its steps. -1: it
 * is nowhere.
 */
function plainPlace(interpreter: Interpreter, text: string, pattern: string, start: number): number {
  const head = pattern.slice(0, HEAD_LENGTH);
  let from = start;
  for (;;) {
    const at = text.indexOf(head, from);
    const passed = (at < 0 ? text.length : at) - from;
    interpreter.spend(passed >>> 3);
    if (head.length > 1) interpreter.charge(4 + (passed >>> 2));
    if (at < 0 || pattern.length <= HEAD_LENGTH) return at;
    interpreter.spend(1 + (pattern.length >>> 6));
    interpreter.charge(pattern.length >>> 5);
    if (text.slice(at, at + pattern.length) === pattern) return at;
    from = at + 1;
  }
}

type Replace = (match: PatternMatch, start: number, end: number) => string;

function replacementOf(args: readonly LuaValue[], check: Arguments): Replace {
  const replacement = args[2];
  const { interpreter } = check;
  const asText = (value: LuaValue, match: PatternMatch, start: number, end: number): string => {
    if (!isTrue(value)) return match.textBetween(start, end);
    const text = toText(interpreter, value);
    if (text !== undefined) return text;
    throw interpreter.error(`invalid replacement value (a ${typeName(value)})`);
  };
  if (replacement instanceof LuaFunction) {
    return (match, start, end) => {
      const results = interpreter.call(replacement, match.captures(start, end));
      return asText(firstOf(results), match, start, end);
    };
  }
  if (replacement instanceof LuaTable) {
    const site = { line: interpreter.line, subject: "" };
    return (match, start, end) => {
      const key = match.capture(0, start, end);
      return asText(indexValue(interpreter, replacement, key, site), match, start, end);
    };
  }
  const template = toText(interpreter, replacement);
  if (template === undefined) return check.refuse(3, "string/function/table expected");
  interpreter.charge(template.length >>> 8);
  if (!template.includes("%")) return () => template;
  return (match, start, end) => {
    const result = new TextBuilder(interpreter);
    let from = 0;
    for (let at = template.indexOf("%"); at >= 0; at = template.indexOf("%", from)) {
      interpreter.charge(12);
      const letter = template.charAt(at + 1);
      let piece = letter;
      if (letter === "0") piece = match.textBetween(start, end);
      else if (letter >= "1" && letter <= "9")
        piece = toText(interpreter, match.capture(Number(letter) - 1, start, end)) as string;
      interpreter.requireBytes(result.length + at - from + piece.length);
      result.add(template.slice(from, at));
      result.add(piece);
      from = at + 2;
    }
    result.add(template.slice(from));
    interpreter.requireBytes(result.length);
    // It is copied once more, into the result of `gsub`.
    interpreter.chargeBytes(result.length);
    return result.finish();
  };
}
