/**
 * What all parts of the parser share: the token at hand, the function that is being parsed, and how errors
 * are told.
 */
import { FunctionScope } from "./function-scope.ts";
import type { Lexer, Token, TokenKind } from "./lexer.ts";
import type { FunctionTree, Target, Variable } from "./tree.ts";

/** How deep statements and expressions may stand within each other. */
const LEVELS_MAX = 200;

export class TokenSource {
  readonly #lexer: Lexer;
  #token: Token;
  #ahead: Token | null = null;
  #levels: number;
  /** Line of the token taken last. */
  lastLine = 1;
  scope = new FunctionScope(null, true, 0);
  /** Parses what follows the keyword `function` and its name. Set by the parser of statements. */
  readonly functionBody: (source: TokenSource, isMethod: boolean, line: number) => FunctionTree;

  constructor(lexer: Lexer, functionBody: TokenSource["functionBody"], outerLevels: number) {
    this.#levels = outerLevels;
    this.#lexer = lexer;
    this.functionBody = functionBody;
    this.#token = this.#lexer.next();
  }

  get chunk(): string {
    return this.#lexer.chunk;
  }

  get kind(): TokenKind {
    return this.#token.kind;
  }

  get line(): number {
    return this.#token.line;
  }

  /** Takes the token at hand. */
  take(): Token {
    const token = this.#token;
    this.lastLine = token.line;
    this.#token = this.#ahead ?? this.#lexer.next();
    this.#ahead = null;
    return token;
  }

  /** The kind of the token after the one at hand. */
  peek(): TokenKind {
    this.#ahead ??= this.#lexer.next();
    return this.#ahead.kind;
  }

  /** Takes the token at hand if it is of `kind`. */
  accept(kind: TokenKind): boolean {
    if (this.#token.kind !== kind) return false;
    this.take();
    return true;
  }

  expect(kind: TokenKind): Token {
    if (this.#token.kind !== kind) this.fail(`'${kind === "name" ? "<name>" : kind}' expected`);
    return this.take();
  }

  /** `closing` ends what `opening` began at `line`. */
  expectClosing(closing: TokenKind, opening: TokenKind, line: number): void {
    if (this.accept(closing)) return;
    if (line === this.line) this.fail(`'${closing}' expected`);
    this.fail(`'${closing}' expected (to close '${opening}' at line ${line})`);
  }

  fail(message: string): never {
    return this.#lexer.fail(message, this.#lexer.quote(this.#token), this.line);
  }

  /** Every construct that can hold another one of its kind goes through here. */
  nested<T>(parse: () => T): T {
    if (++this.#levels > LEVELS_MAX) this.fail("chunk has too many syntax levels");
    const result = parse();
    this.#levels--;
    return result;
  }

  declare(name: string): Variable {
    const variable = this.scope.declare(name);
    return variable ?? this.fail(`${this.#place()} has more than 200 local variables`);
  }

  resolve(name: string, line: number): Target {
    const target = this.scope.resolve(name, line);
    return target ?? this.fail(`${this.#place()} has more than 60 upvalues`);
  }

  #place(): string {
    return this.scope.line === 0 ? "main function" : `function at line ${this.scope.line}`;
  }
}
