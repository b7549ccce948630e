/** The keys of the embedded benchmarks. Each is built per call in a reused buffer, as a key that arrives from a socket. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";

export const product: typeof import("../../../src/library/local/index.ts") = await import(
  pathToFileURL(join(process.cwd(), "lib/local.js")).href
);

/** Runs about `count` operations, and returns something that depends on their results. */
export type Loop = (count: number) => number;

export const BATCH = 16;

export function keyBuffer(): Buffer {
  return Buffer.alloc(16, "user:0000000:abc");
}

/** Writes the number of a key as letters, six bits each. */
export function numbered(key: Buffer, number: number): Buffer {
  key[8] = 48 + (number & 63);
  key[9] = 48 + ((number >>> 6) & 63);
  key[10] = 48 + ((number >>> 12) & 63);
  key[11] = 48 + (number >>> 18);
  return key;
}

/** 16 characters. */
export function textKey(number: number): string {
  return `user:key${10_000_000 + number}`;
}

/** Uniform numbers below a bound, by xorshift. */
export class Draws {
  state: number;
  readonly bound: number;

  constructor(bound: number, seed = 1) {
    this.bound = bound;
    this.state = Math.imul(seed, 0x9e3779b1) | 1;
  }

  next(): number {
    this.state ^= this.state << 13;
    this.state ^= this.state >>> 17;
    this.state ^= this.state << 5;
    return (this.state >>> 1) % this.bound;
  }
}

/** Requests for `keys` keys whose popularity follows Zipf's law with exponent 0.99, by its continuous approximation. */
export function zipfTrace(keys: number, length: number): Int32Array {
  const draws = new Draws(2 ** 30);
  const top = (keys + 1) ** 0.01 - 1;
  return Int32Array.from({ length }, () => Math.floor((1 + (top * draws.next()) / 2 ** 30) ** 100) - 1);
}

export function cpuNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1_000;
}

export function median(values: readonly number[]): number {
  return values.toSorted((left, right) => left - right)[values.length >> 1] ?? Number.NaN;
}
