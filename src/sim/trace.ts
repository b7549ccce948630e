/**
 * What happened, twice: as one number that two equal histories share and two different ones do not, and as the last
 * lines of text of every life, for whoever has to understand a failure.
 *
 * Every entry of every process counts into the hash: when, who, why, and a fingerprint of the bytes it was handed.
 */

const LINES_PER_LIFE_MAX = 250;

/** Hears every line when a run is watched. */
export type TraceListener = (atMs: number, who: string, text: string) => void;

export class Trace {
  readonly #hash = new HistoryHash();
  readonly #lines = new Map<string, string[]>();
  onLine: TraceListener | null = null;

  /** Counts one entry of a process into the hash. */
  entered(atMs: number, process: number, entry: number, detail: number): void {
    this.#hash.add(atMs, (process << 8) ^ entry, detail);
  }

  /** Whether anybody listens: texts that only listeners want need not be made otherwise. */
  get watched(): boolean {
    return this.onLine !== null;
  }

  /** A line about `who`, kept for a while. Not part of the hash: what it tells of is. */
  say(atMs: number, who: string, text: string): void {
    let lines = this.#lines.get(who);
    if (lines === undefined) {
      lines = [];
      this.#lines.set(who, lines);
    }
    lines.push(`${atMs.toFixed(1).padStart(10)} ms  ${who}: ${text}`);
    if (lines.length > LINES_PER_LIFE_MAX * 2) lines.splice(0, lines.length - LINES_PER_LIFE_MAX);
    this.onLine?.(atMs, who, text);
  }

  /** 64 bits, 16 hexadecimal digits: equal for equal histories. */
  get hash(): string {
    return this.#hash.toString();
  }

  /** The last `count` lines of all of `who`, in order of time. */
  lastLines(who: readonly string[], count: number): readonly string[] {
    const lines = who.flatMap((name) => this.#lines.get(name) ?? []);
    return lines.sort((left, right) => Number.parseFloat(left) - Number.parseFloat(right)).slice(-count);
  }
}

// One number for a whole history: everything that happened, in its order, folded into 64 bits. Two runs of one seed print
// the same; a run that differs in a single delivery prints another one. Against accidents, not enemies.

const timeBits = new Float64Array(1);
const timeWords = new Uint32Array(timeBits.buffer);

/** In the manner of FNV-1a, over words, in two lanes of 32 bits that feed each other. */
export class HistoryHash {
  #high = 0x9e3779b9;
  #low = 0x85ebca6b;

  /** Something happened at `atMs`, exactly then; `what` and `how` are whatever tells it from its like. */
  add(atMs: number, what: number, how: number): void {
    timeBits[0] = atMs;
    this.#mix((timeWords[0] as number) ^ what);
    this.#mix((timeWords[1] as number) ^ how);
  }

  /** 16 hexadecimal digits. */
  toString(): string {
    return hex32(this.#high) + hex32(this.#low);
  }

  #mix(word: number): void {
    this.#high = Math.imul(this.#high ^ word, 0x01000193) ^ (this.#low >>> 15);
    this.#low = Math.imul(this.#low + word, 0x85ebca77) ^ (this.#high >>> 13);
  }
}

function hex32(value: number): string {
  return (value >>> 0).toString(16).padStart(8, "0");
}
