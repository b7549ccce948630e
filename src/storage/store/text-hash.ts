/** A hash of texts and numbers for comparing replicas. Its 64 bits detect accidents, not attacks. */

/** Two lanes of 32 bits, multiplicative (murmur-like), over tagged texts and numbers. */
export class TextHash {
  readonly #words = new Uint32Array(2);
  readonly #double = new Float64Array(this.#words.buffer);
  #first = 0x9747b28c;
  #second = 0x3c6ef372;

  text(text: string): void {
    this.#word(text.length);
    this.#characters(text);
  }

  /** As {@link text}, for a text of `length` that comes in slices. */
  slices(length: number, slices: Iterable<string>): void {
    this.#word(length);
    for (const slice of slices) this.#characters(slice);
  }

  number(value: number): void {
    this.#double[0] = value;
    this.#word(this.#words[0] ?? 0);
    this.#word(this.#words[1] ?? 0);
  }

  /** The two finished lanes. Starts again afterwards. */
  take(): readonly [first: number, second: number] {
    const lanes = [finish(this.#first), finish(this.#second)] as const;
    this.#first = 0x9747b28c;
    this.#second = 0x3c6ef372;
    return lanes;
  }

  #characters(text: string): void {
    for (let at = 0; at < text.length; at++) this.#word(text.charCodeAt(at) + 1);
  }

  #word(word: number): void {
    this.#first = Math.imul(this.#first ^ word, 0x01000193);
    this.#first ^= this.#first >>> 15;
    this.#second = Math.imul(this.#second ^ word, 0x85ebca6b);
    this.#second = (this.#second << 13) | (this.#second >>> 19);
  }
}

function finish(lane: number): number {
  let mixed = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
