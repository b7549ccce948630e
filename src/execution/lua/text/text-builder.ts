/** Builds long strings from many pieces, without the heap that an array or a rope of all pieces would take. */
import type { Interpreter } from "../runtime/interpreter.ts";

const PIECES_MAX = 1_024;
const SLICE_LENGTH = 4_096;

/** Joins pieces into a string. The caller charges for each piece, and the builder for the second copy that many pieces need. */
export class TextBuilder {
  length = 0;
  readonly #interpreter: Interpreter;
  #pieces: string[] = [];
  #blocks: string[] | null = null;
  #joinedLength = 0;

  constructor(interpreter: Interpreter) {
    this.#interpreter = interpreter;
  }

  add(piece: string): void {
    if (piece === "") return;
    this.length += piece.length;
    if (this.#pieces.push(piece) < PIECES_MAX) return;
    this.#interpreter.chargeBytes(this.length - this.#joinedLength);
    this.#joinedLength = this.length;
    this.#blocks ??= [];
    this.#blocks.push(this.#pieces.join(""));
    this.#pieces = [];
  }

  finish(): string {
    const pieces = this.#blocks === null ? this.#pieces : this.#blocks.concat(this.#pieces);
    return pieces.length === 1 ? (pieces[0] as string) : pieces.join("");
  }
}

/** The results of `change` for short slices of `text`, so that its temporary data stays small. */
export function mapSlices(text: string, change: (slice: string) => string): string[] {
  const results: string[] = [];
  for (let at = 0; at < text.length; at += SLICE_LENGTH)
    results.push(change(text.slice(at, at + SLICE_LENGTH)));
  return results;
}

/** Replaces single bytes by escape sequences. */
export class Escaper {
  readonly #pattern: RegExp;
  readonly #sequences: readonly string[];

  /** `pattern` matches one byte that needs escaping. */
  constructor(pattern: RegExp, sequenceOf: (letter: string) => string) {
    this.#pattern = pattern;
    this.#sequences = Array.from({ length: 256 }, (_, code) => {
      const letter = String.fromCharCode(code);
      return pattern.test(letter) ? sequenceOf(letter) : "";
    });
  }

  /** Returns the escaped `text`. Ends the script before it builds a result that the caller could not allocate. */
  escape(interpreter: Interpreter, text: string): string {
    interpreter.requireBytes(text.length);
    interpreter.charge(text.length >>> 4);
    if (!this.#pattern.test(text)) return text;
    interpreter.charge(24 + (text.length >>> 2));
    const escaped = new TextBuilder(interpreter);
    let from = 0;
    for (let at = 0; at < text.length; at++) {
      const sequence = this.#sequences[text.charCodeAt(at)];
      if (!sequence) continue;
      interpreter.charge(3);
      interpreter.requireBytes(escaped.length + at - from + sequence.length);
      escaped.add(text.slice(from, at));
      escaped.add(sequence);
      from = at + 1;
    }
    escaped.add(text.slice(from));
    interpreter.requireBytes(escaped.length);
    // The caller copies the string into its own result.
    interpreter.chargeBytes(escaped.length);
    return escaped.finish();
  }
}
