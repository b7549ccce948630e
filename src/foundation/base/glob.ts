/**
 * Redis' glob patterns over bytes: `*` any run, `?` any byte, `[a-c]` and `[^x]` classes, `\` takes the next literally.
 * A pattern is compiled once, and only as far as matching reaches. Matching needs at most (key bytes x pattern length) steps
 * whatever the pattern: only the last star is ever retried.
 */

const ANY_BYTE = -1;
const ANY_RUN = -2;
const END = -3;
/** Codes from here down are classes: `CLASS_FIRST - n` is class n. */
const CLASS_FIRST = -4;
/** A class has one bit for each byte, in words of 16 bits. */
const CLASS_WORDS = 16;

const STAR = 0x2a;
const QUESTION = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const CARET = 0x5e;
const DASH = 0x2d;
const BACKSLASH = 0x5c;

/** Comparisons between two charges, and how many of them take one step of the meter. */
const COMPARISONS_PER_CHARGE = 4_096;
const COMPARISONS_PER_STEP = 2;
/** Memory of one compiled position or class word. */
const CODE_BYTES = 8;

/** Receives the work of a match. Anything but null stops the match, and is returned instead of its result. */
export type GlobPayer<Refusal> = (steps: number, bytes: number) => Refusal | null;

/** One compiled pattern. */
export class Glob {
  /** Bytes looked at by all matches, some of them again and again: what matching has cost. */
  steps = 0;
  readonly #pattern: string;
  /** How much of the pattern is compiled. */
  #compiled = 0;
  /** A literal byte (0 .. 255) or one of the codes above, per position. */
  readonly #codes: number[] = [];
  readonly #classWords: number[] = [];
  /** What was compiled when the last charge was made. */
  #chargedPattern = 0;
  #chargedCodes = 0;

  constructor(pattern: string) {
    this.#pattern = pattern;
  }

  matches(text: string): boolean {
    return this.matchesPaying<never>(text, null);
  }

  /** As {@link Glob.matches}, but `pay` is charged every few thousand comparisons, and at the end. */
  matchesPaying<Refusal>(text: string, pay: GlobPayer<Refusal> | null): boolean | Refusal {
    const codes = this.#codes;
    let at = 0;
    let next = 0;
    let retryCode = -1;
    let retryText = 0;
    let steps = 0;
    while (at < text.length) {
      if (++steps === COMPARISONS_PER_CHARGE) {
        const refused = this.#charge(steps, pay);
        if (refused !== null) return refused;
        steps = 0;
      }
      const code = next < codes.length ? (codes[next] as number) : this.#compileNext();
      if (code === ANY_RUN) {
        retryCode = ++next;
        retryText = at;
      } else if (this.#accepts(code, text.charCodeAt(at))) {
        next++;
        at++;
      } else if (retryCode >= 0) {
        // The last star takes one byte more.
        next = retryCode;
        at = ++retryText;
      } else {
        break;
      }
    }
    if (at === text.length && (codes[next] ?? this.#compileNext()) === ANY_RUN) next++;
    const isMatch = at === text.length && (codes[next] ?? this.#compileNext()) === END;
    return this.#charge(steps, pay) ?? isMatch;
  }

  #charge<Refusal>(comparisons: number, pay: GlobPayer<Refusal> | null): Refusal | null {
    this.steps += comparisons;
    if (pay === null) return null;
    const codes = this.#codes.length + this.#classWords.length;
    const steps =
      Math.ceil(comparisons / COMPARISONS_PER_STEP) +
      this.#compiled -
      this.#chargedPattern +
      codes -
      this.#chargedCodes;
    const bytes = (codes - this.#chargedCodes) * CODE_BYTES;
    this.#chargedPattern = this.#compiled;
    this.#chargedCodes = codes;
    return pay(steps, bytes);
  }

  #accepts(code: number, byte: number): boolean {
    if (code >= 0) return code === byte;
    if (code > CLASS_FIRST) return code === ANY_BYTE;
    if (byte > 0xff) return false;
    const word = this.#classWords[(CLASS_FIRST - code) * CLASS_WORDS + (byte >>> 4)] as number;
    return ((word >>> (byte & 15)) & 1) === 1;
  }

  /** Compiles one more position and returns its code. A run of stars is one position. */
  #compileNext(): number {
    const pattern = this.#pattern;
    if (this.#compiled >= pattern.length) return END;
    let code = pattern.charCodeAt(this.#compiled++);
    if (code === STAR) {
      while (pattern.charCodeAt(this.#compiled) === STAR) this.#compiled++;
      code = ANY_RUN;
    } else if (code === QUESTION) {
      code = ANY_BYTE;
    } else if (code === OPEN) {
      code = this.#compileClass();
    } else if (code === BACKSLASH && this.#compiled < pattern.length) {
      code = pattern.charCodeAt(this.#compiled++);
    }
    this.#codes.push(code);
    return code;
  }

  /** Compiles what follows a `[`, and returns the code of the class. A class without end runs to the end. */
  #compileClass(): number {
    const pattern = this.#pattern;
    const words = new Array<number>(CLASS_WORDS).fill(0);
    let at = this.#compiled;
    const negated = pattern.charCodeAt(at) === CARET;
    if (negated) at++;
    while (at < pattern.length && pattern.charCodeAt(at) !== CLOSE) {
      const code = pattern.charCodeAt(at);
      if (code === BACKSLASH && at + 1 < pattern.length) {
        addRange(words, pattern.charCodeAt(at + 1), pattern.charCodeAt(at + 1));
        at += 2;
      } else if (pattern.charCodeAt(at + 1) === DASH && at + 2 < pattern.length) {
        const end = pattern.charCodeAt(at + 2);
        addRange(words, Math.min(code, end), Math.max(code, end));
        at += 3;
      } else {
        addRange(words, code, code);
        at++;
      }
    }
    this.#compiled = at + 1;
    const code = CLASS_FIRST - this.#classWords.length / CLASS_WORDS;
    for (const word of words) this.#classWords.push(negated ? word ^ 0xffff : word);
    return code;
  }
}

/** Sets the bits from `first` to `last`, both included. */
function addRange(words: number[], first: number, last: number): void {
  for (let word = first >>> 4; word <= Math.min(last, 0xff) >>> 4; word++) {
    const low = Math.max(0, first - 16 * word);
    const high = Math.min(15, last - 16 * word);
    words[word] = (words[word] as number) | ((2 << high) - (1 << low));
  }
}

/** Splits a pattern into the text with which all its matches begin, and the pattern for the rest. */
export function splitGlob(pattern: string): { readonly prefix: string; readonly rest: string } {
  const [literal = ""] = /^(?:\\.|[^\\*?[])*/s.exec(pattern) ?? [];
  return { prefix: literal.replaceAll(/\\(.)/gs, "$1"), rest: pattern.slice(literal.length) };
}
