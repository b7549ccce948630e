/**
 * Splits the text of a script into tokens. Text is a binary string: one code unit per byte.
 */
import { readNumber } from "../runtime/number-text.ts";
import { LuaSyntaxError } from "./syntax-error.ts";

const KEYWORDS: ReadonlySet<string> = new Set(
  (
    "and break do else elseif end false for function if in local nil not or repeat return then true " +
    "until while"
  ).split(" "),
);

const ESCAPES: Readonly<Record<string, string>> = Object.freeze({
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
});

const SPACES = /[ \t\r\f\v]*/y;
const NAME = /[A-Za-z_][A-Za-z0-9_]*/y;
/** As Lua: everything that could belong to a number, which is then looked at as a whole. */
const NUMBER = /\.?[0-9][0-9.]*(?:[Ee][+-]?)?[A-Za-z0-9_]*/y;
const SYMBOL = /\.\.\.|\.\.|==|~=|<=|>=|[-+*/%^#<>=(){}[\];:,.]/y;
const LONG_BRACKET = /\[(=*)\[/y;
const PLAIN_TEXT = /[^"'\\\n\r]*/y;
const LINE_REST = /[^\n\r]*/y;

/**
 * What a token is: "name", "number", "string", "end of text", or for keywords and symbols their own text.
 */
export type TokenKind = string;

export interface Token {
  readonly kind: TokenKind;
  /** Of names and strings what they say. */
  readonly text: string;
  readonly number: number;
  readonly line: number;
  /** Where it stands in the text. */
  readonly start: number;
  readonly end: number;
}

/** One token after the other. */
export class Lexer {
  readonly #source: string;
  /** Names the text in errors: "user_script". */
  readonly chunk: string;
  #at = 0;
  #line = 1;
  readonly #onToken: (() => void) | undefined;

  constructor(source: string, chunk: string, onToken?: () => void) {
    this.#onToken = onToken;
    this.#source = source;
    this.chunk = chunk;
    // As Lua: a first line that begins with # is for the shell.
    if (source.startsWith("#")) this.#take(LINE_REST);
  }

  next(): Token {
    this.#onToken?.();
    this.#skipBlanks();
    const source = this.#source;
    const start = this.#at;
    if (start >= source.length) return this.#token("end of text", start);
    const name = this.#take(NAME);
    if (name !== "") return this.#token(KEYWORDS.has(name) ? name : "name", start, name);
    const digits = this.#take(NUMBER);
    if (digits !== "") {
      const value = readNumber(digits);
      if (value === undefined) this.fail("malformed number", digits);
      return this.#token("number", start, digits, value);
    }
    const first = source.charAt(start);
    if (first === '"' || first === "'") return this.#quoted(first);
    const level = this.#longBracket();
    if (level >= 0) {
      const line = this.#line;
      return this.#token("string", start, this.#longText(level, start, "string"), 0, line);
    }
    const symbol = this.#take(SYMBOL);
    if (symbol !== "") return this.#token(symbol, start, symbol);
    this.#at++;
    return this.#token(first, start, first);
  }

  /** How `token` is quoted in errors. */
  quote(token: Token): string {
    return token.kind === "end of text" ? "<eof>" : this.#source.slice(token.start, token.end);
  }

  fail(message: string, near: string, line: number = this.#line): never {
    throw new LuaSyntaxError(`${this.chunk}:${line}: ${message} near '${near}'`);
  }

  #token(kind: TokenKind, start: number, text = "", value = 0, line = this.#line): Token {
    return { kind, text, number: value, line, start, end: this.#at };
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#source);
    if (found === null) return "";
    this.#at = pattern.lastIndex;
    return found[0];
  }

  #skipBlanks(): void {
    const source = this.#source;
    for (;;) {
      this.#take(SPACES);
      if (this.#skipLineEnd()) continue;
      if (!source.startsWith("--", this.#at)) return;
      const start = this.#at;
      this.#at += 2;
      const level = this.#longBracket();
      if (level >= 0) this.#longText(level, start, "comment");
      else this.#take(LINE_REST);
    }
  }

  /** Of CR LF and LF CR both belong to one line end. */
  #skipLineEnd(): boolean {
    const source = this.#source;
    const first = source.charAt(this.#at);
    if (first !== "\n" && first !== "\r") return false;
    this.#at++;
    const second = source.charAt(this.#at);
    if ((second === "\n" || second === "\r") && second !== first) this.#at++;
    this.#line++;
    return true;
  }

  /** The number of = in a [==[ that begins here, which is taken; -1: there is none. */
  #longBracket(): number {
    const opening = this.#take(LONG_BRACKET);
    return opening === "" ? -1 : opening.length - 2;
  }

  #longText(level: number, start: number, what: string): string {
    this.#skipLineEnd();
    const closing = `]${"=".repeat(level)}]`;
    const from = this.#at;
    const end = this.#source.indexOf(closing, from);
    const raw = this.#source.slice(from, end < 0 ? undefined : end);
    for (let at = 0; at < raw.length; at++) {
      const code = raw.charCodeAt(at);
      if (code !== 10 && code !== 13) continue;
      const next = raw.charCodeAt(at + 1);
      if ((next === 10 || next === 13) && next !== code) at++;
      this.#line++;
    }
    if (end < 0) this.fail(`unfinished long ${what}`, "<eof>");
    this.#at = end + closing.length;
    if (start > from) return "";
    return raw.includes("\r") ? raw.replace(/\r\n|\n\r|\r/g, "\n") : raw;
  }

  #quoted(quote: string): Token {
    const source = this.#source;
    const start = this.#at;
    this.#at++;
    // A rope would stay in the compiled script, with 32 bytes for each escape.
    const pieces: string[] = [];
    for (;;) {
      const plain = this.#take(PLAIN_TEXT);
      if (plain !== "") pieces.push(plain);
      const next = source.charAt(this.#at);
      if (next === "") this.fail("unfinished string", "<eof>");
      if (next === "\n" || next === "\r") this.fail("unfinished string", source.slice(start, this.#at));
      this.#at++;
      if (next === quote) return this.#token("string", start, pieces.join(""));
      pieces.push(next === "\\" ? this.#escape(start) : next);
    }
  }

  #escape(start: number): string {
    const source = this.#source;
    if (this.#skipLineEnd()) return "\n";
    const letter = source.charAt(this.#at);
    if (letter >= "0" && letter <= "9") {
      const digits = (/^[0-9]{1,3}/.exec(source.slice(this.#at, this.#at + 3)) as RegExpExecArray)[0];
      this.#at += digits.length;
      const code = Number(digits);
      if (code > 255) this.fail("escape sequence too large", source.slice(start, this.#at));
      return String.fromCharCode(code);
    }
    this.#at++;
    return ESCAPES[letter] ?? letter;
  }
}
