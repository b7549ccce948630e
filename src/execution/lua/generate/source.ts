/**
 * Pieces of generated JavaScript. A piece consists only of template literals of the generator and of numbered identifiers. No function
 * here accepts a string, so no text of a script can become code.
 */
export class Source {
  readonly #text: string;

  private constructor(text: string) {
    this.#text = text;
  }

  /** The tag for templates of code. Reading the private field throws for an inserted value that is not a `Source`. */
  static js(literals: TemplateStringsArray, ...pieces: readonly Source[]): Source {
    let text = literals.raw[0] as string;
    for (const [at, piece] of pieces.entries()) text += piece.#text + literals.raw[at + 1];
    return new Source(text);
  }

  /** Returns the digits of a position that the compiler has counted, such as the slot of a variable. */
  static index(position: number): Source {
    return new Source(String(position >>> 0));
  }

  static commas(pieces: readonly Source[]): Source {
    return new Source(pieces.map((piece) => piece.#text).join(","));
  }

  static lines(pieces: readonly Source[]): Source {
    return new Source(pieces.map((piece) => piece.#text).join("\n"));
  }

  /** Runs this piece as the body of a function with the parameter `constants`. Throws if the host forbids code generation. */
  evaluate(constants: readonly unknown[]): unknown {
    return new Function("constants", this.#text)(constants);
  }
}

export const { js, index, commas, lines } = Source;
