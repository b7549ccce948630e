/**
 * Finds a pattern in a text, by trying and stepping back. Each try takes a step of the script, because some patterns need a great many.
 */

import type { Interpreter } from "../runtime/interpreter.ts";
import { UNWIND_STEPS } from "../runtime/prices.ts";
import type { LuaValue } from "../runtime/value.ts";
import { classMatches, codeAt, type Fail, itemEnd, itemMatches, setMatches } from "./pattern-class.ts";

const CAPTURES_MAX = 32;
/** Items of a pattern that wait for those behind them. */
const WAITING_MAX = 200;
const IS_OPEN = -1;
const IS_POSITION = -2;

const [OPENING, CLOSING, PERCENT, DOLLAR, QUESTION, PLUS, STAR, MINUS, LETTER_B, LETTER_F] = [
  40, 41, 37, 36, 63, 43, 42, 45, 98, 102,
];
const DOT = 46;
const OPENING_BRACKET = 91;

export class PatternMatch {
  readonly #interpreter: Interpreter;
  readonly #text: string;
  readonly #pattern: string;
  /** The lengths are read once, because a property access on these strings is slow. @see codeAt */
  readonly #textLength: number;
  readonly #patternLength: number;
  readonly #fail: Fail;
  #starts: number[] = [];
  /** Lengths of the captures, or what they are instead. */
  #lengths: number[] = [];
  #waiting = 0;
  /** The item that was parsed last, and its end. A search tries the same item at many positions. */
  #lastItem = -1;
  #lastItemEnd = 0;

  constructor(interpreter: Interpreter, text: string, pattern: string) {
    this.#interpreter = interpreter;
    this.#text = text;
    this.#pattern = pattern;
    this.#textLength = text.length;
    this.#patternLength = pattern.length;
    this.#fail = (message) => {
      // The end of a set may have been searched for in vain, and nested matches are unwound.
      interpreter.charge((pattern.length >>> 1) + this.#waiting * UNWIND_STEPS);
      return interpreter.error(message);
    };
  }

  /** Where a match ends that begins at `from`; -1: there is none. */
  run(from: number, patternFrom: number): number {
    if (this.#starts.length !== 0) {
      this.#starts = [];
      this.#lengths = [];
    }
    this.#waiting = 0;
    return this.#match(from, patternFrom);
  }

  textBetween(start: number, end: number): string {
    return this.#text.slice(start, end);
  }

  get captureCount(): number {
    return this.#starts.length;
  }

  /** A text, or for `()` a position. `start` and `end`: of the whole match, which stands for the first capture if there is none. */
  capture(index: number, start: number, end: number): LuaValue {
    if (index >= this.#starts.length) {
      if (index === 0) return this.#text.slice(start, end);
      throw this.#fail("invalid capture index");
    }
    const from = this.#starts[index] as number;
    const length = this.#lengths[index] as number;
    if (length === IS_POSITION) return from + 1;
    if (length === IS_OPEN) throw this.#fail("unfinished capture");
    return this.#text.slice(from, from + length);
  }

  /** All captures, or the whole match. */
  captures(start: number, end: number): LuaValue[] {
    const count = Math.max(1, this.#starts.length);
    this.#interpreter.charge(2 + 3 * count);
    const values = [this.capture(0, start, end)];
    for (let index = 1; index < count; index++) values.push(this.capture(index, start, end));
    return values;
  }

  #match(textFrom: number, patternFrom: number): number {
    if (++this.#waiting > WAITING_MAX) throw this.#fail("pattern too complex");
    this.#interpreter.charge(2);
    const end = this.#follow(textFrom, patternFrom);
    this.#waiting--;
    return end;
  }

  #follow(textFrom: number, patternFrom: number): number {
    const pattern = this.#pattern;
    let at = textFrom;
    let item = patternFrom;
    while (item < this.#patternLength) {
      this.#interpreter.spend(1);
      const code = codeAt(pattern, item);
      const next = this.#patternCode(item + 1);
      if (code === OPENING) return this.#open(at, item, next === CLOSING);
      if (code === CLOSING) return this.#close(at, item + 1);
      if (code === DOLLAR && item + 1 === this.#patternLength) return at === this.#textLength ? at : -1;
      if (code === PERCENT && next === LETTER_B) {
        at = this.#balanced(at, item + 2);
        item += 4;
      } else if (code === PERCENT && next === LETTER_F) {
        const end = this.#frontierEnd(at, item + 2);
        if (end < 0) return -1;
        item = end;
      } else if (code === PERCENT && next >= 48 && next <= 57) {
        at = this.#repeated(at, next - 49);
        item += 2;
      } else {
        const end = this.#itemEnd(item);
        this.#readItem(item, end);
        const suffix = this.#patternCode(end);
        if (suffix === QUESTION) {
          const rest = this.#isAt(at, item, end) ? this.#match(at + 1, end + 1) : -1;
          if (rest >= 0) return rest;
          item = end + 1;
          continue;
        }
        if (suffix === STAR) return this.#most(at, item, end, 0);
        if (suffix === PLUS) return this.#most(at, item, end, 1);
        if (suffix === MINUS) return this.#fewest(at, item, end);
        if (!this.#isAt(at, item, end)) return -1;
        at++;
        item = end;
      }
      if (at < 0) return -1;
    }
    return at;
  }

  /** Returns -1 past the end of the pattern. V8 stops inlining `charCodeAt` once it has read out of bounds. */
  #patternCode(at: number): number {
    return at < this.#patternLength ? codeAt(this.#pattern, at) : -1;
  }

  #itemEnd(item: number): number {
    if (item !== this.#lastItem) {
      this.#lastItemEnd = itemEnd(this.#pattern, this.#patternLength, item, this.#fail);
      this.#lastItem = item;
    }
    return this.#lastItemEnd;
  }

  /** A set is gone through for every character that is compared with it. */
  #readItem(item: number, end: number): void {
    if (end - item > 16) this.#interpreter.spend((end - item) >>> 3);
    if (end - item > 2) this.#interpreter.charge((end - item) >>> 1);
  }

  #isAt(at: number, item: number, end: number): boolean {
    this.#readItem(item, end);
    return at < this.#textLength && itemMatches(codeAt(this.#text, at), this.#pattern, item, end);
  }

  /** Returns how many characters in a row match the item. A `.` or a class such as `%a` is decoded once for the whole run. */
  #runLength(from: number, item: number, end: number): number {
    const interpreter = this.#interpreter;
    let at = from;
    const code = codeAt(this.#pattern, item);
    if (code === DOT) {
      for (; at < this.#textLength; at++) interpreter.charge(1);
    } else if (code === PERCENT) {
      const letter = codeAt(this.#pattern, item + 1);
      for (; at < this.#textLength && classMatches(codeAt(this.#text, at), letter); at++)
        interpreter.charge(1);
    } else {
      for (; this.#isAt(at, item, end); at++) interpreter.charge(1);
    }
    return at - from;
  }

  #most(from: number, item: number, end: number, least: number): number {
    let count = this.#runLength(from, item, end);
    this.#interpreter.spend(count >>> 2);
    for (; count >= least; count--) {
      const rest = this.#match(from + count, end + 1);
      if (rest >= 0) return rest;
    }
    return -1;
  }

  #fewest(from: number, item: number, end: number): number {
    for (let at = from; ; at++) {
      const rest = this.#match(at, end + 1);
      if (rest >= 0) return rest;
      if (!this.#isAt(at, item, end)) return -1;
    }
  }

  #open(at: number, item: number, isPosition: boolean): number {
    if (this.#starts.length >= CAPTURES_MAX) throw this.#fail("too many captures");
    this.#interpreter.charge(6);
    this.#starts.push(at);
    this.#lengths.push(isPosition ? IS_POSITION : IS_OPEN);
    const end = this.#match(at, isPosition ? item + 2 : item + 1);
    if (end < 0) {
      this.#starts.pop();
      this.#lengths.pop();
    }
    return end;
  }

  #close(at: number, item: number): number {
    this.#interpreter.charge(2);
    const index = this.#lengths.lastIndexOf(IS_OPEN);
    if (index < 0) throw this.#fail("invalid pattern capture");
    this.#lengths[index] = at - (this.#starts[index] as number);
    const end = this.#match(at, item);
    if (end < 0) this.#lengths[index] = IS_OPEN;
    return end;
  }

  /** `%bxy`: up to the y that closes the x. */
  #balanced(from: number, item: number): number {
    if (item + 1 >= this.#patternLength) throw this.#fail("unbalanced pattern");
    const text = this.#text;
    const opening = codeAt(this.#pattern, item);
    const closing = codeAt(this.#pattern, item + 1);
    if (from >= this.#textLength || codeAt(text, from) !== opening) return -1;
    let depth = 1;
    for (let at = from + 1; at < this.#textLength; at++) {
      this.#interpreter.spend(1);
      const code = codeAt(text, at);
      if (code === closing) {
        if (--depth === 0) return at + 1;
      } else if (code === opening) depth++;
    }
    return -1;
  }

  /** `%f[set]`: the set begins to hold here. Answers where the pattern goes on, or -1. */
  #frontierEnd(at: number, item: number): number {
    const pattern = this.#pattern;
    if (this.#patternCode(item) !== OPENING_BRACKET) throw this.#fail("missing '[' after '%f' in pattern");
    const end = this.#itemEnd(item);
    this.#readItem(item, end);
    const before = at === 0 ? 0 : codeAt(this.#text, at - 1);
    const here = at < this.#textLength ? codeAt(this.#text, at) : 0;
    const begins = !setMatches(before, pattern, item, end - 1) && setMatches(here, pattern, item, end - 1);
    return begins ? end : -1;
  }

  /** `%1`: the same text as that capture. */
  #repeated(at: number, index: number): number {
    const length = this.#lengths[index];
    if (length === undefined || length === IS_OPEN) throw this.#fail("invalid capture index");
    const start = this.#starts[index] as number;
    this.#interpreter.spend(Math.max(0, length) >>> 3);
    this.#interpreter.charge(2 + (Math.max(0, length) >>> 3));
    return this.#text.startsWith(this.#text.slice(start, start + length), at) ? at + length : -1;
  }
}
