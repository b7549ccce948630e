/** What one item of a pattern stands for: a letter, `.`, `%a` or `[a-z]`. Bytes are ASCII, whatever the machine speaks. */
import type { LuaError } from "../runtime/lua-error.ts";

const PERCENT = 37;
const CARET = 94;
const MINUS = 45;
const CLOSING = 93;
const OPENING = 91;
const DOT = 46;
const ASCII_SIZE = 128;

export type Fail = (message: string) => LuaError;

/**
 * Returns `text.charCodeAt(at)` without looking the method up on `text`. Scripts pass strings in many of V8's representations, such
 * as sliced and concatenated ones. That makes each property access on them megamorphic, and matching about three times as slow.
 */
export function codeAt(text: string, at: number): number {
  return String.prototype.charCodeAt.call(text, at);
}

/** Returns the position after the item that begins at `at`. `length` is the length of `pattern`. */
export function itemEnd(pattern: string, length: number, at: number, fail: Fail): number {
  const code = codeAt(pattern, at);
  if (code === PERCENT) {
    if (at + 1 >= length) throw fail("malformed pattern (ends with '%')");
    return at + 2;
  }
  return code === OPENING ? setEnd(pattern, length, at, fail) : at + 1;
}

function setEnd(pattern: string, length: number, start: number, fail: Fail): number {
  let at = start + 1;
  if (at < length && codeAt(pattern, at) === CARET) at++;
  // A ] in first place belongs to the set.
  do {
    if (at >= length) throw fail("malformed pattern (missing ']')");
    at += codeAt(pattern, at) === PERCENT ? 2 : 1;
  } while (at >= length || codeAt(pattern, at) !== CLOSING);
  return at + 1;
}

/** Whether `code` is one of the item at `at`, which ends before `end`. */
export function itemMatches(code: number, pattern: string, at: number, end: number): boolean {
  const item = codeAt(pattern, at);
  switch (item) {
    case DOT:
      return true;
    case PERCENT:
      return classMatches(code, codeAt(pattern, at + 1));
    case OPENING:
      return setMatches(code, pattern, at, end - 1);
    default:
      return item === code;
  }
}

/** The set of `start` .. `end`, without its closing bracket. */
export function setMatches(code: number, pattern: string, start: number, end: number): boolean {
  let at = start + 1;
  const excludes = codeAt(pattern, at) === CARET;
  if (excludes) at++;
  while (at < end) {
    const item = codeAt(pattern, at);
    if (item === PERCENT) {
      if (classMatches(code, codeAt(pattern, at + 1))) return !excludes;
      at += 2;
    } else if (codeAt(pattern, at + 1) === MINUS && at + 2 < end) {
      if (item <= code && code <= codeAt(pattern, at + 2)) return !excludes;
      at += 3;
    } else {
      if (item === code) return !excludes;
      at++;
    }
  }
  return excludes;
}

/** The members of each class, by the letter that follows `%`. */
const CLASSES = Object.entries<(code: number) => boolean>({
  a: isLetter,
  c: (code) => code < 32 || code === 127,
  d: isDigit,
  l: (code) => code >= 97 && code <= 122,
  p: (code) => code > 32 && code < 127 && !isLetter(code) && !isDigit(code),
  s: (code) => code === 32 || (code >= 9 && code <= 13),
  u: (code) => code >= 65 && code <= 90,
  w: (code) => isLetter(code) || isDigit(code),
  x: (code) => isDigit(code) || ((code | 32) >= 97 && (code | 32) <= 102),
  z: (code) => code === 0,
});
/** Each class has one bit. The tables give, for an ASCII character, the class that it names and the classes that contain it. */
const NAMED_CLASS = new Uint16Array(ASCII_SIZE);
const CONTAINING_CLASSES = new Uint16Array(ASCII_SIZE);
for (const [index, [letter, contains]] of CLASSES.entries()) {
  NAMED_CLASS[letter.charCodeAt(0)] = 1 << index;
  for (const [code, bits] of CONTAINING_CLASSES.entries())
    if (contains(code)) CONTAINING_CLASSES[code] = bits | (1 << index);
}

/** An upper-case `letter` negates its class. A character that names no class stands for itself. */
export function classMatches(code: number, letter: number): boolean {
  const bit = letter < ASCII_SIZE ? (NAMED_CLASS[letter | 32] as number) : 0;
  if (bit === 0) return letter === code;
  const isMember = code < ASCII_SIZE && ((CONTAINING_CLASSES[code] as number) & bit) !== 0;
  return (letter & 32) === 0 ? !isMember : isMember;
}

function isLetter(code: number): boolean {
  return (code | 32) >= 97 && (code | 32) <= 122;
}

function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}
