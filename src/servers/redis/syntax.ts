/**
 * How a command is called, as people write it (`key [MATCH pattern] [NX|XX]`), and the same as COMMAND DOCS tells it: redis-cli shows it while
 * one types.
 *
 * Words in capitals are sent as they are, and name what follows them. `[...]` may be left out, `(...)` groups, `|` offers a choice, and a group
 * that ends in `...` repeats what stands before it. A type that cannot be guessed from the name follows it: `increment:double`.
 */
import { assert } from "../../foundation/base/assert.ts";

export type ArgumentType =
  "key" | "string" | "integer" | "double" | "pattern" | "unix-time" | "pure-token" | "oneof" | "block";

export interface Argument {
  readonly name: string;
  readonly type: ArgumentType;
  /** The word that stands before it. */
  readonly token?: string;
  readonly isOptional?: boolean;
  readonly isMultiple?: boolean;
  /** Of a choice or a block. */
  readonly parts?: readonly Argument[];
}

const REPEATED = "...";
const INTEGERS: ReadonlySet<string> = new Set(
  "client-id count cursor decrement end increment index milliseconds numreplicas offset protover seconds start timeout".split(
    " ",
  ),
);

/** The arguments that `syntax` describes. Throws when its brackets do not match. */
export function parseSyntax(syntax: string): readonly Argument[] {
  const parser = new SyntaxParser(syntax.match(/[[\]()|]|[^\s[\]()|]+/g) ?? []);
  const found = parser.sequence();
  assert(parser.isAtEnd, "the brackets of a syntax match", { syntax });
  return found;
}

class SyntaxParser {
  readonly #words: readonly string[];
  #at = 0;

  constructor(words: readonly string[]) {
    this.#words = words;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#words.length;
  }

  /** Up to the end of its group, or of its part of a choice. */
  sequence(): Argument[] {
    const found: Argument[] = [];
    for (let word = this.#next(); word !== undefined && !/^[\])|]$/.test(word); word = this.#next()) {
      this.#at++;
      if (word === "[") this.#addOptional(found);
      else if (word === "(") found.push(this.#choice(")"));
      else if (isToken(word)) found.push(this.#named(word));
      else found.push(argument(word));
    }
    return found;
  }

  #next(): string | undefined {
    return this.#words[this.#at];
  }

  #addOptional(found: Argument[]): void {
    const group = this.#choice("]");
    const parts = group.type === "block" ? (group.parts ?? []) : [group];
    if (parts.at(-1)?.name === REPEATED) {
      const repeated = found.splice(-Math.max(1, parts.length - 1));
      found.push({ ...blockOf(repeated), isMultiple: true });
    } else {
      found.push({ ...group, isOptional: true });
    }
  }

  #choice(end: string): Argument {
    const parts = [blockOf(this.sequence())];
    while (this.#next() === "|") {
      this.#at++;
      parts.push(blockOf(this.sequence()));
    }
    assert(this.#next() === end, "a group of a syntax is closed", { end, found: this.#next() });
    this.#at++;
    const [only, ...others] = parts;
    if (only !== undefined && others.length === 0) return only;
    return { name: parts.map(({ name }) => name).join("_"), type: "oneof", parts };
  }

  /** A token with the arguments that it names, if any. */
  #named(token: string): Argument {
    const name = token.toLowerCase();
    const parts: Argument[] = [];
    for (let word = this.#next(); word !== undefined && isPlain(word); word = this.#next()) {
      this.#at++;
      parts.push(argument(word));
    }
    return parts.length === 0 ? { name, type: "pure-token", token } : { ...blockOf(parts), token };
  }
}

function isToken(word: string): boolean {
  return /^[A-Z][A-Z-]*$/.test(word);
}

function isPlain(word: string): boolean {
  return /^[a-z]/.test(word);
}

function argument(word: string): Argument {
  const bare = word.replace(/^<|>$/g, "");
  // Another colon is part of the name, as in `ip:port`.
  const [, name = bare, type] = /^(.*):(key|string|integer|double|pattern|unix-time)$/.exec(bare) ?? [];
  return { name, type: (type as ArgumentType | undefined) ?? typeOf(name) };
}

function typeOf(name: string): ArgumentType {
  if (name === "key" || name === "newkey") return "key";
  if (name === "pattern") return "pattern";
  if (name.startsWith("unix-time")) return "unix-time";
  return INTEGERS.has(name) ? "integer" : "string";
}

function blockOf(parts: readonly Argument[]): Argument {
  const [only, ...others] = parts;
  if (only !== undefined && others.length === 0) return only;
  return { name: parts.map(({ name }) => name).join("_"), type: "block", parts };
}
