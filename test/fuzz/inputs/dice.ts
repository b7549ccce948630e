/** Random choices for generators, and damage for valid input. Strings are binary. */
import * as fc from "fast-check";
import { xorshift128plus } from "pure-rand/generator/xorshift128plus";
import { Random } from "../../../src/foundation/base/random.ts";

/** Lengths, counts and marks at the edges of the formats: varints, words in both byte orders, and decimal numbers. */
const EDGES = [
  ..."\x00 \x01 \x3f \x40 \x7f \x80 \xc3 \xfe \xff \xff\xff \xff\xff\xff\x7f \x7f\xff\xff\xff \xff\xff\xff\xff \xff\xff\xff\xff\x0f".split(
    " ",
  ),
  `${"\xff".repeat(7)}\x0f`,
  "\xff".repeat(8),
  "\0".repeat(8),
  ...'-1 0 2147483648 9007199254740993 99999999999999999999999 1e999 \r\n " \\'.split(" "),
];

export class Dice extends Random {
  constructor(seed: number) {
    super(0, seed);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.nextBelow(choices.length)] as T;
  }

  /** True once in `times`. */
  oneIn(times: number): boolean {
    return this.nextBelow(times) === 0;
  }

  /** From 0 to `max`, with each order of magnitude equally likely. */
  size(max: number): number {
    return Math.floor((max + 2) ** this.nextFloat()) - 1;
  }

  list<T>(countMax: number, create: (at: number) => T): T[] {
    return Array.from({ length: this.size(countMax) }, (_, at) => create(at));
  }

  bytes(lengthMax: number): string {
    return this.list(lengthMax, () => String.fromCharCode(this.nextBelow(256))).join("");
  }

  sample<T>(arbitrary: fc.Arbitrary<T>): T {
    return arbitrary.generate(new fc.Random(xorshift128plus(this.nextU32())), undefined).value;
  }

  /** Applies a few changes. `words` are meaningful pieces of the format. */
  mutate(valid: string, words: readonly string[] = EDGES): string {
    let text = valid;
    for (let left = 1 + this.size(3); left > 0; left--) {
      const at = this.oneIn(3) ? this.size(text.length) : this.nextBelow(text.length + 1);
      const word = this.pick(this.oneIn(3) ? EDGES : words);
      const piece = text.slice(at, at + 1 + this.size(16));
      const [inserted, removed] = this.pick<() => [string, number]>([
        () => [String.fromCharCode((text.charCodeAt(at) || 0) ^ (1 << this.nextBelow(8))), 1],
        () => [String.fromCharCode(this.nextBelow(256)), 1],
        () => [word, word.length],
        () => [word, 1],
        () => [word, 0],
        () => ["", piece.length],
        () => ["", this.oneIn(3) ? text.length : 1],
        () => [this.pick([piece, word]).repeat(this.size(this.oneIn(20) ? 20_000 : 20)), 0],
      ])();
      text = text.slice(0, at) + inserted + text.slice(at + removed);
    }
    return text;
  }

  /** Cuts `text` as a network might. */
  chunks(text: string): Buffer[] {
    const chunks: Buffer[] = [];
    for (let at = 0; at < text.length; at += chunks.at(-1)?.length ?? 0)
      chunks.push(bytesOf(text.slice(at, at + 1 + this.size(text.length))));
    return chunks;
  }
}

export const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");
export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
