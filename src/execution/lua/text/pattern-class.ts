/** What one item of a pattern stands for: a letter, `.`, `%a` or `[a-z]`. Bytes are ASCII, whatever the machine speaks. */
import type { LuaError } from "../runtime/lua-error.ts";

const PERCENT = 37;
const CARET = 94;
const MINUS = 45;
const CLOSING = 93;
const OPENING = 91;
const DOT = 46;

export type Fail = (message: string) => LuaError;

/** Position behind the item that begins at `at`. */
export function itemEnd(pattern: string, at: number, fail: Fail): number {
  const code = pattern.charCodeAt(at);
  if (code === PERCENT) {
    if (at + 1 >= pattern.length) throw fail("malformed pattern (ends with '%')");
    return at + 2;
  }
  return code === OPENING ? setEnd(pattern, at, fail) : at + 1;
}

function setEnd(pattern: string, start: number, fail: Fail): number {
  let at = start + 1;
  if (pattern.charCodeAt(at) === CARET) at++;
  // A ] in first place belongs to the set.
  do {
    if (at >= pattern.length) throw fail("malformed pattern (missing ']')");
    at += pattern.charCodeAt(at) === PERCENT ? 2 : 1;
  } while (pattern.charCodeAt(at) !== CLOSING);
  return at + 1;
}

/** Whether `code` is one of the item at `at`, which ends before `end`. */
export function itemMatches(code: number, pattern: string, at: number, end: number): boolean {
  const item = pattern.charCodeAt(at);
  switch (item) {
    case DOT:
      return true;
    case PERCENT:
      return classMatches(code, pattern.charCodeAt(at + 1));
    case OPENING:
      return setMatches(code, pattern, at, end - 1);
    default:
      return item === code;
  }
}

/** The set of `start` .. `end`, without its closing bracket. */
export function setMatches(code: number, pattern: string, start: number, end: number): boolean {
  let at = start + 1;
  const excludes = pattern.charCodeAt(at) === CARET;
  if (excludes) at++;
  while (at < end) {
    const item = pattern.charCodeAt(at);
    if (item === PERCENT) {
      if (classMatches(code, pattern.charCodeAt(at + 1))) return !excludes;
      at += 2;
    } else if (pattern.charCodeAt(at + 1) === MINUS && at + 2 < end) {
      if (item <= code && code <= pattern.charCodeAt(at + 2)) return !excludes;
      at += 3;
    } else {
      if (item === code) return !excludes;
      at++;
    }
  }
  return excludes;
}

/** `letter` in upper case: all but that class. */
function classMatches(code: number, letter: number): boolean {
  const answer = isOfClass(code, letter | 32);
  if (answer === null) return letter === code;
  return (letter & 32) === 0 ? !answer : answer;
}

/** null: there is no such class. */
function isOfClass(code: number, letter: number): boolean | null {
  switch (String.fromCharCode(letter)) {
    case "a":
      return isLetter(code);
    case "c":
      return code < 32 || code === 127;
    case "d":
      return isDigit(code);
    case "l":
      return code >= 97 && code <= 122;
    case "p":
      return code > 32 && code < 127 && !isLetter(code) && !isDigit(code);
    case "s":
      return code === 32 || (code >= 9 && code <= 13);
    case "u":
      return code >= 65 && code <= 90;
    case "w":
      return isLetter(code) || isDigit(code);
    case "x":
      return isDigit(code) || ((code | 32) >= 97 && (code | 32) <= 102);
    case "z":
      return code === 0;
    default:
      return null;
  }
}

function isLetter(code: number): boolean {
  return (code | 32) >= 97 && (code | 32) <= 122;
}

function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}
